/** The clock of a lab that plays its events in real time. Other processes can read it, given its 0 s. */

import { alarmOrAbort } from '../../stack/base/delay.ts'
import { sharedNowUs } from '../../stack/host/shared-clock.ts'

/** Longest timer, in ms. Node's timers stand still while the machine is suspended, and this clock does not. */
const STEP_MS = 1_000

export class PlayClock {
  /** The moment of 0 s on the clock of `sharedNowUs`. */
  zeroUs: number = sharedNowUs()

  /** Sets 0 s to a moment that lies `leadMs` ahead. */
  start(leadMs: number): void {
    this.zeroUs = sharedNowUs() + leadMs * 1_000
  }

  nowUs(): number {
    return sharedNowUs() - this.zeroUs
  }

  nowMs(): number {
    return this.nowUs() / 1_000
  }

  /** Calls back at a time, and never from within this call. @returns a function that cancels that */
  at(us: number, callback: () => void): () => void {
    const wait = (): NodeJS.Timeout =>
      setTimeout(ring, Math.max(0, Math.min((us - this.nowUs()) / 1_000, STEP_MS)))
    const ring = (): void => {
      if (this.nowUs() >= us) callback()
      else timer = wait()
    }
    let timer = wait()
    return () => clearTimeout(timer)
  }

  /** Resolves at a time, or as soon as the signal is aborted. */
  async sleepUntil(us: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted || this.nowUs() >= us) return
    await alarmOrAbort(ring => this.at(us, ring), signal)
  }
}
