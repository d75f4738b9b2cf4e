/** A leader asks the members what they can run, and puts what all of them can into the log. */
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { RpcError } from '../../rpc/index.ts'
import type { Member } from '../../store/raft/raft-types.ts'
import { type Capabilities, commonCapabilities } from '../capabilities.ts'
import { capabilitiesEntry } from '../entries.ts'
import { MachineV1Client } from '../machine-types.ts'
import type { LeaderOptions } from './leader.ts'

/** Pause between two rounds of questions, in ms. */
const ROUND_MS = 500

export class Negotiation {
  /** Whether all voters have answered this leader, and the log has the outcome. */
  isSettled = false
  private readonly options: LeaderOptions
  private readonly propose: (entry: Uint8Array) => Promise<number | null>
  private roundAt = 0 as Instant

  constructor(options: LeaderOptions, propose: (entry: Uint8Array) => Promise<number | null>) {
    this.options = options
    this.propose = propose
  }

  tend(): void {
    const { runtime, applied } = this.options
    if (this.isSettled && applied.applier.format > 1) return
    if (runtime.clock.now() >= this.roundAt) void this.round()
  }

  private async round(): Promise<void> {
    const { runtime, applied, raft } = this.options
    this.roundAt = Number.POSITIVE_INFINITY as Instant
    const { all, voters } = raft.core.members
    const answers = await Promise.all(all.filter(({ id }) => voters.includes(id)).map(one => this.ask(one)))
    if (answers.every(answer => answer !== null)) {
      const common = commonCapabilities(answers)
      const isNews = common.format > applied.applier.format
      this.isSettled = !isNews || (await this.propose(capabilitiesEntry(common))) !== null
    }
    this.roundAt = after(runtime.clock.now(), milliseconds(ROUND_MS))
  }

  /** @returns null if the member does not answer */
  private async ask(member: Member): Promise<Capabilities | null> {
    const { applied, raft, peers } = this.options
    const version = applied.applier.version || applied.log.level
    if (member.id === raft.core.id) return applied.applier.capabilitiesFor(version)
    return peers
      .ask(member, rpc =>
        new MachineV1Client(rpc).capabilities(version).then(
          told => (told.member === member.id ? told : null),
          error => {
            if (error instanceof RpcError && error.status === 'PROC_UNAVAIL')
              return { format: 1, commands: [] }
            throw error
          },
        ),
      )
      .catch(() => null)
  }
}
