import type { StoreClient } from '../../store/client/client.ts'
import { connectStore } from '../../store/client/remote.ts'
import { type Ending, type Fallacy, formatSeconds, type Scene } from './scene.ts'

const TIMES = 40
/** Time after which the customer gives up, in ms. */
const TIMEOUT_MS = 3_000

const priceKey = (item: number): string => `price/${String(item).padStart(5, '0')}`
const parseNumber = (bytes: Uint8Array): number => Number(new TextDecoder().decode(bytes))

/** The naive version: it looks like a loop over an array. */
async function sumNaively(store: StoreClient, items: number): Promise<number> {
  let sum = 0
  for (let item = 1; item <= items; item++) {
    const price = await store.get(priceKey(item))
    sum += parseNumber(price!.value)
  }
  return sum
}

/** Fetches all prices in one request. */
async function sumAtOnce(store: StoreClient): Promise<number> {
  const { values } = await store.list('price/')
  return values.reduce((sum, { value }) => sum + parseNumber(value), 0)
}

async function shop(
  { world, nodes, addresses, times = TIMES }: Scene,
  sumOf: (store: StoreClient, items: number) => Promise<number>,
): Promise<Ending> {
  const store = await connectStore(nodes[0]!, { address: addresses[1]! })
  try {
    await store.transact(txn => {
      for (let item = 1; item <= times; item++) txn.put(priceKey(item), '2')
    })
    const startMs = world.nowMs
    const sum = await sumOf(store, times)
    const elapsedMs = Math.round(world.nowMs - startMs)
    const isHealthy = elapsedMs <= TIMEOUT_MS && sum === 2 * times
    const after = isHealthy
      ? 'and the customer pays'
      : `and the customer left after ${formatSeconds(TIMEOUT_MS)}`
    const text = `summed up ${times} prices in ${formatSeconds(elapsedMs)}, ${after}`
    return { isWell: isHealthy, text, figures: { times, tookMs: elapsedMs } }
  } finally {
    await store.close()
  }
}

export const latency: Fallacy = {
  statement: 'Latency is zero',
  belief: 'a remote call takes no longer than a local one, so it asks for one price after the other',
  remedy: 'it asks for all prices at once',
  naive: scene => shop(scene, sumNaively),
  ours: scene => shop(scene, sumAtOnce),
}
