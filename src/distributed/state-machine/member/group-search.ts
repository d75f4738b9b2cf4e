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
  private isAsking = false
  /** Ticks for which this member has been in no group. */
  private waited = 0

  constructor(bootstrap: Bootstrap | null, supervisor: MachineSupervisor, log: MemberEvents) {
    this.bootstrap = bootstrap
    this.supervisor = supervisor
    this.log = log
  }

  /** Call it while the member is in no group. */
  tick(): void {
    const { bootstrap, supervisor } = this
    const isEager = this.waited++ < EAGER_TICKS
    if (bootstrap === null || this.isAsking || !(isEager || this.waited % WAIT_TICKS === 0)) return
    if (!isEager) this.log.logOnce('warn', 'waiting', bootstrap.obstacle)
    this.isAsking = true
    void bootstrap.attempt(supervisor.replica!.id).then(() => {
      this.isAsking = false
    })
  }

  /** @returns whether the member was searching */
  end(): boolean {
    const wasSearching = this.waited > 0
    this.waited = 0
    return wasSearching
  }
}
