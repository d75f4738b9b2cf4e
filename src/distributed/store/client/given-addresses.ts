/** Checks that the addresses which a program gives name one store. */
import { delay } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { AGREE_MS, mixedStores } from './identity.ts'
import type { LeaderLink } from './leader-link.ts'
import { keyOfEndpoint, type MemberLine } from './member-line.ts'

/** Interval between queries to the addresses that have not answered, in ms. */
const RETRY_MS = 4

/**
 * An address that serves another store is only logged if it is not the first one, and most of the addresses are those
 * of the link's store.
 * @throws StackError `ERR_BAD_CONFIG`
 */
export async function checkGivenAddresses({ runtime }: SocketHost, link: LeaderLink): Promise<void> {
  const { given } = link
  const isOwn = (line: MemberLine): boolean =>
    line.foreign === null &&
    (line.isMember ||
      link.endpoints.some(endpoint => keyOfEndpoint(endpoint) === keyOfEndpoint(line.endpoint)))
  const areMostOwn = (): boolean => 2 * given.filter(isOwn).length > given.length
  const isSettled = (): boolean =>
    given.every(line => isOwn(line) || line.isRefused || line.missedAt !== null) ||
    (isOwn(given[0]!) && areMostOwn())
  const end = after(runtime.clock.now(), milliseconds(Math.max(AGREE_MS, 6 * link.roundTripMs)))
  while (!isSettled() && runtime.clock.now() < end) {
    for (const line of given) if (!isOwn(line)) void line.ask()
    await delay(runtime, RETRY_MS)
  }
  const other = given.find(line => line.foreign !== null)
  if (other === undefined) return
  const error = mixedStores(link.endpoint, other.endpoint)
  if (other === given[0] || !areMostOwn()) throw error
  runtime.event('warn', 'store.mixed', `${error.message}: the first is used`)
}
