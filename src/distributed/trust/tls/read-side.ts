/** The read side of the module `tls`: records from TCP become plain text, and the connection's events keep their order. */
import { carryError } from '../../../stack/streams/condition.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { dropEmptyHead } from '../../../stack/streams/mblk/message.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import type { AnyQueue } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { canputnext, getq, putbq, type Queue } from '../../../stack/streams/queue.ts'
import {
  CONN_CON,
  DISCON_IND,
  makePrimitive,
  ORDREL_IND,
  primitiveOf,
} from '../../../stack/transport/primitives.ts'
import { blockFor } from './blocks.ts'
import { handshakeCutOff, plainTextError, truncated } from './errors.ts'
import type { TlsSession } from './session.ts'

/** Most messages passed up before the program reads. Each may pin a large block. */
const UNREAD_MESSAGES = 32
/** The content types with which a connection can begin (RFC 8446 §5.1). */
const ALERT = 21
const HANDSHAKE = 22
const NO_INPUT = new Uint8Array(0)

export function readService(q: Queue<TlsSession>): void {
  const session = q.state
  const { engine } = session
  if (!session.isServer && !session.hasInput && session.failure === null) session.handshake(NO_INPUT, 0, 0)
  // The program's `onSealed` may close the stream, which removes this queue.
  while (!q.removed && session.failure === null) {
    if (engine.state === 'ended' && !session.isReadEnded && !reportEnd(q)) return
    if (engine.state === 'open' && (engine.hasMore || q.first?.type === M_DATA)) {
      if (!hasRoom(q) || !decrypt(q)) return
      continue
    }
    if (engine.state === 'handshake' && q.first?.type === M_DATA && !session.mayHandshake()) return
    const mp = getq(q)
    if (mp === null) return
    if (mp.type !== M_DATA) handleEvent(q, mp)
    else if (engine.state === 'handshake') continueHandshake(q, mp)
    // RFC 8446 §6.1: data after close_notify is ignored.
    else freemsg(mp)
  }
  if (!q.removed) reportFailure(q)
}

function hasRoom(q: AnyQueue): boolean {
  const above = q.next!.forward
  if (above.messages < UNREAD_MESSAGES) return canputnext(q)
  above.wantsWriter = true
  return false
}

/** Puts the unread part of a message back. @param mp - consumed */
function putBackRest(q: AnyQueue, mp: Mblk): void {
  const rest = dropEmptyHead(mp)
  if (rest.rptr === rest.wptr || q.removed) freemsg(rest)
  else putbq(q, rest)
}

/** @param mp - consumed */
function continueHandshake(q: Queue<TlsSession>, mp: Mblk): void {
  const session = q.state
  if (mp.rptr < mp.wptr) {
    const first = mp.bytes[mp.rptr]
    const isPlain = !session.hasInput && first !== HANDSHAKE && first !== ALERT
    session.hasInput = true
    if (isPlain) session.fail('plain-text', plainTextError(session.isServer))
    else {
      session.handshake(mp.dblk.bytes, mp.rptr, mp.wptr)
      mp.rptr += session.engine.consumed
    }
  }
  putBackRest(q, mp)
}

/** Fills one block with plain text, and passes it up. @returns false if no block is left */
function decrypt(q: Queue<TlsSession>): boolean {
  const session = q.state
  const { engine } = session
  const plain = blockFor(session.runtime.arena, q.count + session.partialBytes)
  if (plain === null) return retry(q)
  const { bytes, lim } = plain.dblk
  let mp: Mblk | null = null
  while (plain.wptr < lim && engine.state === 'open') {
    if (mp === null && q.first?.type === M_DATA) mp = getq(q)
    if (mp === null && !engine.hasMore) break
    const done =
      mp === null
        ? engine.decrypt(NO_INPUT, 0, 0, bytes, plain.wptr, lim)
        : engine.decrypt(mp.dblk.bytes, mp.rptr, mp.wptr, bytes, plain.wptr, lim)
    plain.wptr += done
    session.partialBytes = Math.max(0, session.partialBytes + engine.consumed - done)
    if (done > 0 && !engine.hasMore) session.partialBytes = 0
    if (mp === null) continue
    mp.rptr += engine.consumed
    if (mp.rptr < mp.wptr) continue
    if (mp.cont !== null) mp = dropEmptyHead(mp)
    else {
      freemsg(mp)
      mp = null
    }
  }
  if (mp !== null) putBackRest(q, mp)
  session.counters['in-bytes'] += plain.wptr - plain.rptr
  if (plain.wptr === plain.rptr) freemsg(plain)
  else putnext(q, plain)
  if (engine.state === 'failed') session.engineFailed()
  else session.sendResponses()
  return true
}

function retry(q: Queue<TlsSession>): false {
  q.state.counters['no-buffers']++
  q.state.connection.retryLater(q)
  return false
}

/** Passes close_notify up as the end of the data. @returns false if no block is left */
function reportEnd(q: Queue<TlsSession>): boolean {
  const mp = makePrimitive(q.state.runtime.arena, ORDREL_IND)
  if (mp === null) return retry(q)
  q.state.isReadEnded = true
  putnext(q, mp)
  return true
}

/** @param mp - consumed */
function handleEvent(q: Queue<TlsSession>, mp: Mblk): void {
  const session = q.state
  const primitive = primitiveOf(mp)
  if (primitive === ORDREL_IND) {
    freemsg(mp)
    if (!session.isSealed) session.fail('handshakes-cut-off', handshakeCutOff())
    else if (!session.isReadEnded) session.fail('truncated', truncated())
    return
  }
  if (primitive === CONN_CON) session.connected()
  if (primitive === DISCON_IND) session.end()
  putnext(q, mp)
  if (primitive === DISCON_IND && !session.isSealed)
    session.notify(session.connection.error ?? handshakeCutOff())
}

/** Discards input, and takes the stream down once the peer and the program have had their last bytes. */
function reportFailure(q: Queue<TlsSession>): void {
  const session = q.state
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    const primitive = primitiveOf(mp)
    if (primitive === ORDREL_IND || primitive === DISCON_IND) session.isLingering = false
    freemsg(mp)
  }
  if (session.isEndReported) return
  // An M_ERROR flushes the head. The next queue wakes this one when it is read; for those beyond it, the timer does.
  const above = q.next!.forward
  if (above.first !== null) {
    above.wantsWriter = true
    return
  }
  if (!session.hasLingered && (session.isLingering || q.stream.top.first !== null)) return
  const mp = carryError(session.runtime.arena, session.failure!)
  if (mp === null) return void retry(q)
  session.end()
  putnext(q, mp)
}
