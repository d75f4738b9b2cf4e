/**
 * Decides the period that the results of links cover. It begins with the first flow, or at the end of the latest
 * warm-up, and ends with the last flow. Pings decide it only until a flow starts.
 */

export interface PeriodMeters<Reading> {
  /** Forgets what was measured, and begins anew at this time of the lab's clock. */
  begin(fromUs: number): void
  read(): Reading
}

export class MeasuredPeriod<Reading> {
  private readonly meters: PeriodMeters<Reading>
  private kind: 'flows' | 'pings' | null = null
  private fromUs = 0
  private readonly running = new Set<object>()
  /** The reading at the end of the last workload; null while one runs. */
  private last: Reading | null = null

  constructor(meters: PeriodMeters<Reading>) {
    this.meters = meters
  }

  /** Call it before a workload starts. @returns a function to call when it has ended, which is idempotent */
  open(kind: 'flows' | 'pings', beginUs: number, warmupUs = 0): () => void {
    if (kind === 'pings' && this.kind === 'flows') return () => {}
    const isFirst = kind !== this.kind
    if (isFirst) this.running.clear()
    if (isFirst || (warmupUs > 0 && beginUs + warmupUs > this.fromUs)) {
      this.fromUs = beginUs + warmupUs
      this.meters.begin(this.fromUs)
    }
    this.kind = kind
    this.last = null
    const workload = {}
    this.running.add(workload)
    return () => {
      if (this.running.delete(workload) && this.running.size === 0) this.last = this.meters.read()
    }
  }

  /** Reads the meters, and lets them go on. */
  peek(): Reading {
    return this.meters.read()
  }

  /** Ends the period now, if a workload still runs. @returns null if there was none */
  end(): Reading | null {
    if (this.running.size > 0) this.last = this.meters.read()
    this.running.clear()
    return this.last
  }
}
