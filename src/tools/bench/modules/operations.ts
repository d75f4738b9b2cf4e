/** The message operations that `bench modules` times, each as a loop over preallocated messages. */
import { assert } from '../../../stack/base/errors.ts'
import { IPV4_HEADER_SIZE } from '../../../stack/base/wire.ts'
import { putnext } from '../../../stack/checks/calls/queues.ts'
import { discardDriver, nullModule } from '../../../stack/driver/null.ts'
import { allocb, dupb, dupmsg, freeb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { type Arena, HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import { copyBytes } from '../../../stack/streams/mblk/copy.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { adjmsg, linkb, prepend } from '../../../stack/streams/mblk/message.ts'
import { pullupmsg } from '../../../stack/streams/mblk/pullup.ts'
import type { AnyModule } from '../../../stack/streams/module.ts'
import { getq, putq } from '../../../stack/streams/queue.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Stream } from '../../../stack/streams/stream.ts'

/** An operation to be timed. */
export interface TimedOperation {
  readonly name: string
  /** Name of another operation that this one includes. Its cost is subtracted. */
  readonly subtract?: string
  /** Runs the operation `count` times. */
  readonly run: (count: number) => void
}

interface Operations {
  readonly all: readonly TimedOperation[]
  readonly close: () => void
}

const PAYLOAD_BYTES = 64
const COPY_BYTES = [64, 1_500, 65_536] as const
/** A copy of a built-in module counts as a user's. */
const USER_MODULE: AnyModule = { ...nullModule, write: { put: (q, mp) => putnext(q, mp) } }

export function makeOperations(runtime: Runtime): Operations {
  const { arena } = runtime
  const mp = allocFilled(arena, PAYLOAD_BYTES)
  const two = makeChain(arena)
  const stream = Stream.open(runtime, discardDriver, { name: 'queue' })
  const [builtIns, users] = [nullModule, USER_MODULE].map(info => withOneModule(runtime, info))
  const all: TimedOperation[] = [
    { name: 'allocb + freeb', run: count => allocAndFree(arena, count) },
    { name: 'dupb + freeb', run: count => dupAndFree(mp, count) },
    { name: 'dupmsg of a chain of two + freemsg', run: count => dupChain(two, count) },
    { name: 'split of a message in two', run: count => split(mp, count) },
    { name: 'prepend of 20 bytes', run: count => prependInPlace(mp, count) },
    { name: 'adjmsg of 20 bytes', run: count => trim(mp, count) },
    { name: 'a chain of two, made and freed', run: count => chain(arena, count) },
    {
      name: 'pullupmsg(64) of a chain of two',
      subtract: 'a chain of two, made and freed',
      run: count => pullUp(arena, count),
    },
    { name: 'putq + getq', run: count => queueAndTake(stream, mp, count) },
    { name: 'a message through a built-in module', run: count => send(builtIns!, count) },
    {
      name: "the checks of a user's module",
      subtract: 'a message through a built-in module',
      run: count => send(users!, count),
    },
    ...COPY_BYTES.map(bytes => copyOperation(arena, bytes)),
  ]
  const close = (): void => {
    freemsg(mp)
    freemsg(two)
    for (const each of [stream, builtIns!, users!]) each.close()
  }
  return { all, close }
}

function withOneModule(runtime: Runtime, info: AnyModule): Stream {
  const stream = Stream.open(runtime, discardDriver)
  stream.push(info)
  return stream
}

function send(stream: Stream, count: number): void {
  for (let i = 0; i < count; i++) stream.putmsg(allocFilled(stream.runtime.arena, PAYLOAD_BYTES))
}

function allocFilled(arena: Arena, bytes: number): Mblk {
  const mp = allocb(arena, bytes, HEADROOM_BYTES)
  assert(mp !== null, 'the arena of a measurement is empty')
  mp.wptr += bytes
  return mp
}

function allocAndFree(arena: Arena, count: number): void {
  for (let i = 0; i < count; i++) freeb(allocb(arena, PAYLOAD_BYTES, HEADROOM_BYTES)!)
}

function dupAndFree(mp: Mblk, count: number): void {
  for (let i = 0; i < count; i++) freeb(dupb(mp)!)
}

function dupChain(mp: Mblk, count: number): void {
  for (let i = 0; i < count; i++) freemsg(dupmsg(mp)!)
}

/** Splits a block as TCP splits queued data: duplicates it (`dupb`) and trims both halves. Then undoes the split. */
function split(mp: Mblk, count: number): void {
  const { wptr } = mp
  const middle = mp.rptr + (PAYLOAD_BYTES >> 1)
  for (let i = 0; i < count; i++) {
    const rest = dupb(mp)!
    mp.wptr = middle
    rest.rptr = middle
    mp.wptr = wptr
    freeb(rest)
  }
}

function prependInPlace(mp: Mblk, count: number): void {
  for (let i = 0; i < count; i++) {
    const same = prepend(mp, IPV4_HEADER_SIZE)
    assert(same === mp, 'prepend did not find its headroom')
    mp.rptr += IPV4_HEADER_SIZE
  }
}

function trim(mp: Mblk, count: number): void {
  for (let i = 0; i < count; i++) {
    adjmsg(mp, IPV4_HEADER_SIZE)
    mp.rptr -= IPV4_HEADER_SIZE
  }
}

/** Builds a chain of a 20-byte header followed by data. */
function makeChain(arena: Arena): Mblk {
  const head = allocFilled(arena, IPV4_HEADER_SIZE)
  linkb(head, allocFilled(arena, PAYLOAD_BYTES))
  return head
}

function chain(arena: Arena, count: number): void {
  for (let i = 0; i < count; i++) freemsg(makeChain(arena))
}

function pullUp(arena: Arena, count: number): void {
  for (let i = 0; i < count; i++) freemsg(pullupmsg(makeChain(arena), PAYLOAD_BYTES)!)
}

/** Times `putq` and `getq` alone: the service procedure never runs, because the loop does not yield to the runtime. */
function queueAndTake(stream: Stream, mp: Mblk, count: number): void {
  const q = stream.bottom
  for (let i = 0; i < count; i++) {
    putq(q, mp)
    getq(q)
  }
}

function copyOperation(arena: Arena, bytes: number): TimedOperation {
  const run = (count: number): void => {
    const from = allocFilled(arena, bytes)
    const to = allocFilled(arena, bytes)
    const target = to.dblk.bytes
    for (let i = 0; i < count; i++) copyBytes(arena, 'stack', target, to.rptr, from.bytes, from.rptr, bytes)
    freemsg(from)
    freemsg(to)
  }
  return { name: `copy of ${bytes.toLocaleString('en')} bytes`, run }
}
