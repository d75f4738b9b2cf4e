/** Keeps the group's time on one member. On the leader it asks for the voters' clocks, and runs the commands that are due. */
import { pause } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { RpcError } from '../../rpc/index.ts'
import type { Member } from '../../store/raft/raft-types.ts'
import { callsEntry } from '../entries.ts'
import { agreedOffset, GroupClock, isUnanimous, SteadyClock } from '../group-clock.ts'
import { MachineV1Client } from '../machine-types.ts'
import type { LeaderOptions } from './leader.ts'

/** Pause between two rounds of questions, in ms. */
const ROUND_MS = 5_000
/** A command that is due later needs no alarm yet, since `advance` is called again before. */
const ALARM_MS_MAX = 1_000

interface Leadership extends Pick<LeaderOptions, 'applied' | 'raft' | 'peers' | 'founders' | 'electionMs'> {
  roundAt: Instant
  hasTime: boolean
  isProposing: boolean
}

export interface TimekeeperOwner {
  /** Called when `hasTime` has become true. */
  onTime(): void
  /** Whether no command may run now, as during an upgrade. */
  holdsCommands(): boolean
}

export class Timekeeper {
  private readonly runtime: Runtime
  private readonly owner: TimekeeperOwner
  private readonly wall = new SteadyClock()
  private readonly group = new GroupClock()
  private readonly alarm = new Timer(() => this.advance(this.logMs))
  private leadership: Leadership | null = null
  private logMs = 0

  constructor(runtime: Runtime, owner: TimekeeperOwner) {
    this.owner = owner
    this.runtime = runtime
  }

  private get atMs(): number {
    return this.runtime.clock.now() / 1_000
  }

  /** Call it a few times a second, so that no step goes unseen. @returns this member's own time, in ms since 1970 */
  readWallClock(): number {
    return Math.floor(this.wall.read(this.runtime.wallMs(), this.atMs))
  }

  /** The time for a new entry. */
  get nowMs(): number {
    return this.group.read(this.logMs, this.atMs)
  }

  /** False until a new leader has asked for the clocks. Before, `nowMs` may lack the time for which the group was down. */
  get hasTime(): boolean {
    return this.leadership?.hasTime === true
  }

  lead({ applied, raft, peers, founders, electionMs }: LeaderOptions): void {
    const roundAt = this.runtime.clock.now()
    this.leadership = {
      applied,
      raft,
      peers,
      founders,
      electionMs,
      roundAt,
      hasTime: false,
      isProposing: false,
    }
  }

  follow(): void {
    this.leadership = null
    this.group.follow(null)
    this.runtime.timers.cancel(this.alarm)
  }

  /** Call it after entries were applied, and a few times a second. @param logMs - the latest time in the log */
  advance(logMs: number): void {
    const { leadership, runtime } = this
    this.logMs = logMs
    const { nowMs } = this
    if (leadership === null) return
    const { applier } = leadership.applied
    // A founder is the only voter at first, and its clock alone must not set the time.
    if (applier.version === 0 && leadership.raft.core.members.voters.length < leadership.founders) return
    if (runtime.clock.now() >= leadership.roundAt) void this.pollClocks(leadership)
    if (!leadership.hasTime || leadership.isProposing || applier.fault !== null) return
    const leftMs = applier.schedule.dueMs - nowMs
    if (leftMs >= ALARM_MS_MAX || this.owner.holdsCommands()) return
    if (leftMs <= 0) void this.runDue(leadership)
    else runtime.timers.arm(this.alarm, after(runtime.clock.now(), milliseconds(leftMs)))
  }

  private async runDue(leadership: Leadership): Promise<void> {
    leadership.isProposing = true
    try {
      await leadership.applied.log.propose(callsEntry(this.nowMs, []))
    } catch {
      // A leader refuses entries while it tries to hand over. If it stays the leader, the next tick tries again.
      return
    } finally {
      leadership.isProposing = false
    }
    // The alarm lets the leader's other work go first.
    if (this.leadership === leadership) this.runtime.timers.arm(this.alarm, this.runtime.clock.now())
  }

  private async pollClocks(leadership: Leadership): Promise<void> {
    const { runtime } = this
    const { id, members } = leadership.raft.core
    const otherVoters = members.all.filter(one => one.id !== id && members.voters.includes(one.id))
    const voterCount = otherVoters.length + 1
    const majority = (voterCount >> 1) + 1
    const offsetsMs = [this.readWallClock() - this.atMs]
    leadership.roundAt = Number.POSITIVE_INFINITY as Instant
    if (otherVoters.length > 0) {
      const round = new AbortController()
      const requests = otherVoters.map(async member => {
        const wallMs = await this.fetchClock(member, leadership)
        if (wallMs !== null) offsetsMs.push(wallMs - this.atMs)
        if (isUnanimous(offsetsMs, majority)) round.abort()
      })
      await Promise.race([Promise.all(requests), pause(runtime, leadership.electionMs, round.signal)])
      round.abort()
      if (this.leadership !== leadership) return
    }
    // Half of the voters can lead with a quorum device. Their clocks must do for a start, and so must any in a new log.
    const isOnlySource = !leadership.hasTime && (2 * offsetsMs.length >= voterCount || this.logMs === 0)
    if (offsetsMs.length >= majority || isOnlySource)
      this.group.follow(agreedOffset(offsetsMs, Math.min(majority, offsetsMs.length)))
    leadership.roundAt = after(runtime.clock.now(), milliseconds(ROUND_MS))
    if (leadership.hasTime) return
    leadership.hasTime = true
    this.owner.onTime()
  }

  /** @returns null if the member does not answer */
  private fetchClock(member: Member, { peers }: Leadership): Promise<number | null> {
    return peers
      .call(member, rpc =>
        new MachineV1Client(rpc).clock().catch(error => {
          // A member of 0.7.0 takes the leader's word for the time.
          if (error instanceof RpcError && error.status === 'PROC_UNAVAIL') return this.readWallClock()
          throw error
        }),
      )
      .catch(() => null)
  }
}
