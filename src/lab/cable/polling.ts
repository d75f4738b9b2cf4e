/**
 * Decides whether the cable process may poll. On a busy machine that uses up its share of the CPU, so packets wait for
 * milliseconds, and unmeasured. A process that sleeps gets the CPU at once.
 */
import type { Machine } from '../../stack/machine/machine.ts'

/** Interval between readings of the time that the thread has waited for a CPU, in µs. */
const CHECK_US = 50_000
/** Share of the time spent waiting from which the machine counts as busy. */
const WAITED_SHARE = 0.3
/** Time without polling after that, in µs. */
const BACKOFF_US = 2_000_000

const last = { at: 0, waitedUs: 0, restsUntil: 0 }

export function shouldBusyPoll(machine: Machine, now: number): boolean {
  if (now - last.at >= CHECK_US) {
    const { waitedUs } = machine.threadTimes!()
    if (waitedUs - last.waitedUs > WAITED_SHARE * (now - last.at)) last.restsUntil = now + BACKOFF_US
    last.at = now
    last.waitedUs = waitedUs
  }
  return now >= last.restsUntil
}
