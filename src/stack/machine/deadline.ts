/** Keeps one machine alarm set for a stack's earliest deadline. */

import type { Instant } from '../base/time.ts'
import { Timers } from '../base/timers.ts'
import type { Alarm, Machine } from './machine.ts'
import type { PreciseAlarm } from './precise-alarm.ts'

export class Deadline {
  private readonly machine: Machine
  private readonly timers: Timers
  private readonly ring: () => void
  private readonly run: () => void
  /** Undefined until a timer needs it; null if the machine has none. */
  private precise: PreciseAlarm | null | undefined = undefined
  private alarm: Alarm | null = null
  private at = 0
  private closed = false

  /** @param ring - runs the stack and then calls {@link set}; the alarm may fire early */
  constructor(machine: Machine, timers: Timers, ring: () => void) {
    this.run = ring
    this.machine = machine
    this.timers = timers
    this.ring = () => {
      this.alarm = null
      ring()
    }
  }

  /**
   * Updates the alarm. Call it after each run of the stack. An alarm that is too early is left alone, because deadlines
   * move constantly and setting an alarm is expensive.
   */
  set(): void {
    if (this.timers.idle || this.closed) return
    const due = this.timers.pollAt()
    if (due === null || (this.timers.precise > 0 && this.setPrecisely(due))) return
    if (this.alarm === null || this.at > due) this.setAt(due)
  }

  /** Time that the alarm has spent spinning, in µs. */
  get spunUs(): number {
    return this.precise?.spunUs ?? 0
  }

  private setPrecisely(due: Instant): boolean {
    if (this.precise === undefined) this.precise = this.machine.preciseAlarm?.(this.run) ?? null
    this.timers.wakeUs = this.precise?.lead ?? 0
    return this.precise?.set(due) ?? false
  }

  private setAt(due: Instant): void {
    if (this.alarm !== null) this.machine.cancelAlarm(this.alarm)
    this.at = due
    this.alarm = this.machine.setAlarm(due, this.ring)
  }

  close(): void {
    this.closed = true
    this.precise?.close()
    if (this.alarm !== null) this.machine.cancelAlarm(this.alarm)
    this.alarm = null
  }
}

/** Creates timers driven by the machine's alarms. */
export function createTimers(machine: Machine): Timers {
  const timers = new Timers(() => deadline.set())
  const deadline: Deadline = new Deadline(machine, timers, () => {
    timers.expire(machine.clock.now())
    deadline.set()
  })
  return timers
}
