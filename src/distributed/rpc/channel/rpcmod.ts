/**
 * `rpcmod`: record marking (RFC 5531 §11) as a module on a byte stream. Above it, each M_DATA message is one record;
 * below it is TCP's byte stream. Records that are ready together are sent together. Small ones are then copied into one
 * block (counted under `stack`), which costs less than a block each; others are marked in place.
 */

import {
  type Counters,
  classifyAll,
  declareCounters,
  limit,
  NO_MEMORY,
  PROTOCOL,
  TALLY,
} from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { checkKnownKeys } from '../../../stack/base/text/did-you-mean.ts'
import { makeError } from '../../../stack/streams/condition.ts'
import { flushAsAsked } from '../../../stack/streams/flush.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk, UniqueMblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import { FLUSHR, FLUSHW, isHighPriority, M_DATA, M_FLUSH } from '../../../stack/streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { canputnext, getq, putbq, putq, type Queue } from '../../../stack/streams/queue.ts'
import {
  LOOSE_BYTES,
  LOOSE_BYTES_AMPLE,
  MARK_BYTES,
  markFragments,
  markRecord,
  putRecordMark,
  RECORD_FAULTS,
  type RecordFault,
  type RecordLimits,
  RecordSplitter,
  recordFaultText,
} from './record-mark.ts'

const COUNTERS = declareCounters({
  'in-records': TALLY,
  'in-fragments': TALLY,
  'out-records': TALLY,
  'out-gathered': TALLY,
  'out-empty': TALLY,
  'out-no-buffers': NO_MEMORY,
  'record-cut-off': PROTOCOL,
  ...classifyAll(RECORD_FAULTS, PROTOCOL),
  'record-no-buffers': NO_MEMORY,
  'record-memory': limit(
    'memory',
    'closed, because unfinished records held all the memory that they may',
    'send fewer large calls at once; in a node file, raise "arena: {size}"',
    'connection',
  ),
})

/** Records up to this size, in bytes, are copied into a shared block. */
const GATHER_BYTES = 512
/** Minimum number of records worth copying into one block. Fewer keep their own blocks, and TCP coalesces them. */
const GATHER_RECORDS = 8
/**
 * Size of a block that records are gathered in, in bytes: about one Ethernet frame, so that output is not delayed by
 * later records.
 */
const BATCH_BYTES = 1_920
/**
 * Share of the arena that the unfinished records of all connections may hold: the rest is for complete records and all
 * other users.
 */
const UNFINISHED_SHARE = 1 / 4
/**
 * A connection with at most this many unfinished bytes is not closed for its memory use, as long as memory is
 * available.
 */
const UNFINISHED_EXEMPT_BYTES = 64 * 1024
const HIWAT = 256 * 1024
const LOWAT = 64 * 1024

/** The error code of a stream whose bytes are not valid records; its counters show which fault it was. */
export const RECORD_FAULT_CODE = 'ERR_PROTOCOL'

export interface RpcmodOptions extends RecordLimits {
  /** Maximum fragment size in bytes; larger records are split. Default: 2^31-1, so every record is one fragment. */
  readonly fragmentBytes?: number
}

export type RpcmodCounters = Counters<
  | RecordFault
  | 'in-records'
  | 'in-fragments'
  | 'out-records'
  | 'out-gathered'
  | 'out-empty'
  | 'out-no-buffers'
  | 'record-cut-off'
>

/** Accounting of unfinished records, shared by the instances of one stack. */
interface ReassemblyBudget {
  readonly arena: Arena
  bytes: number
  readonly limit: number
}

const reassemblyBudgets = new WeakMap<Arena, ReassemblyBudget>()

/** State of one instance. */
interface Rpcmod {
  readonly splitter: RecordSplitter
  readonly fragmentBytes: number
  readonly counters: RpcmodCounters
  readonly shared: ReassemblyBudget
  /** Bytes of {@link shared} that this instance holds. */
  held: number
  /** Whether the stream can no longer be parsed. Further input is freed. */
  broken: boolean
}

export const rpcmod: ModuleInfo<Rpcmod> = builtIn({
  name: 'rpcmod',
  hiwat: HIWAT,
  lowat: LOWAT,
  open(q, options) {
    const { fragmentBytes = 0x7fff_ffff, ...limits } = checkOptions(options)
    const counters: RpcmodCounters = q.stream.runtime.drops.counters(COUNTERS, 'rpc', q)
    const shared = budgetFor(q.stream.runtime.arena)
    return { splitter: new RecordSplitter(limits), fragmentBytes, counters, shared, held: 0, broken: false }
  },
  close(q) {
    q.state.splitter.close()
    account(q.state)
  },
  read: { put: readPut, service: readService },
  write: { put: writePut, service: writeService },
  counters: state => state.counters,
  describe: ({ splitter, fragmentBytes }) => ({ ...splitter.limits, fragmentBytes }),
})

function budgetFor(arena: Arena): ReassemblyBudget {
  const limit = Math.floor(arena.bytes.length * UNFINISHED_SHARE)
  return reassemblyBudgets.getOrInsert(arena, { arena, bytes: 0, limit })
}

/** @throws StackError `ERR_BAD_CONFIG` */
function checkOptions(options: unknown): RpcmodOptions {
  const given = options ?? {}
  const badConfig = (text: string) => new StackError('ERR_BAD_CONFIG', `rpcmod: ${text}`)
  if (typeof given !== 'object') throw badConfig('options are an object')
  checkKnownKeys('rpcmod', given, Object.keys(MINIMUMS))
  for (const [name, value] of Object.entries(given)) {
    const min = MINIMUMS[name as keyof RpcmodOptions]
    const fits = Number.isInteger(value) && value >= min && value <= 0x7fff_ffff
    if (!fits)
      throw badConfig(`${name}: ${JSON.stringify(value)} is not a whole number from ${min} to 2^31-1`)
  }
  return given
}

const MINIMUMS: Readonly<Record<keyof RpcmodOptions, number>> = {
  maxRecordBytes: 4,
  maxFragments: 1,
  fragmentBytes: 4,
}

// ---- up: bytes into records

function readPut(q: Queue<Rpcmod>, mp: Mblk): void {
  if (mp.type === M_FLUSH) return flush(q, mp, FLUSHR)
  if (isHighPriority(mp)) return putnext(q, mp)
  if (q.first !== null || !canputnext(q)) putq(q, mp)
  else processInput(q, mp)
}

function readService(q: Queue<Rpcmod>): void {
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    if (!canputnext(q)) return putbq(q, mp)
    processInput(q, mp)
  }
}

/** @param mp - consumed; messages must be passed in order */
function processInput(q: Queue<Rpcmod>, mp: Mblk): void {
  const { splitter, counters, broken } = q.state
  if (mp.type !== M_DATA) {
    // A non-data message here ends the data, so count an unfinished record as cut off.
    if (!splitter.isAtBoundary) counters['record-cut-off']++
    return putnext(q, mp)
  }
  if (broken) return freemsg(mp)
  const before = splitter.fragments
  const { bytes, limit } = q.state.shared
  splitter.looseMax = bytes < limit / 2 ? LOOSE_BYTES_AMPLE : LOOSE_BYTES
  splitter.push(mp)
  for (let record = splitter.next(); record !== null; record = splitter.next()) {
    counters['in-records']++
    putnext(q, record)
  }
  counters['in-fragments'] += splitter.fragments - before
  if (splitter.heldBytes !== q.state.held && !account(q.state)) splitter.stop('record-memory')
  if (splitter.fault !== null) fail(q, splitter.fault)
}

/** Updates the total memory held by unfinished records. @returns false if this connection's record holds too much */
function account(state: Rpcmod): boolean {
  const { shared, splitter } = state
  const grown = splitter.heldBytes - state.held
  shared.bytes += grown
  state.held += grown
  if (grown <= 0 || shared.bytes <= shared.limit) return true
  return state.held <= UNFINISHED_EXEMPT_BYTES && !shared.arena.isLow
}

function fail(q: Queue<Rpcmod>, fault: RecordFault): void {
  const { state, stream } = q
  state.broken = true
  account(state)
  state.counters[fault]++
  const error = makeError(stream.runtime.arena, RECORD_FAULT_CODE, recordFaultText(fault))
  if (error !== null) putnext(q, error)
}

// ---- down: records into bytes

function writePut(q: Queue<Rpcmod>, mp: Mblk): void {
  if (mp.type === M_FLUSH) flush(q, mp, FLUSHW)
  else if (isHighPriority(mp)) putnext(q, mp)
  else putq(q, mp)
}

function writeService(q: Queue<Rpcmod>): void {
  let batch: UniqueMblk | null = null
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    if (!canputnext(q)) {
      putbq(q, mp)
      break
    }
    const size = messageBytes(mp)
    const isBelowBatchMin = batch === null && q.messages + 1 < GATHER_RECORDS
    if (mp.type !== M_DATA || size === 0 || size > GATHER_BYTES || isBelowBatchMin) {
      if (batch !== null) putnext(q, batch)
      batch = null
      passDown(q, mp, size)
      continue
    }
    if (batch !== null && batch.dblk.lim - batch.wptr < MARK_BYTES + size) {
      putnext(q, batch)
      batch = null
    }
    batch ??= allocb(mp.dblk.arena, BATCH_BYTES)
    if (batch === null) passDown(q, mp, size)
    else gather(q, batch, mp, size)
  }
  if (batch !== null) putnext(q, batch)
}

/** @param mp - consumed */
function gather(q: Queue<Rpcmod>, batch: UniqueMblk, mp: Mblk, size: number): void {
  const { wptr } = batch
  putRecordMark(batch, wptr, size)
  readMessage(mp, 0, batch.dblk.bytes, wptr + MARK_BYTES, size, 'stack')
  batch.wptr = wptr + MARK_BYTES + size
  freemsg(mp)
  q.state.counters['out-records']++
  q.state.counters['out-gathered']++
}

/** @param mp - consumed */
function passDown(q: Queue<Rpcmod>, mp: Mblk, size: number): void {
  const { counters, fragmentBytes } = q.state
  if (mp.type !== M_DATA) return putnext(q, mp)
  if (size === 0) {
    // No peer accepts an empty record.
    counters['out-empty']++
    return freemsg(mp)
  }
  const marked = size > fragmentBytes ? markFragments(mp, fragmentBytes) : markRecord(mp)
  if (marked === null) return abortStream(q)
  counters['out-records']++
  putnext(q, marked)
}

/** Ends the stream when a record cannot be sent. Otherwise the peer would not notice the missing record. */
function abortStream(q: Queue<Rpcmod>): void {
  q.state.counters['out-no-buffers']++
  q.state.broken = true
  const error = makeError(q.stream.runtime.arena, 'ERR_NO_BUFFERS', 'rpcmod: no block left for a record mark')
  if (error !== null) putnext(q.other, error)
}

/** @param mp - consumed */
function flush(q: Queue<Rpcmod>, mp: Mblk, side: number): void {
  flushAsAsked(q, mp)
  // Once part of a record is flushed, its end can no longer be found.
  if (side === FLUSHR && !q.state.splitter.isAtBoundary) q.state.broken = true
  putnext(q, mp)
}
