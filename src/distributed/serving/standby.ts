/**
 * One of several servers, of which the holder of a lease serves and the others stand by. Health decides about the lease:
 *
 * - A standby that could not serve leaves the queue at once, and joins it again when it could. So every waiter is fit.
 * - The active server gives way if its problem lasts, but only to a waiter. So nothing moves if all servers are
 *   unhealthy, and a lone server keeps doing what it still can.
 * - An unhealthy server that is of some use takes a lease that no server holds or awaits. It never waits in the queue.
 */
import { anyAborted, pause } from '../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../stack/base/time.ts'
import { within } from '../base/serial-task.ts'
import type { Lease, LeaseTime } from '../store/lease/lease.ts'
import { runLeaseLoop } from '../store/lease/lease-loop.ts'
import { HealthWatch } from './health-watch.ts'

/** Interval between health checks, in ms. */
const CHECK_MS = 250
/** Interval at which a standby asks whether the store still answers, in ms. */
const PROBE_MS = 3_000
/** Time without an answer of the store after which a standby is unhealthy, in ms. */
const STORE_TIMEOUT_MS = 15_000
/** Time for which a failed turn counts as a problem, in ms. It is longer than the pause before the next attempt. */
const FAILURE_MS = 5_000
/** Longest time for which a server that gives way keeps its lease to finish its work, in ms. */
const FINISH_MS = 10_000

export interface StandbyOptions {
  /** Returns a sentence while this node could not serve. */
  problem(): string | null
  acquire(signal: AbortSignal): Promise<Lease>
  /** For a server that can serve some clients despite a problem. */
  readonly lastResort?: {
    /** Whether the present problem leaves it of some use. */
    isUseful(): boolean
    /** Takes the lease without waiting. Returns null, or throws, if another server holds it or waits for it. */
    acquire(signal: AbortSignal): Promise<Lease | null>
  }
  /**
   * Serves until the signal aborts; its reason is a sentence for the log. A listener of the signal must release the
   * virtual addresses, since another node may have the lease immediately afterwards.
   */
  serve(lease: Lease, signal: AbortSignal): Promise<void>
  /** Whether {@link serve} has begun to answer clients. */
  isServing(): boolean
  /** Called after each check that the active server passes. @returns a reason to end the turn, or null */
  afterCheck(): string | null
  /** Asks the store whether another server waits. */
  hasSuccessor(): Promise<boolean>
  /** Reads anything from the store. */
  probe(): Promise<unknown>
  /** Called when a problem appears or changes, and with null when it is over. */
  onHealth(problem: string | null): void
  /** Reports a failure of {@link acquire} or {@link serve}. @returns the pause before the next attempt, in ms */
  onError(error: Error): number
}

export class Standby {
  private readonly time: LeaseTime
  private readonly options: StandbyOptions
  private readonly watch: HealthWatch
  private readonly closing = new AbortController()
  /** Ends the current turn, or the wait for it. */
  private turn = new AbortController()
  /** Settles when the last turn has ended, which can be after its lease. */
  private finished: Promise<unknown> = Promise.resolve()
  private failure: { readonly text: string; readonly until: Instant } | null = null
  /** When the store was last known to answer. */
  private repliedAt: Instant
  private isQuerying = false
  /** Whether this node had a problem already when it asked for the current turn. */
  private isLastResort = false
  private readonly ended: Promise<void>

  constructor(time: LeaseTime, options: StandbyOptions) {
    this.time = time
    this.options = options
    this.repliedAt = time.clock.now()
    this.watch = new HealthWatch(time, {
      intervalMs: CHECK_MS,
      check: () => this.problem(),
      onChange: problem => options.onHealth(problem),
      onCheck: () => this.decide(),
    })
    this.ended = runLeaseLoop(time, {
      isStopped: () => this.isClosing,
      acquire: () => this.acquire(),
      serve: lease => this.serve(lease, this.turn),
      onTrouble: error => (error === this.turn.signal.reason ? 0 : this.recordFailure(error as Error)),
    })
  }

  get isClosing(): boolean {
    return this.closing.signal.aborted
  }

  /** Returns a sentence while this node does not serve as it should, or could not take over. */
  health(): string | null {
    const { failure, time } = this
    return this.problem() ?? (failure !== null && time.clock.now() < failure.until ? failure.text : null)
  }

  private problem(): string | null {
    const isUnresponsive = this.sinceReplyMs >= STORE_TIMEOUT_MS
    return this.options.problem() ?? (isUnresponsive ? 'the store of its lease does not answer' : null)
  }

  /** The active server needs no probes, because its lease ends without the store. */
  private get sinceReplyMs(): number {
    return this.options.isServing() ? 0 : (this.time.clock.now() - this.repliedAt) / 1_000
  }

  private decide(): void {
    const { options, turn, watch } = this
    if (!options.isServing()) {
      const problem = options.problem()
      if (problem !== null && !(this.isLastResort && options.lastResort?.isUseful())) turn.abort(problem)
      if (this.sinceReplyMs >= PROBE_MS) void this.queryStore(() => options.probe())
      return
    }
    this.repliedAt = this.time.clock.now()
    if (turn.signal.aborted) return
    if (watch.problem === null) this.afterCheck()
    else if (watch.persistentProblem !== null)
      void this.queryStore(async () => {
        if ((await options.hasSuccessor()) && watch.problem !== null) turn.abort(watch.problem)
      })
  }

  private afterCheck(): void {
    try {
      const reason = this.options.afterCheck()
      if (reason !== null) this.turn.abort(reason)
    } catch (error) {
      this.turn.abort((error as Error).message)
    }
  }

  /** Has at most one question to the store outstanding. A later check repeats one that fails. */
  private async queryStore(query: () => Promise<unknown>): Promise<void> {
    if (this.isQuerying) return
    this.isQuerying = true
    try {
      await query()
      this.repliedAt = this.time.clock.now()
    } catch {
      await pause(this.time, PROBE_MS / 3, this.closing.signal)
    }
    this.isQuerying = false
  }

  private async acquire(): Promise<Lease> {
    const { signal } = this.closing
    const { options } = this
    await this.finished
    for (; ; await pause(this.time, CHECK_MS, signal)) {
      signal.throwIfAborted()
      this.turn = new AbortController()
      this.isLastResort = options.problem() !== null
      if (!this.isLastResort) return options.acquire(this.turn.signal)
      if (!options.lastResort?.isUseful()) continue
      const lease = await options.lastResort.acquire(this.turn.signal).catch(() => null)
      if (lease !== null) return lease
    }
  }

  private async serve(lease: Lease, turn: AbortController): Promise<void> {
    if (turn.signal.aborted) return
    lease.check()
    lease.signal.addEventListener('abort', () => turn.abort('its lease has ended'))
    const serving = this.options.serve(lease, turn.signal).finally(() => turn.abort('its turn is over'))
    this.finished = serving.catch(() => {})
    await anyAborted(turn.signal)
    if (this.isClosing) return serving
    // A file system that hangs must not keep the lease from the next server.
    let outcome: Promise<void> | undefined
    await within(
      this.time,
      FINISH_MS,
      this.finished.then(() => {
        outcome = serving
      }),
    )
    return outcome
  }

  private recordFailure(error: Error): number {
    const until = after(this.time.clock.now(), milliseconds(FAILURE_MS))
    this.failure = { text: `it failed to take over: ${error.message}`, until }
    return this.options.onError(error)
  }

  /** Ends the turn and releases the lease, so that the next server can take over immediately. */
  async close(): Promise<void> {
    this.watch.end()
    this.closing.abort()
    this.turn.abort('it stops')
    await this.ended
  }
}
