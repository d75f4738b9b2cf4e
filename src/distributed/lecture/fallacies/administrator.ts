import { delay } from '../../../stack/base/delay.ts'
import type { StoreClient } from '../../store/client/client.ts'
import { connectStore } from '../../store/client/remote.ts'
import type { Ending, Fallacy, Scene, SceneNode } from './scene.ts'

const KEY = 'config'
const TIMES = 10
/** Maximum pause between one administrator's changes, in ms. */
const PAUSE_MS = 400

interface Config {
  readonly users: readonly string[]
}

const read = (bytes: Uint8Array): Config => JSON.parse(new TextDecoder().decode(bytes)) as Config

/** The naive version: read the file, change it, write it back. */
async function addUserNaively(store: StoreClient, user: string): Promise<void> {
  const config = read((await store.get(KEY))!.value)
  await store.put(KEY, JSON.stringify({ users: [...config.users, user] }))
}

/** The same steps as a transaction: if another client wrote first, it starts again with the current value. */
async function addUser(store: StoreClient, user: string): Promise<void> {
  await store.transact(async txn => {
    const config = read((await txn.get(KEY))!)
    txn.put(KEY, JSON.stringify({ users: [...config.users, user] }))
  })
}

async function administer(
  { nodes, addresses, times = TIMES }: Scene,
  add: (store: StoreClient, user: string) => Promise<void>,
): Promise<Ending> {
  const administrators = nodes.slice(0, 2)
  const stores = await Promise.all(administrators.map(node => connectStore(node, { address: addresses[2]! })))
  const addAll = async (node: SceneNode, store: StoreClient): Promise<void> => {
    for (let time = 1; time <= times; time++) {
      await delay(node.runtime, node.runtime.random.below(PAUSE_MS))
      await add(store, `${node.name}-${time}`)
    }
  }
  try {
    await stores[0]!.put(KEY, JSON.stringify({ users: [] }))
    await Promise.all(administrators.map((node, person) => addAll(node, stores[person]!)))
    const there = read((await stores[0]!.get(KEY))!.value).users.length
    const added = times * administrators.length
    const isHealthy = there === added
    const who = administrators.map(({ name }) => name).join(' and ')
    const lost = isHealthy ? 'and all are there' : `and ${added - there} of them are gone`
    return { isWell: isHealthy, text: `let ${who} add ${added} users, ${lost}`, figures: { added, there } }
  } finally {
    for (const store of stores) await store.close()
  }
}

export const administrator: Fallacy = {
  statement: 'There is one administrator',
  belief: 'no other program changes the configuration meanwhile, so it reads, changes and writes',
  remedy: 'each change is a transaction, which begins again if another program was faster',
  naive: scene => administer(scene, addUserNaively),
  ours: scene => administer(scene, addUser),
}
