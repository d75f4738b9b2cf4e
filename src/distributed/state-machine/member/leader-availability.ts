/** Decides whether the group can do without its leader while that runs a slow query. */
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { MemberLog } from '../../store/raft/member-log.ts'
import { MachineV1Client } from '../machine-types.ts'
import type { Peers } from './peers.ts'

/** For how many time limits a silent member may still be in a query that it began as the leader. */
const BLOCKED_LIMITS = 2

interface AvailabilityOptions {
  readonly runtime: Runtime
  readonly raft: Pick<MemberLog, 'core'>
  readonly peers: Peers
  readonly queryRunner: { readonly limitMs: number }
}

/** Each leadership has its own instance. */
export class LeaderAvailability {
  private readonly options: AvailabilityOptions
  private readonly leaderSince: number
  private probing: Promise<boolean> | null = null

  constructor(options: AvailabilityOptions) {
    this.options = options
    this.leaderSince = options.runtime.clock.now()
  }

  /** A member that stays silent for longer than a query takes is down, and slow queries do not wait for it. */
  async canBlock(): Promise<boolean> {
    const { runtime, queryRunner } = this.options
    const leadershipMs = (runtime.clock.now() - this.leaderSince) / 1_000
    if (leadershipMs >= BLOCKED_LIMITS * queryRunner.limitMs) return true
    this.probing ??= this.hasPeerQuorum().finally(() => {
      this.probing = null
    })
    return this.probing
  }

  /** Whether a majority answers without this member. A group of one or two has none, so there all must answer. */
  private async hasPeerQuorum(): Promise<boolean> {
    const { raft, peers } = this.options
    const { all, voters } = raft.core.members
    const otherVoters = all.filter(({ id }) => id !== raft.core.id && voters.includes(id))
    const replies = await Promise.allSettled(
      otherVoters.map(other => peers.call(other, rpc => new MachineV1Client(rpc).members())),
    )
    const count = replies.filter(({ status }) => status === 'fulfilled').length
    return count === otherVoters.length || 2 * count > voters.length
  }
}
