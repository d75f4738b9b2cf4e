/** Changes the members of a replicated store, as `putnext cluster` does. */
import { delay } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { Group } from '../../store/client/group.ts'
import type { LeaseTime } from '../../store/lease/lease.ts'
import { etcdError } from './errors.ts'
import { type EtcdMember, type EtcdMembership, urlOf } from './etcd-store.ts'
import type { LeaderWay } from './leader-way.ts'

/** Timeout in ms; shorter than etcdctl's. */
const PATIENCE_MS = 4_000
const POLL_MS = 20

/** Resolves when this member's view of the members satisfies `is`, or on timeout. */
type Known = (is: (members: readonly EtcdMember[], self: bigint) => boolean) => Promise<boolean> | true

export class GroupMembership implements EtcdMembership {
  private readonly time: LeaseTime
  private readonly way: LeaderWay
  private readonly known: Known

  constructor(time: LeaseTime, way: LeaderWay, known: Known) {
    this.time = time
    this.way = way
    this.known = known
  }

  /** Adds a member. With a large store this may return during the transfer, while the new member has no vote yet. */
  async add(place: { readonly address: string; readonly port: number }): Promise<void> {
    const url = urlOf(place.address, place.port)
    const isIn = (members: readonly EtcdMember[]): boolean =>
      members.some(({ peerUrls }) => peerUrls.includes(url))
    try {
      await this.change(group => group.add(place))
    } catch (error) {
      if ((await this.known(isIn)) !== true) throw error
    }
    await this.known(isIn)
  }

  async remove({ id, name }: EtcdMember): Promise<void> {
    await this.change(group => group.remove(name))
    // Do not wait if this member removed itself: it never receives the log entry that removes it.
    await this.known((members, self) => id === self || members.every(one => one.id !== id))
  }

  lead({ name }: EtcdMember): Promise<void> {
    return this.change(group => group.lead(name))
  }

  private async change(act: (group: Group) => Promise<void>): Promise<void> {
    const { clock, timers } = this.time
    const late = new AbortController()
    const timer = new Timer(() => late.abort(etcdError('timed-out')))
    timers.arm(timer, after(clock.now(), milliseconds(PATIENCE_MS)))
    const backOff = (): Promise<void> => delay(this.time, POLL_MS)
    try {
      await this.way.ask(({ ask }) =>
        act(new Group({ call: (_, call) => ask(call), backOff, close: () => {} }, { signal: late.signal })),
      )
    } finally {
      timers.cancel(timer)
    }
  }
}
