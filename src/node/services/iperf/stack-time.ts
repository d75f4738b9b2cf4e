/** The time of a node's own stack, for throughput tests. */
import { after, between, type Duration } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { BulkTime } from './bulk.ts'

export function stackTime({ clock, timers, wallMs, processorUsage }: Runtime): BulkTime {
  // Read the wall clock only once: it may jump, and has only millisecond resolution.
  const began = clock.now()
  const beganUs = wallMs() * 1_000
  return {
    now: () => clock.now(),
    epochUs: () => Math.round(beganUs + between(began, clock.now())),
    after: (delay: Duration, callback) => {
      const timer = new Timer(() => callback())
      timers.arm(timer, after(clock.now(), delay))
      return () => timers.cancel(timer)
    },
    processorUsage,
  }
}
