/**
 * A limit of a service. Requests beyond it are refused and counted; that is logged at most once a minute, not for each
 * peer.
 */
const TELL_MS = 60_000

/** Reports that a limit was reached, as an event of the node. */
export type TellLimit = (name: string, text: string) => void

export class ServiceLimit {
  /** How often something was refused. */
  refused = 0
  private toldAtMs = Number.NEGATIVE_INFINITY
  private readonly tell: TellLimit
  private readonly name: string
  private readonly text: string
  private readonly nowMs: () => number

  /**
   * @param name - of the event: `files.full`
   * @param text - which bound it is, and what happens to what comes beyond
   * @param nowMs - of any monotonic clock; the host's by default
   */
  constructor(tell: TellLimit, name: string, text: string, nowMs = () => performance.now()) {
    this.nowMs = nowMs
    this.tell = tell
    this.name = name
    this.text = text
  }

  refuse(): void {
    this.refused++
    const now = this.nowMs()
    if (now < this.toldAtMs + TELL_MS) return
    this.toldAtMs = now
    this.tell(this.name, this.text)
  }
}
