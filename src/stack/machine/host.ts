/** The machine that this process runs on: Node's event loop, the host's clocks and its randomness. */

import { readFileSync } from 'node:fs'
import { HostRandom } from '../base/host-random.ts'
import { type Clock, type Instant, instant } from '../base/time.ts'
import { type Shim, tryShim } from '../host/shim.ts'
import { UptimeClock } from '../host/uptime-clock.ts'
import type { ProcessorUsage } from '../streams/runtime.ts'
import { HostDisk } from './disk.ts'
import type { Alarm, Incarnation, Machine } from './machine.ts'
import { PreciseAlarm } from './precise-alarm.ts'

/** Longest alarm in ms. Node's timers pause during suspend, so this bounds how late a deadline fires after resume. */
const ALARM_MS_MAX = 60_000
/** The longest delay that a Node timer supports. */
const FOREVER_MS = 2 ** 31 - 1
const INCARNATION_BITS_LOW = 2 ** 21

/** Turns of the event loop in which a request passes a stack of this process, and its answer returns. */
const REQUEST_TURNS = 32

/** Interrupts long work, so that the page and the control ports of this process can answer. */
export async function letRequestsPass(): Promise<void> {
  for (let turn = 0; turn < REQUEST_TURNS; turn++) await new Promise(resolve => setImmediate(resolve))
}

/** The signal that a lab sends to a node before SIGCONT, to say that the user asked for the pause. */
export const RESUME_SIGNAL = 'SIGURG'

/** The environment variable by which a lab gives a node its {@link Machine.loadBoard}. */
export const BOARD_VARIABLE = 'PUTNEXT_LAB_LOAD'

export class HostMachine implements Machine {
  readonly clock: Clock
  readonly shim: Shim | null
  readonly keepsProgram = true
  readonly loadBoard?: string | undefined = process.env[BOARD_VARIABLE]
  readonly processorUsage = (): ProcessorUsage => process.cpuUsage()

  /** @param shim - null to run without devices, even if the shim is available; loaded by default */
  constructor(shim: Shim | null = tryShim()) {
    this.shim = shim
    this.clock = shim === null ? new UptimeClock() : { now: () => instant(shim.now()) }
  }

  resumedAt(): number {
    return this.shim?.urgedAt?.() ?? 0
  }

  /** @see proc_pid_schedstat(5) */
  threadTimes(): { ranUs: number; waitedUs: number } {
    try {
      const [ran, waited] = readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ').map(Number)
      if (ran! > 0) return { ranUs: ran! / 1_000, waitedUs: waited! / 1_000 }
    } catch {
      // Not every kernel has these statistics.
    }
    const { user, system } = process.cpuUsage()
    return { ranUs: user + system, waitedUs: 0 }
  }

  wallMs(): number {
    return Date.now()
  }

  warn(text: string): void {
    process.emitWarning(text, 'PutnextWarning')
  }

  beginLife(): Incarnation {
    const identity = new HostRandom()
    // 53 bits, as many as a number holds exactly.
    const number = (identity.int32() >>> 0) * INCARNATION_BITS_LOW + identity.below(INCARNATION_BITS_LOW)
    return { number, identity, random: identity, disk: new HostDisk(this.shim) }
  }

  soon<T>(callback: (of: T) => void, of: T): void {
    process.nextTick(callback, of)
  }

  hold(): () => void {
    const holder = setInterval(() => {}, FOREVER_MS)
    return () => clearInterval(holder)
  }

  nextTurn<T>(callback: (of: T) => void, of: T): void {
    setImmediate(callback, of)
  }

  setAlarm(at: Instant, callback: () => void): Alarm {
    const { clock } = this
    const delayMs = Math.ceil((at - clock.now()) / 1_000)
    const ring = (): void => {
      if (clock instanceof UptimeClock) clock.catchUp()
      callback()
    }
    // A timeout takes at least 1 ms, in which the process would sleep although work is due.
    if (delayMs <= 0) return setImmediate(ring)
    return setTimeout(ring, Math.min(ALARM_MS_MAX, delayMs)).unref()
  }

  preciseAlarm(ring: () => void, shim: Shim | null = this.shim): PreciseAlarm | null {
    return shim === null ? null : new PreciseAlarm(shim, this.clock, ring)
  }

  cancelAlarm(alarm: Alarm): void {
    if ('refresh' in alarm) clearTimeout(alarm as NodeJS.Timeout)
    else clearImmediate(alarm as NodeJS.Immediate)
  }
}
