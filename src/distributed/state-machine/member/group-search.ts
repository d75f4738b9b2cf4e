/** Paces a listed member's attempts to found or join its group. */

import type { Bootstrap } from './bootstrap.ts'
import type { MemberEvents } from './events.ts'
import type { MachineSupervisor } from './service.ts'

/** Ticks for which a member asks the listed members at each one. Then it logs why it waits, and asks less often. */
const EAGER_TICKS = 50
const WAIT_TICKS = 10

export class GroupSearch {
  private readonly bootstrap: Bootstrap | null
  private readonly supervisor: MachineSupervisor
  private readonly log: MemberEvents
  private isQuerying = false
  /** Ticks for which this member has been in no group. */
  private waitedTicks = 0

  constructor(bootstrap: Bootstrap | null, supervisor: MachineSupervisor, log: MemberEvents) {
    this.bootstrap = bootstrap
    this.supervisor = supervisor
    this.log = log
  }

  /** Call it while the member is in no group. */
  tick(): void {
    const { bootstrap, supervisor } = this
    const isEager = this.waitedTicks++ < EAGER_TICKS
    if (bootstrap === null || this.isQuerying || !(isEager || this.waitedTicks % WAIT_TICKS === 0)) return
    if (!isEager) this.log.logOnce('warn', 'waiting', bootstrap.waitReason)
    this.isQuerying = true
    void bootstrap.attempt(supervisor.replica!.id).then(() => {
      this.isQuerying = false
    })
  }

  /** @returns whether the member was searching */
  end(): boolean {
    const wasSearching = this.waitedTicks > 0
    this.waitedTicks = 0
    return wasSearching
  }
}
