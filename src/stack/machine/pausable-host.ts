/** This host, for one of several nodes in a process: its callbacks can be held back, while time goes on. */

import type { Instant } from '../base/time.ts'
import { tryShim } from '../host/shim.ts'
import { HostMachine } from './host.ts'
import type { Alarm } from './machine.ts'
import type { PreciseAlarm } from './precise-alarm.ts'

export class PausableHost extends HostMachine {
  isPaused = false
  /** The callbacks that fell due during the pause; those of alarms by their alarm. */
  private readonly held = new Map<object, () => void>()
  private lastResume = 0

  override resumedAt(): number {
    return this.lastResume
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    if (this.isPaused) this.lastResume = this.clock.now()
    this.isPaused = false
    for (const key of this.held.keys()) super.nextTurn(one => this.release(one), key)
  }

  private release(key: object): void {
    if (this.isPaused) return
    const callback = this.held.get(key)
    this.held.delete(key)
    callback?.()
  }

  override soon<T>(callback: (of: T) => void, of: T): void {
    if (this.isPaused) this.keep(callback, of)
    else super.soon(callback, of)
  }

  override nextTurn<T>(callback: (of: T) => void, of: T): void {
    if (this.isPaused) this.keep(callback, of)
    else super.nextTurn(callback, of)
  }

  private keep<T>(callback: (of: T) => void, of: T): void {
    this.held.set({}, () => callback(of))
  }

  override setAlarm(at: Instant, callback: () => void): Alarm {
    const alarm = super.setAlarm(at, () => (this.isPaused ? this.held.set(alarm, callback) : callback()))
    return alarm
  }

  /** These nodes have no devices, and so usually no shim; their links are precise wherever it loads. */
  override preciseAlarm(ring: () => void): PreciseAlarm | null {
    return super.preciseAlarm(() => (this.isPaused ? this.held.set(ring, ring) : ring()), tryShim())
  }

  override cancelAlarm(alarm: Alarm): void {
    this.held.delete(alarm)
    super.cancelAlarm(alarm)
  }
}
