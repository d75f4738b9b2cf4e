/** Source ports that follow from a seed. Where flows are hashed over equal paths, the port decides the path. */

import type { StackError } from '../../stack/base/errors.ts'
import { seedOf } from '../../stack/base/prng.ts'
import type { SourceOrder } from './orders.ts'

/** The ephemeral ports of Linux. */
const [FIRST_PORT, PORTS] = [32_768, 28_232]
/** Distance between the ports of two flows. It shares no factor with their number, so all are used before one repeats. */
const STRIDE = 7_919
/** After this many ports in use, the host chooses one. */
const TRIES_MAX = 64

/**
 * Opens a socket from its seeded port, or from the next free one.
 * @param number - counts the sockets of the workload
 * @param open - gets undefined if the host is to choose the port
 */
export function fromSourcePort<T>(
  { hasSeededPorts, schedule, port }: Pick<SourceOrder, 'hasSeededPorts' | 'schedule' | 'port'>,
  number: number,
  open: (localPort?: number) => T,
): T {
  if (!hasSeededPorts) return open()
  const first = (seedOf(schedule.seed, `ports ${port}`) >>> 0) + number * STRIDE
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    try {
      return open(FIRST_PORT + ((first + tries) % PORTS))
    } catch (error) {
      if ((error as StackError).code !== 'ERR_ADDR_IN_USE') throw error
    }
  }
  return open()
}
