/**
 * Watches the services without which no centre can roll a change back: the node's member of a store, and its centre.
 * A member's trial needs a write that it took part in. For as long as the upgrade runs, the node
 * goes back by itself if such a service stops working.
 * For that write, the member asks its leader for a short lease, and waits until its own copy has it. If the rule
 * `store` does not admit the member, any client's write counts. No write is needed if the member waits to be added or
 * was removed, or for a change without a restart on a member that was already unhealthy. If a centre holds the lease,
 * an upgraded member that cannot reach it rolls back after `takeBackMs` plus `leaseMs`.
 */

import { SerialTask } from '../../../distributed/base/serial-task.ts'
import type { StoreServer } from '../../../distributed/store/server/server.ts'
import type { StartContext } from '../../../node/steps.ts'
import type { TimeSource } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { store } from '../../store/service/store/declaration.ts'
import { centre } from '../service/declaration.ts'
import { ACTIVE_KEY } from '../service/server/keys.ts'

/** Pause between two attempts at the write, and between two checks during an upgrade, in ms. */
const WRITE_PAUSE_MS = 250
const CHECK_PAUSE_MS = 500

export interface CriticalServicesOptions {
  readonly time: TimeSource
  readonly services: Pick<StartContext['services'], 'find'>
  /** Time for which a service may fail during an upgrade, in ms. */
  readonly toleratedMs: number
  /** Whether the node runs a package whose upgrade may still be rolled back. */
  isUpgrading(): boolean
  /** Whether the node has passed its trial but reaches no active centre, and its centres may use the store with this id. */
  missesCentreOf(store: bigint): boolean
  onWritten(): void
  onBroken(reason: string): void
}

export class CriticalServices {
  /** The reason why the member has not taken part in a write yet; null if the trial needs none. */
  writeFailure: string | null = null
  private readonly options: CriticalServicesOptions
  private readonly writer: SerialTask
  private readonly checker: SerialTask
  /** Attempts the write. Each trial has its own, so that a write which began in an earlier one confirms no later one. */
  private trial: (() => Promise<boolean>) | null = null
  /** False if the last trial found that the member has no part in a store, so that its health says nothing. */
  private isStoreMember = true
  /** Since when a service has been unhealthy during the upgrade, and since when no centre has been active. */
  private unhealthyAt: Instant | null = null
  private missedAt: Instant | null = null
  /** Since when the node has reached no centre, although one holds the lease. */
  private cutOffAt: Instant | null = null

  constructor(options: CriticalServicesOptions) {
    this.options = options
    this.writer = new SerialTask(options.time, () => this.write())
    this.checker = new SerialTask(options.time, async () => this.check())
  }

  private get server(): StoreServer | null {
    const server = this.options.services.find(store)?.running.server
    return server !== undefined && 'beginTrial' in server ? server : null
  }

  /** Whether the node is a healthy member of a replicated store. */
  get isHealthyMember(): boolean {
    const { server } = this
    return server?.isReplicated === true && server.health() === null
  }

  /** Begins a trial. It needs no write unless the node is a member of a replicated store. */
  requireWrite(): void {
    this.trial = this.server?.isReplicated === true ? this.server.beginTrial() : null
    this.writeFailure = this.trial && 'no answer yet'
    this.writer.trigger()
  }

  /** The trial has been rolled back. */
  cancelWrite(): void {
    this.trial = null
    this.writeFailure = null
  }

  private async write(): Promise<void> {
    const { trial } = this
    if (trial === null || this.writeFailure === null) return
    const outcome = await trial().catch((error: Error) => error.message)
    if (trial !== this.trial) return
    this.writeFailure = typeof outcome === 'string' ? outcome : null
    this.isStoreMember = outcome !== false
    if (this.writeFailure === null) this.options.onWritten()
    else this.writer.schedule(WRITE_PAUSE_MS)
  }

  /** Call it after a start, and whenever a trial ends. It ends with the upgrade. */
  watchUpgrade(): void {
    if ((this.server ?? this.options.services.find(centre)) !== null) this.checker.trigger()
  }

  private check(): void {
    const { time, toleratedMs, isUpgrading, missesCentreOf, onBroken } = this.options
    const [{ server }, now] = [this, time.clock.now()]
    const problem = isUpgrading() ? this.problem() : null
    const isMissed = isUpgrading() && server !== null && missesCentreOf(server.id)
    const leaseMs = server?.leaseMsOf(ACTIVE_KEY) ?? null
    // The lease of a dead centre ends within this time, also if the store changes its leader meanwhile.
    const cutOffMs = (leaseMs ?? 0) + 2 * toleratedMs
    this.unhealthyAt = problem === null ? null : (this.unhealthyAt ?? now)
    this.missedAt = isMissed && leaseMs === null ? (this.missedAt ?? now) : null
    this.cutOffAt = isMissed && leaseMs !== null ? (this.cutOffAt ?? now) : null
    const hasLasted = (since: Instant | null, ms = toleratedMs): boolean =>
      since !== null && now >= after(since, milliseconds(ms))
    const leave = (reason: string, ms = toleratedMs): void =>
      onBroken(`${reason}; after ${ms / 1_000} s of that, the node left the upgrade by itself`)
    if (hasLasted(this.unhealthyAt)) leave(problem!)
    else if (hasLasted(this.cutOffAt, cutOffMs))
      leave('a centre is active, but the node does not reach it', cutOffMs)
    // Only the leader answers clients. If they cannot reach it, it looks healthy, and no centre can stay active. The
    // time as a follower counts too, or each member with the same fault would stop the store for as long again.
    else if (hasLasted(this.missedAt) && server?.leadership.isLeader === true)
      leave('the node leads the store, and reaches no active centre')
    else if (isUpgrading()) this.checker.schedule(CHECK_PAUSE_MS)
  }

  private problem(): string | null {
    const { server, options } = this
    const ofStore = this.isStoreMember && server?.isWaiting === false ? server.health() : null
    if (ofStore !== null) return `the service store is unhealthy: ${ofStore}`
    const ofCentre = options.services.find(centre)?.running.health() ?? null
    return ofCentre && `the service centre is unhealthy: ${ofCentre}`
  }

  end(): void {
    this.cancelWrite()
    this.writer.end()
    this.checker.end()
  }
}
