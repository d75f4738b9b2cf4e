/** Lets a module on a connection pass on the data that it holds, before a command removes or changes the module. */
import { StackError } from '../../stack/base/errors.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import { builtIn } from '../../stack/streams/built-in.ts'
import { drain, heldBytes, isByteStream } from '../../stack/streams/drain.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { isHighPriority, M_IOCTL } from '../../stack/streams/mblk/types.ts'
import type { AnyQueue, ModuleInfo } from '../../stack/streams/module.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import { canputnext, getq, putq, type Queue } from '../../stack/streams/queue.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { DRAIN_MS } from '../base/drain-time.ts'

const POLL_MS = 10

interface Gate {
  isOpen: boolean
}

function holdBack(q: Queue<Gate>, mp: Mblk): void {
  if (isHighPriority(mp) || mp.type === M_IOCTL) putnext(q, mp)
  else putq(q, mp)
}

function letThrough(q: Queue<Gate>): void {
  while (q.state.isOpen && q.first !== null && canputnext(q)) putnext(q, getq(q)!)
}

/** A temporary module that keeps new data of one direction away from its neighbour. */
const gateModule = (side: 'read' | 'write', gate: Gate): ModuleInfo<Gate> =>
  builtIn({
    name: 'gate',
    hiwat: 1,
    lowat: 1,
    packets: 'none',
    open: () => gate,
    close() {},
    read: { put: putnext },
    write: { put: putnext },
    [side]: { put: holdBack, service: letThrough },
  })

/** @returns a function that removes the gates again */
function closeGates(read: AnyQueue): () => void {
  const { stream } = read
  const gate = { isOpen: false }
  stream.insert(gateModule('write', gate), undefined, read.next!)
  stream.insert(gateModule('read', gate), undefined, read)
  return () => {
    gate.isOpen = true
    for (const { queue } of stream.instances()) if (queue.state === gate) stream.remove(queue)
  }
}

const isOnConnection = ({ removed, next, other, stream }: AnyQueue): boolean =>
  !removed && next !== null && other.next !== null && isByteStream(stream)

/** Has an instance pass on its queues. @returns the bytes of a connection that it still holds, such as for a timer */
export function holdsData(read: AnyQueue): number {
  if (!isOnConnection(read)) return 0
  drain(read, true)
  const { queued, kept } = heldBytes(read)
  return queued + kept
}

/** @returns the bytes of a connection that an instance keeps outside its queues, which a new version would not get */
export const keepsData = (read: AnyQueue): number => (isOnConnection(read) ? heldBytes(read).kept : 0)

/** Ends early if the stack does. */
function pause(runtime: Runtime): Promise<void> {
  return new Promise(resolve => {
    const timer = new Timer(end)
    function end(): void {
      runtime.timers.cancel(timer)
      runtime.ends.delete(end)
      resolve()
    }
    runtime.ends.add(end)
    runtime.timers.arm(timer, after(runtime.clock.now(), milliseconds(POLL_MS)))
  })
}

function stillHolds({ info, stream }: AnyQueue, bytes: number): StackError {
  const text = `${info.name} on ${stream.name} still holds ${bytes} bytes after ${DRAIN_MS / 1_000} s, which would be lost`
  return new StackError('ERR_BUSY', `${text}; nothing was changed`, {
    hint: 'try again when the other end has read them, or end the connection',
  })
}

/**
 * Runs `act` at a moment when none of the instances holds data. Meanwhile those that do get no new data.
 * @param bytesOf - {@link holdsData} or {@link keepsData}
 * @param late - what happens after {@link DRAIN_MS}
 * @throws StackError `ERR_BUSY` if it refuses
 */
export async function whenDrained<Result>(
  runtime: Runtime,
  instances: () => readonly AnyQueue[],
  bytesOf: (read: AnyQueue) => number,
  act: () => Result,
  late: 'refuse' | 'go on',
): Promise<Result> {
  const gates = new Map<AnyQueue, () => void>()
  const deadline = after(runtime.clock.now(), milliseconds(DRAIN_MS))
  try {
    for (;;) {
      const holding = instances().filter(read => bytesOf(read) > 0)
      const isLate = runtime.clock.now() >= deadline
      if (holding.length === 0 || (isLate && late === 'go on')) return act()
      if (isLate) throw stillHolds(holding[0]!, bytesOf(holding[0]!))
      for (const read of holding) if (!gates.has(read)) gates.set(read, closeGates(read))
      await pause(runtime)
    }
  } finally {
    for (const open of gates.values()) open()
  }
}
