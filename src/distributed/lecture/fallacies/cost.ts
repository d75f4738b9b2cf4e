import { RpcClient, rpcHandler } from '../../rpc/index.ts'
import { xdrArray, xdrInt, xdrVoid } from '../../rpc/xdr/index.ts'
import { type Ending, type Fallacy, procedure, type Scene, sceneAddress, serveScene } from './scene.ts'

const RECORD = procedure('RECORD', 1, xdrArray(xdrInt), xdrVoid)
const TIMES = 500
/** Bytes that the sensor's contract allows for these readings. */
const CONTRACT_BYTES = 16 * 1_024

type Readings = readonly number[]

/** The naive version: a call for each item. */
async function recordNaively(server: RpcClient, readings: Readings): Promise<void> {
  for (const reading of readings) await server.call(RECORD, [reading])
}

/** Sends all readings in one call. */
async function record(server: RpcClient, readings: Readings): Promise<void> {
  await server.call(RECORD, readings)
}

async function measure(
  { world, nodes, addresses, times = TIMES }: Scene,
  send: (server: RpcClient, readings: Readings) => Promise<void>,
): Promise<Ending> {
  let recorded = 0
  const server = await serveScene(
    nodes[1]!,
    rpcHandler(RECORD, readings => {
      recorded += readings.length
    }),
  )
  const client = await RpcClient.connect(nodes[0]!, { ...sceneAddress(addresses[1]!), transport: 'tcp' })
  const { packets, bytes } = world.trace
  try {
    await send(
      client,
      Array.from({ length: times }, (_, reading) => reading),
    )
  } finally {
    client.close()
    await server.close()
  }
  const spent = { packets: world.trace.packets - packets, bytes: world.trace.bytes - bytes }
  const isHealthy = recorded === times && spent.bytes <= CONTRACT_BYTES
  const limit = isHealthy ? 'within' : 'more than'
  const text =
    `sent ${times} readings of 4 bytes, which took ${spent.packets} packets with ${spent.bytes} bytes: ` +
    `${limit} the ${CONTRACT_BYTES} of its contract`
  return { isWell: isHealthy, text, figures: { times, recorded, ...spent } }
}

export const cost: Fallacy = {
  statement: 'Transport cost is zero',
  belief: 'a call costs no more than its data, so it makes one for each item',
  remedy: 'it collects the readings, and makes one call for all',
  naive: scene => measure(scene, recordNaively),
  ours: scene => measure(scene, record),
}
