/**
 * The idle timer of a socket, as in `socket.setTimeout`: it only notifies, and closes nothing; it does not keep the
 * program running.
 */
import { argumentTypeError } from './errors.ts'
import { rangeError } from './net-errors.ts'

/** Longest delay that Node's timers accept, in ms. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/** @throws TypeError, RangeError */
function checkDuration(value: unknown, name: string): number {
  if (typeof value !== 'number') throw argumentTypeError(name, 'of type number', value)
  if (!(value >= 0) || !Number.isFinite(value)) throw rangeError(name, 'a non-negative finite number', value)
  if (value <= TIMEOUT_MS_MAX) return value
  process.emitWarning(
    `${value} does not fit into a 32-bit signed integer.\nTimer duration was truncated to ${TIMEOUT_MS_MAX}.`,
    'TimeoutOverflowWarning',
  )
  return TIMEOUT_MS_MAX
}

export class IdleTimer {
  private timer: NodeJS.Timeout | null = null
  private ms = 0
  private callback: (() => void) | null = null

  /**
   * @param ms - 0 to stop
   * @returns whether it runs
   * @throws TypeError, RangeError as Node's
   */
  set(ms: unknown, callback: () => void): boolean {
    const duration = checkDuration(ms, 'msecs')
    this.callback = duration === 0 ? null : callback
    if (duration === 0) return false
    // The server of HTTP stops it for each request and sets it again behind each answer: the host's timer runs on meanwhile.
    if (this.timer !== null && duration === this.ms) {
      this.timer.refresh()
      return true
    }
    this.clear()
    this.ms = duration
    this.timer = setTimeout(() => this.fire(), duration).unref()
    return true
  }

  private fire(): void {
    if (this.callback !== null) this.callback()
    else this.clear()
  }

  /** Something moved: it begins again. */
  refresh(): void {
    if (this.callback !== null) this.timer!.refresh()
  }

  stop(): void {
    this.callback = null
    this.clear()
  }

  private clear(): void {
    if (this.timer === null) return
    clearTimeout(this.timer)
    this.timer = null
  }
}
