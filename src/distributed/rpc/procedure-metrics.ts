/** Per-procedure metrics of clients and servers: how calls ended, and how long they took. */
// biome-ignore lint/style/noRestrictedImports: the names are the caller's, and count the outcomes of calls
import { type Counters, makeCounters } from '../../stack/base/counters.ts'
import type { RpcProcedure } from './stub-types.ts'

/** Log2 of the number of buckets per power of two. Values read from the histogram are at most an eighth too large. */
const SUB_BUCKET_BITS = 3
const SUB_BUCKETS = 1 << SUB_BUCKET_BITS
/** The histogram covers up to 2^32 µs, over an hour. Longer durations count in the last bucket. */
const POWERS = 32
const BUCKETS = (POWERS - SUB_BUCKET_BITS + 1) * SUB_BUCKETS

const NO_BUCKETS = new Float64Array(0)

/** A histogram of durations in µs, with a fixed number of buckets. Recording a duration is an addition. */
export class LatencyHistogram {
  /** Number of recorded durations. */
  count = 0
  /** Sum of the recorded durations, in µs. */
  sumUs = 0
  /** Longest recorded duration, in µs. */
  maxUs = 0
  /** Allocated on first use, since most procedures are never called. */
  private buckets = NO_BUCKETS

  /** Records a duration, in µs. */
  record(us: number): void {
    if (this.buckets === NO_BUCKETS) this.buckets = new Float64Array(BUCKETS)
    this.count++
    this.sumUs += us
    if (us > this.maxUs) this.maxUs = us
    this.buckets[bucketIndex(us)]!++
  }

  /**
   * Returns a quantile of the recorded durations.
   * @param share - 0.5 for the median, 0.99 for the 99th percentile
   * @returns the duration in µs, at most an eighth too large; 0 if nothing was recorded
   */
  quantile(share: number): number {
    const wanted = Math.max(1, Math.ceil(share * this.count))
    let seen = 0
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      seen += this.buckets[bucket] ?? 0
      if (seen >= wanted)
        return bucket === BUCKETS - 1 ? this.maxUs : Math.min(this.maxUs, bucketUpperBound(bucket))
    }
    return this.maxUs
  }

  /** Returns a summary of the recorded durations. */
  describe(): LatencySummary {
    const { count, sumUs, maxUs } = this
    return {
      count,
      meanUs: count === 0 ? 0 : sumUs / count,
      p50Us: this.quantile(0.5),
      p99Us: this.quantile(0.99),
      maxUs,
    }
  }
}

/** Durations of calls, in microseconds; 0 where there were none. */
export interface LatencySummary {
  readonly count: number
  readonly meanUs: number
  readonly p50Us: number
  readonly p99Us: number
  readonly maxUs: number
}

/** Returns a duration's bucket. Small values have one bucket each; larger ones have eight per power of two. */
function bucketIndex(us: number): number {
  const clamped = us >= 2 ** POWERS ? 0xffff_ffff : us < 0 ? 0 : us >>> 0
  if (clamped < SUB_BUCKETS) return clamped
  const power = 31 - Math.clz32(clamped)
  return (
    (power - SUB_BUCKET_BITS + 1) * SUB_BUCKETS +
    ((clamped >>> (power - SUB_BUCKET_BITS)) & (SUB_BUCKETS - 1))
  )
}

/** Returns a bucket's exclusive upper bound. */
function bucketUpperBound(bucket: number): number {
  if (bucket < SUB_BUCKETS) return bucket + 1
  const shift = Math.floor(bucket / SUB_BUCKETS) - 1
  return (SUB_BUCKETS + (bucket % SUB_BUCKETS) + 1) * 2 ** shift
}

/** The metrics of one procedure. */
export class ProcedureMetrics<Name extends string> {
  /** Procedure name, as in the interface file. */
  readonly name: string
  /** Counters of the procedure's calls and their outcomes. */
  readonly counters: Counters<Name>
  /**
   * Latency of answered calls. Client: from the start of the call to its end. Server: from the call's last byte to the
   * reply.
   */
  readonly latency = new LatencyHistogram()

  constructor(name: string, names: readonly Name[]) {
    this.name = name
    this.counters = makeCounters(names)
  }
}

/** Maximum procedures with their own metrics. The rest share one entry. */
const PROCEDURES_MAX = 1_024

/** Metrics of all procedures that were called. At most 1,024 have their own entry. */
export class MetricsTable<Name extends string> {
  private readonly names: readonly Name[]
  private readonly table = new Map<object, ProcedureMetrics<Name>>()
  private readonly others: ProcedureMetrics<Name>
  private lastProcedure: object | null = null
  private last: ProcedureMetrics<Name>

  /** @param names - names of the counters that each procedure has */
  constructor(names: readonly Name[]) {
    this.names = names
    this.others = new ProcedureMetrics('others', names)
    this.last = this.others
  }

  /** @param procedure - compared by identity: generated code has one object per procedure */
  of<A, R>(procedure: RpcProcedure<A, R>): ProcedureMetrics<Name> {
    if (procedure === this.lastProcedure) return this.last
    const known = this.table.get(procedure) ?? this.add(procedure)
    this.lastProcedure = procedure
    this.last = known
    return known
  }

  private add<A, R>(procedure: RpcProcedure<A, R>): ProcedureMetrics<Name> {
    if (this.table.size >= PROCEDURES_MAX) return this.others
    const metrics = new ProcedureMetrics(procedure.name, this.names)
    this.table.set(procedure, metrics)
    return metrics
  }

  /**
   * The procedures that were called, in the order of their first call; any that did not fit come last, combined as
   * `others`.
   */
  *[Symbol.iterator](): Generator<ProcedureMetrics<Name>> {
    yield* this.table.values()
    if (this.table.size >= PROCEDURES_MAX) yield this.others
  }
}
