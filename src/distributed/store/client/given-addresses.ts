/** Checks that the addresses which a program gives name one store. */
import { delay } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { AGREE_MS, mixedStores } from './identity.ts'
import type { LeaderLink } from './leader-link.ts'
import { keyOfEndpoint, type MemberConnection } from './member-connection.ts'

/** Interval between queries to the addresses that have not answered, in ms. */
const RETRY_MS = 4

/**
 * An address that serves another store is only logged if it is not the first one, and most of the addresses are those
 * of the link's store.
 * @throws StackError `ERR_BAD_CONFIG`
 */
export async function checkGivenAddresses({ runtime }: SocketHost, link: LeaderLink): Promise<void> {
  const { given } = link
  const isOwn = (connection: MemberConnection): boolean =>
    connection.foreign === null &&
    (connection.isMember ||
      link.endpoints.some(endpoint => keyOfEndpoint(endpoint) === keyOfEndpoint(connection.endpoint)))
  const isMajorityOwn = (): boolean => 2 * given.filter(isOwn).length > given.length
  const isSettled = (): boolean =>
    given.every(connection => isOwn(connection) || connection.isRefused || connection.missedAt !== null) ||
    (isOwn(given[0]!) && isMajorityOwn())
  const deadline = after(runtime.clock.now(), milliseconds(Math.max(AGREE_MS, 6 * link.roundTripMs)))
  while (!isSettled() && runtime.clock.now() < deadline) {
    for (const connection of given) if (!isOwn(connection)) void connection.ask()
    await delay(runtime, RETRY_MS)
  }
  const other = given.find(connection => connection.foreign !== null)
  if (other === undefined) return
  const error = mixedStores(link.endpoint, other.endpoint)
  if (other === given[0] || !isMajorityOwn()) throw error
  runtime.event('warn', 'store.mixed', `${error.message}: the first is used`)
}
