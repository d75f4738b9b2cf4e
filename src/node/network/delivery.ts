/** Lets a node that ends, or whose program ends, deliver what its connections still hold. */
import { after, milliseconds } from '../../stack/base/time.ts'
import { FlushDeadline } from '../../stack/ipc/exit-flush.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import { deliverBeforeExit } from '../../stack/socket/program-hold.ts'
import type { Network } from './network.ts'

const makeDeadline = ({ clock }: Machine): FlushDeadline => new FlushDeadline(() => clock.now() / 1_000)

/**
 * Delays the exit of the process. Closed connections finish by themselves; open ones delay the exit as long as their
 * peers accept data.
 * @returns a function that ends this
 */
export function delayExit(network: Network, machine: Machine): () => void {
  if (!machine.keepsProgram) return () => {}
  let deadline: FlushDeadline | null = null
  return deliverBeforeExit(() => {
    if (network.isDelivering?.()) return true
    const left = network.unacknowledged ?? 0
    deadline = left === 0 ? null : (deadline ?? makeDeadline(machine))
    return deadline?.shouldWait(left) === true
  })
}

/** Yields a pause as long as data is owed, and its amount keeps changing. */
export function* pausesWhile(pendingBytes: () => number, machine: Machine): Generator<Promise<void>> {
  for (const deadline = makeDeadline(machine); deadline.shouldWait(pendingBytes());)
    yield new Promise(resolve => void machine.setAlarm(after(machine.clock.now(), milliseconds(1)), resolve))
}
