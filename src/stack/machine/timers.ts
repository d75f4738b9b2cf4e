/** Deadlines of a program without a stack. */
import { Timers } from '../base/timers.ts'
import { Deadline } from './deadline.ts'
import type { Machine } from './machine.ts'

/** Creates timers driven by the machine's alarms. */
export function createTimers(machine: Machine): Timers {
  const timers = new Timers(() => deadline.set())
  const deadline: Deadline = new Deadline(machine, timers, () => {
    timers.expire(machine.clock.now())
    deadline.set()
  })
  return timers
}
