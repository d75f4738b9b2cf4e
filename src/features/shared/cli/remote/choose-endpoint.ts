/** Chooses among the addresses that a command was given, by the rule of `connectStore`: they must name one store. */
import {
  AGREE_MS,
  type FoundStore,
  type MemberAddress,
  mixedStores,
} from '../../../../distributed/store/client/identity.ts'

/** Least time for which the first address may lag behind another one, in ms. */
export const STAGGER_MS = 300

/** One address, and its answer so far. */
interface EndpointProbe<P> {
  readonly endpoint: P
  state: 'pending' | 'answered' | 'failed'
  /** Null unless the node has named its store. */
  found: FoundStore | null
}

/**
 * Asks all addresses at once, and waits for silent ones only while they can change the result.
 * @param probe - calls an address, and reports the store there
 * @returns the first address that answers for a store
 * @throws StackError `ERR_BAD_CONFIG` if stores differ, unless the first and most addresses agree; the error of the
 * first address if none answers
 */
export async function chooseEndpoint<P extends MemberAddress>(
  endpoints: readonly P[],
  probe: (endpoint: P, onFound: (found: FoundStore) => void) => Promise<unknown>,
): Promise<{ readonly endpoint: P; readonly found: FoundStore | null }> {
  const startedAt = performance.now()
  const all = endpoints.map((endpoint): EndpointProbe<P> => ({ endpoint, state: 'pending', found: null }))
  let wake = (): void => {}
  const calls = all.map(async one => {
    try {
      await probe(one.endpoint, found => {
        if (found.cluster !== '0') one.found = found
      })
      one.state = 'answered'
    } catch (error) {
      one.state = 'failed'
      throw error
    } finally {
      wake()
    }
  })
  await Promise.any(calls).catch((error: AggregateError) => Promise.reject(error.errors[0]))
  const answeredAt = performance.now()
  for (;;) {
    const { chosen, other, isMost } = compare(all)
    const minMs = !isMost ? AGREE_MS : all[0]!.state === 'pending' ? STAGGER_MS : 0
    const leftMs = answeredAt + Math.max(minMs, 2 * (answeredAt - startedAt)) - performance.now()
    if (minMs === 0 || leftMs <= 0 || all.every(({ state }) => state !== 'pending')) {
      if (other !== undefined && (other === all[0] || !isMost))
        throw mixedStores(chosen.endpoint, other.endpoint)
      return chosen
    }
    let timer: NodeJS.Timeout | undefined
    await new Promise<void>(resolve => {
      wake = resolve
      timer = setTimeout(resolve, Math.ceil(leftMs))
    })
    clearTimeout(timer)
  }
}

/** `other` is the first address of another store, and `isMost` whether most addresses belong to the chosen one's. */
function compare<P extends MemberAddress>(all: readonly EndpointProbe<P>[]) {
  const answered = all.filter(({ state }) => state === 'answered')
  const chosen = answered.find(({ found }) => found !== null) ?? answered[0]!
  const { cluster, members = [] } = chosen.found ?? {}
  const own = all.filter(({ endpoint, found }) =>
    found === null
      ? members.some(({ address, port }) => address === endpoint.address && port === endpoint.port)
      : found.cluster === cluster,
  )
  const other = all.find(({ found }) => cluster !== undefined && found !== null && found.cluster !== cluster)
  return { chosen, other, isMost: 2 * own.length > all.length }
}
