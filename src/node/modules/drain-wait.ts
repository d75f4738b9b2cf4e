/**
 * Lets a module on a connection pass on the data that it holds, before a command removes or changes the module.
 *
 * When a module is removed, its service procedures first pass on what they can. On a link, the remaining packets are
 * freed, and counted as `messages-flushed-by-pop`.
 *
 * A connection must not lose bytes, so there the service procedures run even if the next queue is full. If the module
 * still holds data, for example for a timer, `plumb pop`, `remove` and `reload` hold back new data with two modules
 * called `drain-gate`. They wait up to 5 s, and then refuse with `ERR_BUSY`. Other changes to the stream are refused
 * meanwhile. A reload does not wait for queued messages. `plumb set` waits as long, and then changes the settings. A
 * program's `stream.pop()`, `stream.remove()` and `stream.close()` never wait.
 *
 * If your module copies bytes into a buffer of its own, it must also pass them on before the `M_PROTO` that ends the
 * data. Putnext cannot tell such bytes from bytes that were dropped on purpose. It counts them as held only if one of
 * the module's timers is armed during a pop or a removal. If the module has changed the size of its data so far,
 * `close` may then pass on any number of bytes. Otherwise missing bytes only cause the warning `stream.bytes-missing`,
 * and the connection goes on. The end of the data causes that warning once for each direction, until you reload the
 * module.
 */
import { StackError } from '../../stack/base/errors.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import { drain, isByteStream } from '../../stack/checks/drain.ts'
import { heldBytes, retainedBytes } from '../../stack/checks/held-data.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { isHighPriority, M_IOCTL } from '../../stack/streams/mblk/types.ts'
import { type AnyQueue, builtIn, type ModuleInfo } from '../../stack/streams/module.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import { canputnext, getq, putq, type Queue } from '../../stack/streams/queue.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { DRAIN_MS } from '../base/drain-time.ts'

const POLL_MS = 10
const GATE = 'drain-gate'

interface Gate {
  isOpen: boolean
}

function holdBack(q: Queue<Gate>, mp: Mblk): void {
  if (isHighPriority(mp) || mp.type === M_IOCTL) putnext(q, mp)
  else putq(q, mp)
}

function passOne(q: AnyQueue): boolean {
  if (q.first === null || !canputnext(q)) return false
  putnext(q, getq(q)!)
  return true
}

function passWhileOpen(q: Queue<Gate>): void {
  while (q.state.isOpen && passOne(q));
}

/** The program may close the stream while the command waits. */
function passAll(read: Queue<Gate>): void {
  for (const q of [read, read.other]) while (q.first !== null) putnext(q, getq(q)!)
}

/** A temporary module that keeps new data of one direction away from its neighbour. */
const gateModule = (side: 'read' | 'write', gate: Gate): ModuleInfo<Gate> =>
  builtIn({
    name: GATE,
    hiwat: 1,
    lowat: 1,
    packets: 'none',
    open: () => gate,
    close: passAll,
    read: { put: putnext },
    write: { put: putnext },
    [side]: { put: holdBack, service: passWhileOpen },
  })

function insertGates(read: AnyQueue, gate: Gate): void {
  read.stream.insert(gateModule('write', gate), undefined, read.next!)
  read.stream.insert(gateModule('read', gate), undefined, read)
}

const gatesOn = (stream: Stream, gate: Gate): AnyQueue[] =>
  stream.instances().flatMap(({ queue }) => (queue.state === gate ? queue : []))

/** An instance that keeps messages and has no timer may need the rest of a record. */
function feed(read: AnyQueue): void {
  if (read.keeper?.awaitsTimer || retainedBytes(read) === 0) return
  for (const q of [read.next!.other, read.other.next!.other]) if (q.info.name === GATE) passOne(q)
}

/** @throws StackError `ERR_BUSY` while another command waits for a module of the stream */
export function mustNotWait(stream: Stream): void {
  if (stream.modules.includes(GATE))
    throw new StackError('ERR_BUSY', `another change waits for a module on ${stream.name}`, {
      hint: `try again in ${DRAIN_MS / 1_000} s`,
    })
}

const isOnConnection = ({ removed, next, other, stream }: AnyQueue): boolean =>
  !removed && next !== null && other.next !== null && isByteStream(stream)

/** Has an instance pass on its queues. @returns the bytes of a connection that it still holds, such as for a timer */
export function drainAndCountBytes(read: AnyQueue): number {
  if (!isOnConnection(read)) return 0
  drain(read, true)
  return heldBytes(read)
}

/** @returns the bytes of a connection that an instance keeps outside its queues, which a new version would not get */
export const bufferedBytes = (read: AnyQueue): number => (isOnConnection(read) ? retainedBytes(read) : 0)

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

function notDrainedError({ info, stream }: AnyQueue, bytes: number): StackError {
  const text = `${info.name} on ${stream.name} still holds ${bytes} bytes after ${DRAIN_MS / 1_000} s, which would be lost`
  return new StackError('ERR_BUSY', `${text}; nothing was changed`, {
    hint: 'try again when the other end has read them, or end the connection',
  })
}

/**
 * Runs `act` at a moment when none of the instances holds data. Meanwhile those that do get no new data.
 * @param bytesOf - {@link drainAndCountBytes} or {@link bufferedBytes}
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
  const gate = { isOpen: false }
  const gated = new Set<AnyQueue>()
  const deadline = after(runtime.clock.now(), milliseconds(DRAIN_MS))
  try {
    for (;;) {
      const holding = instances().filter(read => bytesOf(read) > 0)
      const isLate = runtime.clock.now() >= deadline
      if (holding.length === 0 || (isLate && late === 'go on')) return act()
      if (isLate) throw notDrainedError(holding[0]!, bytesOf(holding[0]!))
      for (const read of holding) {
        const isNew = !gated.has(read)
        gated.add(read)
        if (isNew) insertGates(read, gate)
        else feed(read)
      }
      await pause(runtime)
    }
  } finally {
    gate.isOpen = true
    for (const { stream } of gated) for (const queue of gatesOn(stream, gate)) stream.remove(queue)
  }
}
