/** Measures the times in which this thread stands still. It runs only during a measurement. */
import type { Deviations, VerdictProbe } from '../../stack/streams/health/deviations.ts'

/** Polling intervals while the thread works, and while it is idle, in ms. A stall may seem that much shorter. */
const [BUSY_MS, IDLE_MS] = [25, 200]
/** Time of work between two polls from which the thread counts as busy, in ms. */
const WORK_MS = 0.5
/** Shortest stall that is a deviation, in ms. */
const STALL_MS = 100
/** A shorter stall is one too if it takes this share of the whole measurement, and at least this time in ms. */
const [STALL_SHARE, SHORT_STALL_MS] = [0.25, 50]

/** The watches of this thread share one timer, since a process may have hundreds of nodes. */
const watches = new Set<(lateMs: number) => void>()
let timer: NodeJS.Timeout | undefined
let [dueMs, workedMs] = [0, 0]
/** Until then the latest measurement may turn out to be a short one, so an idle thread polls often too. */
let fastPollUntilMs = 0

const activeMs = (): number => performance.eventLoopUtilization().active

function poll(): void {
  clearTimeout(timer)
  const nowMs = performance.now()
  const ms = nowMs >= fastPollUntilMs && activeMs() - workedMs < WORK_MS ? IDLE_MS : BUSY_MS
  for (const notify of watches) notify(Math.max(0, nowMs - dueMs))
  dueMs = nowMs + ms
  if (watches.size > 0) timer = setTimeout(poll, ms).unref()
  workedMs = activeMs()
}

export interface WatchedThread {
  readonly location: string
  /** Gets the figure and the deviations. */
  readonly deviations: Deviations
  /** Whether a pause that the user asked for explains a stall of the last `ms`. */
  isExcused?(ms: number): boolean
  /** False while the measurement has not depended on this thread. By default it does. */
  matters?(): boolean
}

export class StallWatch {
  /** The beginning of the measurement, in ms since 1970. */
  readonly sinceMs: number
  private readonly thread: WatchedThread
  private readonly startMs = performance.now()
  private longestMs = 0
  /** Long stalls that are no deviations so far. */
  private pending = 0
  private lastMs = 0

  constructor(thread: WatchedThread, sinceMs: number) {
    this.thread = thread
    this.sinceMs = sinceMs
    fastPollUntilMs = this.startMs + STALL_MS / STALL_SHARE
    poll()
    watches.add(this.onSample)
    poll()
    thread.deviations.probes.add(this.probe)
  }

  /** Ends the watch. Its findings stay in the verdict. Idempotent. */
  stop(): void {
    if (!watches.has(this.onSample)) return
    poll()
    watches.delete(this.onSample)
    const toleratedMs = Math.max(SHORT_STALL_MS, STALL_SHARE * (performance.now() - this.startMs))
    if (this.longestMs < STALL_MS && this.longestMs >= toleratedMs) this.pending++
    this.report()
    if (watches.size === 0) clearTimeout(timer)
  }

  /** Ends the watch, and takes its figure out of the verdict. */
  close(): void {
    this.stop()
    this.thread.deviations.probes.delete(this.probe)
  }

  private readonly onSample = (lateMs: number): void => {
    if (this.thread.isExcused?.(lateMs)) return
    const ms = Math.round(lateMs)
    this.longestMs = Math.max(this.longestMs, ms)
    if (ms >= STALL_MS) this.pending++
    if (ms >= Math.min(STALL_MS, this.longestMs)) this.lastMs = Date.now()
  }

  private readonly probe: VerdictProbe = () => {
    if (watches.has(this.onSample)) {
      // After a stall, a request may come before the timer.
      if (performance.now() > dueMs) poll()
      this.report()
    }
    return { stalls: [{ place: this.thread.location, sinceMs: this.sinceMs, longestMs: this.longestMs }] }
  }

  private report(): void {
    const { thread, pending: count, lastMs } = this
    if (count === 0 || thread.matters?.() === false) return
    this.pending = 0
    thread.deviations.note({
      ...{ kind: 'late', place: thread.location, count, unit: 'stall', lastMs },
      text: `of ${count === 1 ? '' : 'up to '}${(this.longestMs / 1_000).toFixed(2)} s during the measurement`,
      remedy:
        'stop other work on the machine, look for code that blocks, or simulate the lab in virtual time',
    })
  }
}
