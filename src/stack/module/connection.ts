/// <reference types="node" preserve="true" />
/**
 * `putnext/connection`: a module for a byte stream, from two functions over buffers. It trades copies for ease.
 *
 * The write side queues no message, so the transport's flow control reaches the program, and a close loses nothing.
 * The read side converts one record at a time while there is room, so a peer cannot flood it with data that expands.
 */
import { StackError } from '../base/errors.ts'
import { PacketModuleOptions } from '../packet/options.ts'
import {
  canputnext,
  esballoc,
  flushAsAsked,
  freemsg,
  getq,
  isHighPriority,
  M_DATA,
  M_FLUSH,
  type Mblk,
  type ModuleInfo,
  makeError,
  messageBytes,
  messageFrom,
  putnext,
  putq,
  type Queue,
  readMessage,
} from '../streams/index.ts'
import { ORDREL_IND, ORDREL_REQ, primitiveOf } from '../transport/primitives.ts'

/** Most bytes of an incomplete record, in each direction. */
const RECORD_BYTES_MAX = 256 * 1024
const EMPTY: Buffer = Buffer.alloc(0)

/**
 * Converts the front of `bytes`. `isLast` is true if no more will follow.
 * @returns the number of bytes used; 0 to wait for more @throws StackError to reset the connection
 */
export type ByteConverter<S> = (
  bytes: Buffer,
  send: (bytes: Uint8Array) => void,
  state: S,
  isLast: boolean,
) => number

export interface ConnectionModuleDefinition<S> {
  readonly name: string
  /** @param former - after a reload, the state of the old version */
  open(options: PacketModuleOptions, former?: S): S
  readonly down?: ByteConverter<S>
  readonly up?: ByteConverter<S>
}

interface Instance<S> {
  readonly definition: ConnectionModuleDefinition<S>
  readonly state: S
  /** Unused bytes. A reloaded version shares this object with the old one. */
  readonly held: { up: Buffer; down: Buffer; hasFailed: boolean }
  readonly counters: Record<`${'up' | 'down'}-${'in' | 'out'}`, number>
}
type Side<S> = Queue<Instance<S>>

export function defineConnectionModule<S>(
  definition: ConnectionModuleDefinition<S>,
): ModuleInfo<Instance<S>> {
  return {
    name: definition.name,
    hiwat: 65_536,
    lowat: 16_384,
    packets: 'none',
    checkDriver(driver) {
      if (driver !== 'udp' && driver !== 'icmp') return
      const text = `${definition.name} is a connection module, and ${driver} has no byte stream`
      throw new StackError('ERR_BAD_CONFIG', text, {
        hint: 'for datagrams, push a packet module on the link, or a plain module here',
      })
    },
    open(_q, given, former?: Instance<S>) {
      const options = new PacketModuleOptions(definition.name, given)
      const state = definition.open(options, former?.state)
      options.refuseUnknown()
      const held = former?.held ?? { up: EMPTY, down: EMPTY, hasFailed: false }
      const counters = { 'down-in': 0, 'down-out': 0, 'up-in': 0, 'up-out': 0, ...former?.counters }
      return { definition, state, held, counters }
    },
    handOver: q => q.state,
    close,
    read: { put: readPut, service: readService },
    write: { put: writePut },
    counters: ({ counters }) => counters,
  }
}

const unchanged: ByteConverter<unknown> = (bytes, send) => {
  send(bytes)
  return bytes.length
}

const wayOf = <S>(q: Side<S>): 'up' | 'down' => (q.isRead ? 'up' : 'down')

function writePut<S>(q: Side<S>, mp: Mblk): void {
  accept(q, mp)
  convert(q, false)
}

function readPut<S>(q: Side<S>, mp: Mblk): void {
  if (mp.type === M_FLUSH) flushAsAsked(q, mp)
  if (isHighPriority(mp)) putnext(q, mp)
  else putq(q, mp)
}

function readService<S>(q: Side<S>): void {
  while (canputnext(q)) {
    if (convert(q, false)) continue
    const mp = getq(q)
    if (mp === null) return
    accept(q, mp)
  }
}

/** Adds data to the unused bytes, and passes other messages on. */
function accept<S>(q: Side<S>, mp: Mblk): void {
  const { held } = q.state
  const way = wayOf(q)
  if (mp.type !== M_DATA) {
    if (primitiveOf(mp) !== (q.isRead ? ORDREL_IND : ORDREL_REQ)) return putnext(q, mp)
    convert(q, true)
    // A stream that lost data must not end like a complete one.
    if (!held.hasFailed) return putnext(q, mp)
  } else if (!held.hasFailed) {
    const [before, size] = [held[way].length, messageBytes(mp)]
    held[way] = Buffer.concat([held[way]], before + size)
    readMessage(mp, 0, held[way], before, size, 'stack')
  }
  freemsg(mp)
}

/** Sends one message: of one received record, or of all written ones. @returns whether bytes were used */
function convert<S>(q: Side<S>, isLast: boolean): boolean {
  const { definition, state, held, counters } = q.state
  const way = wayOf(q)
  const output: Uint8Array[] = []
  let used = 0
  try {
    for (let bytes = held[way]; bytes.length > 0 && !held.hasFailed; bytes = held[way]) {
      used = (definition[way] ?? unchanged)(bytes, part => output.push(Buffer.from(part)), state, isLast)
      if (!Number.isInteger(used) || used < 0 || used > bytes.length)
        throw new RangeError(`${way} must return the number of bytes that it used, not ${used}`)
      if (used === 0 && isLast)
        throw new StackError('ERR_PROTOCOL', `${q.info.name}: the data ends within a record`)
      if (used === 0 && bytes.length > RECORD_BYTES_MAX)
        throw new StackError('ERR_MSG_TOO_LONG', `${q.info.name}: a record exceeds ${RECORD_BYTES_MAX} bytes`)
      held[way] = used === bytes.length ? EMPTY : bytes.subarray(used)
      counters[`${way}-in`] += used
      if (used === 0 || (q.isRead && !isLast)) break
    }
    send(q, output.length === 1 ? output[0]! : Buffer.concat(output))
    return used > 0
  } catch (error) {
    held.hasFailed = true
    const mp =
      error instanceof StackError ? makeError(q.stream.runtime.arena, error.code, error.message) : null
    if (mp === null) throw error
    putnext(q.isRead ? q : q.other, mp)
    return false
  }
}

function send<S>(q: Side<S>, bytes: Uint8Array): void {
  if (bytes.length === 0) return
  const { arena } = q.stream.runtime
  const mp = messageFrom(arena, bytes, 0, bytes.length, 'stack') ?? esballoc(arena, bytes, () => {})
  if (mp === null) throw new StackError('ERR_NO_BUFFERS', `${q.info.name}: no block is left`)
  q.state.counters[`${wayOf(q)}-out`] += bytes.length
  putnext(q, mp)
}

/** Leaves no hole in the stream: written bytes are converted, and received ones go up as they are. */
function close<S>(q: Side<S>): void {
  const { held } = q.state
  const isReloaded = q.next?.state?.held === held
  if (isReloaded || held.hasFailed) return
  convert(q.other, true)
  send(q, held.up)
  for (let mp = getq(q); mp !== null; mp = getq(q)) putnext(q, mp)
}
