/**
 * Lets the processes of an arm live through all rounds, so that they warm up once. While other arms are measured they
 * are suspended: even idle members exchange heartbeats.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Arm, ArmProcess } from '../../../../tools/bench/harness/harness.ts'

/** Time in which resumed processes handle their overdue timers, in ms. */
const WAKE_MS = 300

export interface SuspendedProcess extends ArmProcess {
  readonly pid: number
}

/** For a scenario with `keep`. */
export function suspendedBetweenRounds(parts: readonly SuspendedProcess[], arm: Omit<Arm, 'parts'>): Arm {
  let suspended: readonly number[] = []
  let isEnding = false
  const resume = (): void => {
    for (const pid of suspended) process.kill(pid, 'SIGCONT')
    suspended = []
  }
  // The last part is stopped first. A suspended process would not see the signal that ends it.
  const last: ArmProcess = {
    start: async () => {},
    stop: async () => {
      isEnding = true
      resume()
    },
  }
  return {
    ...arm,
    parts: [...parts, last],
    run: async (times, round) => {
      resume()
      await delay(WAKE_MS)
      const figures = await arm.run(times, round)
      if (!isEnding) suspended = parts.map(({ pid }) => pid)
      for (const pid of suspended) process.kill(pid, 'SIGSTOP')
      return figures
    },
  }
}
