import { RpcClient, type RpcConnectOptions, rpcHandler } from '../../rpc/index.ts'
import { xdrInt, xdrVoid } from '../../rpc/xdr/index.ts'
import { type Ending, type Fallacy, procedure, type Scene, sceneAddress, serveScene } from './scene.ts'

const ADD = procedure('ADD', 1, xdrInt, xdrVoid)
const TIMES = 50
const ATTEMPTS_MAX = 10

/** The naive version. */
async function addNaively(counter: RpcClient): Promise<void> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++)
    try {
      return await counter.call(ADD, 1, { timeoutMs: 300 })
    } catch {
      // No reply, so the call did not arrive: send it again.
    }
}

/** Makes one call, which the client retransmits with the same xid until it is answered. */
function addOnce(counter: RpcClient): Promise<void> {
  return counter.call(ADD, 1, { timeoutMs: 60_000 })
}

const AT_MOST_ONCE = { atMostOnce: true, retransmitMs: 300, retransmitMaxMs: 1_000 }

async function count(
  scene: Scene,
  add: (counter: RpcClient) => Promise<void>,
  options: Partial<RpcConnectOptions>,
): Promise<Ending> {
  const { nodes, addresses, times = TIMES } = scene
  let total = 0
  const adding = rpcHandler(ADD, number => {
    total += number
  })
  const server = await serveScene(nodes[1]!, adding)
  const counter = await RpcClient.connect(nodes[0]!, {
    ...sceneAddress(addresses[1]!),
    transport: 'udp',
    ...options,
  })
  try {
    for (let time = 1; time <= times; time++) await add(counter)
  } finally {
    counter.close()
    await server.close()
  }
  const isHealthy = total === times
  const reason =
    total < times
      ? `: ${times - total} did not arrive at all`
      : `: ${total - times} calls had run, and their answers did not come in time`
  const text = `added 1 to a counter ${times} times, and it says ${total}${isHealthy ? '' : reason}`
  return { isWell: isHealthy, text, figures: { times, total } }
}

export const reliable: Fallacy = {
  statement: 'The network is reliable',
  belief: 'a call without an answer did not arrive, so it calls again',
  remedy: 'each call has a number, under which the server runs it once, however often it comes',
  naive: scene => count(scene, addNaively, {}),
  ours: scene => count(scene, addOnce, AT_MOST_ONCE),
}
