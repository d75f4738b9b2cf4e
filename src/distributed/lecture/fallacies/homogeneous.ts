import { RpcClient, type RpcError, rpcHandler } from '../../rpc/index.ts'
import { type XdrCodec, xdrArray, xdrOpaque, xdrVoid } from '../../rpc/xdr/index.ts'
import { type Ending, type Fallacy, procedure, type Scene, sceneAddress, serveScene } from './scene.ts'

interface Reading {
  readonly sensor: number
  /** Tenths of a degree. */
  readonly celsius: number
}

const READINGS: readonly Reading[] = [215, -40, 1_000].map((celsius, at) => ({ sensor: at + 1, celsius }))

/** The naive version, with the memory layout of an x86: `struct reading r = { 1, 215 }; write(fd, &r, sizeof r)`. */
function toNativeBytes({ sensor, celsius }: Reading): Uint8Array {
  const memory = new DataView(new ArrayBuffer(8))
  memory.setInt32(0, sensor, true)
  memory.setInt32(4, celsius, true)
  return new Uint8Array(memory.buffer)
}

/** Reads the same struct as a big-endian machine would. */
function fromNativeBytes(bytes: Uint8Array): Reading {
  const memory = new DataView(bytes.buffer, bytes.byteOffset)
  return { sensor: memory.getInt32(0), celsius: memory.getInt32(4) }
}

/**
 * The codec that `rpcgen` generates for `struct reading { int sensor; int celsius; }`. Its bytes are the same on every
 * machine.
 */
const xdrReading: XdrCodec<Reading> = {
  encode(xdr, { sensor, celsius }) {
    xdr.putInt('sensor', sensor)
    xdr.putInt('celsius', celsius)
  },
  decode: xdr => ({ sensor: xdr.int('sensor'), celsius: xdr.int('celsius') }),
}

const RAW = procedure('RAW', 1, xdrOpaque(), xdrVoid)
const RECORD = procedure('RECORD', 2, xdrReading, xdrVoid)
/** The client's interface is newer than the server's. */
const RECORD_ALL = procedure('RECORD_ALL', 1, xdrArray(xdrReading), xdrVoid, 2)

async function sendNaively(server: RpcClient): Promise<void> {
  for (const reading of READINGS) await server.call(RAW, toNativeBytes(reading))
}

/** Tries the new interface first. An older server refuses it and reports the versions that it supports. */
async function send(server: RpcClient): Promise<void> {
  try {
    await server.call(RECORD_ALL, READINGS)
  } catch (error) {
    if ((error as RpcError).status !== 'PROG_MISMATCH') throw error
    for (const reading of READINGS) await server.call(RECORD, reading)
  }
}

const formatReading = ({ sensor, celsius }: Reading): string => `sensor ${sensor} has ${celsius / 10} °C`

async function measure(
  { nodes, addresses }: Scene,
  action: (server: RpcClient) => Promise<void>,
): Promise<Ending> {
  const got: Reading[] = []
  const server = await serveScene(
    nodes[1]!,
    rpcHandler(RAW, bytes => void got.push(fromNativeBytes(bytes))),
    rpcHandler(RECORD, reading => void got.push(reading)),
  )
  const client = await RpcClient.connect(nodes[0]!, { ...sceneAddress(addresses[1]!), transport: 'tcp' })
  try {
    await action(client)
  } finally {
    client.close()
    await server.close()
  }
  const right = READINGS.filter(({ sensor, celsius }, at) => {
    const read = got[at]
    return read?.sensor === sensor && read.celsius === celsius
  }).length
  const text = `sent "${formatReading(READINGS[0]!)}", and the server read "${formatReading(got[0]!)}"`
  return { isWell: right === READINGS.length, text, figures: { times: READINGS.length, right } }
}

export const homogeneous: Fallacy = {
  statement: 'The network is homogeneous',
  belief: 'all machines are like its own, so it sends a struct as it lies in memory',
  remedy: 'XDR says how a reading looks on the wire, and a refusal says which versions an older server has',
  naive: scene => measure(scene, sendNaively),
  ours: scene => measure(scene, send),
}
