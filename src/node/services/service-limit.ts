/**
 * A limit of a service. Excess requests are refused and counted. Refusals are logged at most once a minute, not once
 * per peer.
 */
const REPORT_MS = 60_000

/** Reports that a limit was reached, as an event of the node. */
export type LimitReporter = (name: string, text: string) => void

export class ServiceLimit {
  /** Number of refused requests. */
  refused = 0
  private reportedAtMs = Number.NEGATIVE_INFINITY
  private readonly report: LimitReporter
  private readonly name: string
  private readonly text: string
  private readonly nowMs: () => number

  /**
   * @param name - event name, such as `files.full`
   * @param text - describes the limit, and what happens to requests beyond it
   * @param nowMs - a monotonic clock; the host's by default
   */
  constructor(report: LimitReporter, name: string, text: string, nowMs = () => performance.now()) {
    this.nowMs = nowMs
    this.report = report
    this.name = name
    this.text = text
  }

  refuse(): void {
    this.refused++
    const now = this.nowMs()
    if (now < this.reportedAtMs + REPORT_MS) return
    this.reportedAtMs = now
    this.report(this.name, this.text)
  }
}
