/** Changes the members of a replicated store, as `putnext cluster` does. */

import { GrpcError } from '../../../../distributed/grpc/status.ts'
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { Group, type LeaderCaller } from '../../../../distributed/store/client/group.ts'
import { formatMemberId } from '../../../../distributed/store/protocol/member-names.ts'
import type { MemberInfo } from '../../../../distributed/store/protocol/store-types.ts'
import { delay } from '../../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { etcdError } from './errors.ts'
import type { EtcdMember, EtcdMembership } from './etcd-store.ts'
import type { LeaderForwarder } from './leader-forwarder.ts'
import { NewMemberProbe } from './new-member-probe.ts'

/** Timeout in ms; shorter than etcdctl's. */
const TIMEOUT_MS = 4_000
const POLL_MS = 20

/** Resolves when this member's view of the members satisfies `is`, or on timeout. */
type WaitForMembers = (
  is: (members: readonly EtcdMember[], self: bigint) => boolean,
) => Promise<boolean> | true

type Describe = (members: readonly MemberInfo[]) => readonly EtcdMember[]

export class GroupMembership implements EtcdMembership {
  private readonly host: SocketHost
  private readonly link: LeaderForwarder
  private readonly waitForMembers: WaitForMembers
  private readonly describe: Describe

  constructor(host: SocketHost, link: LeaderForwarder, known: WaitForMembers, describe: Describe) {
    this.host = host
    this.link = link
    this.waitForMembers = known
    this.describe = describe
  }

  async latest(): Promise<readonly EtcdMember[]> {
    return this.describe((await this.withGroup(group => group.membersFromLeader())).members)
  }

  /**
   * Like etcd, succeeds once the node is a member. It first waits for the node's vote for as long as a client lets it,
   * and fails if the node is found dead meanwhile.
   */
  async add(
    endpoint: { readonly address: string; readonly port: number },
    asLearner: boolean,
  ): Promise<bigint> {
    let probe = null as NewMemberProbe | null
    try {
      await this.withGroup(async group => {
        const added = new NewMemberProbe(this.host, await group.addLearner(endpoint))
        probe = added
        if (!asLearner) await group.untilJoined(added.member, member => added.observe(member))
      })
    } catch (error) {
      if (probe === null || !(error instanceof GrpcError)) throw error
      if (probe.isDown) throw downError(probe.member)
      return probe.member.id
    }
    const { id, votes } = probe!.member
    await this.waitForMembers(members => members.some(one => one.id === id && !(votes && one.isLearner)))
    return id
  }

  async remove(id: bigint): Promise<void> {
    await this.withGroup(group => group.remove(id))
    // Do not wait if this member removed itself: it never receives the log entry that removes it.
    await this.waitForMembers((members, self) => id === self || members.every(one => one.id !== id))
  }

  lead(id: bigint): Promise<void> {
    return this.withGroup(group => group.transferLeadership(id))
  }

  private async withGroup<T>(action: (group: Group) => Promise<T>): Promise<T> {
    const { clock, timers } = this.host.runtime
    const late = new AbortController()
    const timer = new Timer(() => late.abort(etcdError('timed-out')))
    timers.arm(timer, after(clock.now(), milliseconds(TIMEOUT_MS)))
    try {
      return await this.link.forward(({ callLeader: ask }) => {
        const link: LeaderCaller = {
          call: (_, call) => ask(call),
          // Any member lists the members, but only the leader has a status, so asking for that finds the leader.
          backOff: () => ask(api => api.status()).then(() => delay(this.host.runtime, POLL_MS)),
          nowMs: () => clock.now() / 1_000,
          close: () => {},
        }
        return action(new Group(link, { signal: late.signal }))
      })
    } finally {
      timers.cancel(timer)
    }
  }
}

const downError = ({ id, name }: MemberInfo): GrpcError =>
  new GrpcError(
    'UNAVAILABLE',
    `etcdserver: ${name} was added as member ${formatMemberId(id)}, but does not answer, and has no vote: start it, or remove it`,
  )
