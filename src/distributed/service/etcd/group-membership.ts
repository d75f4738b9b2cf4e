/** Changes the members of a replicated store, as `putnext cluster` does. */
import { delay } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { Group, type WayToLeader } from '../../store/client/group.ts'
import type { LeaseTime } from '../../store/lease/lease.ts'
import { memberIdText } from '../../store/protocol/member-names.ts'
import type { MemberTold } from '../../store/protocol/store-types.ts'
import { GrpcError } from '../grpc/status.ts'
import { etcdError } from './errors.ts'
import type { EtcdMember, EtcdMembership } from './etcd-store.ts'
import type { LeaderWay } from './leader-way.ts'

/** Timeout in ms; shorter than etcdctl's. */
const PATIENCE_MS = 4_000
const POLL_MS = 20

/** Resolves when this member's view of the members satisfies `is`, or on timeout. */
type Known = (is: (members: readonly EtcdMember[], self: bigint) => boolean) => Promise<boolean> | true

type Describe = (members: readonly MemberTold[]) => readonly EtcdMember[]

export class GroupMembership implements EtcdMembership {
  private readonly time: LeaseTime
  private readonly way: LeaderWay
  private readonly known: Known
  private readonly describe: Describe

  constructor(time: LeaseTime, way: LeaderWay, known: Known, describe: Describe) {
    this.time = time
    this.way = way
    this.known = known
    this.describe = describe
  }

  async latest(): Promise<readonly EtcdMember[]> {
    return this.describe((await this.withGroup(group => group.leadersMembers())).members)
  }

  async add(place: { readonly address: string; readonly port: number }, asLearner: boolean): Promise<bigint> {
    let learner: MemberTold | null = null
    const { id } = await this.withGroup(async group => {
      learner = await group.addLearner(place)
      if (!asLearner) await group.untilJoined(learner)
      return learner
    }).catch(error => {
      throw learner !== null && error instanceof GrpcError ? hasNoVote(learner) : error
    })
    await this.known(members => members.some(one => one.id === id && (asLearner || !one.isLearner)))
    return id
  }

  async remove(id: bigint): Promise<void> {
    await this.withGroup(group => group.remove(id))
    // Do not wait if this member removed itself: it never receives the log entry that removes it.
    await this.known((members, self) => id === self || members.every(one => one.id !== id))
  }

  lead(id: bigint): Promise<void> {
    return this.withGroup(group => group.lead(id))
  }

  private async withGroup<T>(act: (group: Group) => Promise<T>): Promise<T> {
    const { clock, timers } = this.time
    const late = new AbortController()
    const timer = new Timer(() => late.abort(etcdError('timed-out')))
    timers.arm(timer, after(clock.now(), milliseconds(PATIENCE_MS)))
    try {
      return await this.way.ask(({ ask }) => {
        const way: WayToLeader = {
          call: (_, call) => ask(call),
          // Any member lists the members, but only the leader has a status, so asking for that finds the leader.
          backOff: () => ask(api => api.status()).then(() => delay(this.time, POLL_MS)),
          nowMs: () => clock.now() / 1_000,
          close: () => {},
        }
        return act(new Group(way, { signal: late.signal }))
      })
    } finally {
      timers.cancel(timer)
    }
  }
}

const hasNoVote = ({ id, name }: MemberTold): GrpcError =>
  new GrpcError(
    'UNAVAILABLE',
    `etcdserver: ${name} was added as member ${memberIdText(id)}, but has no vote yet; it gets one when it has caught up: watch "member list", or remove it if it is down`,
  )
