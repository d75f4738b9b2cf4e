import { RpcClient, rpcHandler } from '../../rpc/index.ts'
import { xdrVoid } from '../../rpc/xdr/index.ts'
import { connectStore } from '../../store/client/remote.ts'
import {
  type Ending,
  type Fallacy,
  PORT,
  procedure,
  type Scene,
  type SceneNode,
  sceneAddress,
  serveScene,
  sleep,
} from './scene.ts'

const ASK = procedure('ASK', 1, xdrVoid, xdrVoid)
const TIMES = 20
const INTERVAL_MS = 500
const TIMEOUT_MS = 1_000
const ATTEMPTS_MAX = 10
const RETRY_MS = 100

type AddressLookup = () => Promise<string | undefined>

/** Starts the service on a node and registers its name. @returns a function that stops it */
async function startService(scene: Scene, index: number): Promise<() => Promise<void>> {
  const [node, address] = [scene.nodes[index]!, scene.addresses[index]!]
  const server = await serveScene(
    node,
    rpcHandler(ASK, () => {}),
  )
  const store = await connectStore(node, { address: scene.addresses[1]! })
  const names = scene.names(store, node)
  await names.register('clock', { name: node.name, addresses: [address], port: PORT })
  return async () => {
    await names.close()
    await store.close()
    await server.close()
  }
}

async function callService(node: SceneNode, address: string): Promise<boolean> {
  const endpoint = { ...sceneAddress(address), transport: 'tcp', timeoutMs: TIMEOUT_MS } as const
  const client = await RpcClient.connect(node, { ...endpoint, lazy: true })
  try {
    await client.call(ASK, undefined)
    return true
  } catch {
    return false
  } finally {
    client.close()
  }
}

/** Plays the story. Halfway through the requests, the service moves to another node. */
async function play(scene: Scene, find: AddressLookup, attempts: number): Promise<Ending> {
  const { nodes, times = TIMES, log } = scene
  let end = await startService(scene, 2)
  let replies = 0
  try {
    for (let time = 0; time < times; time++) {
      if (time === times >> 1) {
        await end()
        end = await startService(scene, 3)
        log(`the service moves from ${nodes[2]!.name} to ${nodes[3]!.name}`)
      }
      for (let attempt = 1; attempt <= attempts; attempt++) {
        const address = await find()
        if (address !== undefined && (await callService(nodes[0]!, address))) {
          replies++
          break
        }
        await sleep(scene, RETRY_MS)
      }
      await sleep(scene, INTERVAL_MS)
    }
  } finally {
    await end()
  }
  const isHealthy = replies === times
  const text = `asked ${times} questions, and got ${replies} answers`
  return { isWell: isHealthy, text, figures: { times, answered: replies } }
}

/** The naive version: the address is hard-coded. */
function naive(scene: Scene): Promise<Ending> {
  return play(scene, async () => scene.addresses[2]!, 1)
}

/** Looks up the name for each request, in a cache that the store keeps valid. */
async function ours(scene: Scene): Promise<Ending> {
  const [node, address] = [scene.nodes[0]!, scene.addresses[1]!]
  const store = await connectStore(node, { address })
  const names = scene.names(store, node)
  try {
    return await play(scene, async () => (await names.find('clock'))[0]?.addresses[0], ATTEMPTS_MAX)
  } finally {
    await names.close()
    await store.close()
  }
}

export const topology: Fallacy = {
  statement: 'Topology does not change',
  belief: 'a service stays where it is, so its address stands in the program',
  remedy: 'the service registers its name, and the program looks for that',
  naive,
  ours,
}
