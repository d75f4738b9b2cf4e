/** The write by which a member proves that it takes part in its store. It grants a lease, so it changes no key. */
import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { QUERY_MEMBER_MS, queryMember } from '../client/query-member.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import { MemberStage, type MembersReply } from '../protocol/store-types.ts'
import type { Replica } from '../replication/replica.ts'
import type { Store } from './store.ts'

/** Interval at which the member polls its own copy for the write, in ms. */
const POLL_MS = 20

/**
 * Writes through the leader as a client does, and resolves when this member has applied the write and the leader hears
 * it. If an access rule keeps the member from writing, another client's write counts, such as the centre's record of the
 * trial.
 * @param lastIndex - the end of the member's log when the trial began
 * @returns false if the member has no part in a store: it waits to be added, or was removed
 * @throws StackError with the reason why it took no part
 */
export async function trialWrite(
  host: SocketHost,
  replica: Replica<Store>,
  lastIndex: number,
): Promise<boolean> {
  const { leader, state: store } = replica
  if (replica.isWaiting) return false
  if (leader === null) {
    if (await wasRemoved(host, replica)) return false
    throw new StackError('ERR_BUSY', 'it has no leader')
  }
  await queryMember(host, leader, async api => {
    const reply = await api.grant({ ttlMs: 2 * QUERY_MEMBER_MS, savepoint: false })
    if (!reply.isGranted) throw new StoreRefusal(reply.refusal)
    for (let ms = 0; store.leasesById.logged(reply.grant.lease) === null; ms += POLL_MS) {
      if (ms >= QUERY_MEMBER_MS)
        throw new StackError('ERR_TIMED_OUT', `${leader.name} does not send it the write`)
      await delay(host.runtime, POLL_MS)
    }
    const [{ members }] = await Promise.all([api.members(), api.release(reply.grant)])
    if (members.some(({ id, silent }) => id === replica.id && silent))
      throw new StackError('ERR_TIMED_OUT', `its answers do not reach ${leader.name}`)
  }).catch((error: StackError) => {
    if (error.code !== 'ERR_ACCESS' || store.applied.index <= lastIndex) throw error
  })
  return true
}

/** A leader sends nothing to a member that it has removed, so that member has to ask. */
async function wasRemoved(host: SocketHost, replica: Replica): Promise<boolean> {
  const own = replica.describeMembers()
  const isLeaderWithout = ({ cluster, stage, term, members }: MembersReply): boolean =>
    cluster === own.cluster &&
    stage === MemberStage.LEADING &&
    term >= own.term &&
    members.every(({ id }) => id !== own.self)
  const replies = own.members
    .filter(({ id }) => id !== own.self)
    .map(member => queryMember(host, member, api => api.members()).then(isLeaderWithout, () => false))
  return (await Promise.all(replies)).includes(true)
}
