/** The state that a stack's loop, devices and links share to find out whether they keep up with real time. */

/** Time after a pause in which a stack catches up, in µs. */
const CATCH_UP_US = 500_000

/** One direction of an impaired link. */
export interface PacedLink {
  readonly place: string
  /** The configured rate in bit/s; 0 without one. */
  readonly rate: number
  /** Packets and bytes that have entered it. */
  readonly packets: number
  readonly bytes: number
  /** Number of samples of these packets that were TCP. */
  readonly tcpSamples: number
}

/** Available as `runtime.pace`, which is null in virtual time. */
export class Pace {
  readonly links = new Set<PacedLink>()
  /** Called when a link is added, so that code for judging it is loaded before a measurement, and not during it. */
  onLink: (() => void) | null = null
  /** Time from which the loop may have left input unread, in µs. */
  awaySince = 0
  /** Estimated time that the packets which a device is passing up have waited in the kernel, in µs; else 0. */
  inputWaitUs = 0
  /** Returns the end of the last pause that the user asked for, in µs; 0 if there was none. */
  readonly resumedAt: () => number

  constructor(resumedAt: () => number) {
    this.resumedAt = resumedAt
  }

  /** Whether a pause of the user's explains the events between two times. */
  excuses(from: number, to: number): boolean {
    const resumedAt = this.resumedAt()
    return resumedAt > 0 && from < resumedAt + CATCH_UP_US && to >= resumedAt
  }
}
