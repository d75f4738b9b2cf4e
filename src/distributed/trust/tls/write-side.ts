/** The write side of the module `tls`: plain text becomes records. Small messages that wait together share a record. */
import { esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { copyBytes } from '../../../stack/streams/mblk/copy.ts'
import type { Mblk, UniqueMblk } from '../../../stack/streams/mblk/mblk.ts'
import { dropEmptyHead, messageBytes } from '../../../stack/streams/mblk/message.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { canputnext, getq, putbq, type Queue } from '../../../stack/streams/queue.ts'
import { ORDREL_REQ, primitiveOf } from '../../../stack/transport/primitives.ts'
import { blockFor } from './blocks.ts'
import { RECORD_BYTES, RECORD_OVERHEAD_BYTES } from './engine.ts'
import type { TlsSession } from './session.ts'

/** Smallest block that is encrypted where it lies, in bytes. Copying a smaller one costs less than a record of its own. */
const DIRECT_BYTES = 4_096
/** The plain text of the record that is being put together. Never in use across a `putnext`, so all streams share it. */
const gathered = new Uint8Array(RECORD_BYTES)
const noRelease = (): void => {}

export function writeService(q: Queue<TlsSession>): void {
  if (!q.state.isAuthorizing) sendQueued(q, false)
}

/** @param isClosing - send everything now, because the queue is about to be freed */
export function sendQueued(q: Queue<TlsSession>, isClosing: boolean): void {
  const session = q.state
  while (q.first !== null) {
    if (session.failure !== null || session.isEndReported || session.isWriteEnded) freemsg(getq(q)!)
    else if (!session.isSealed) return
    else if (q.first.type !== M_DATA) sendEvent(q, getq(q)!)
    else if (!(isClosing || canputnext(q)) || !sendBlock(q, isClosing)) return
  }
  q.wantsReader = true
}

/** Sends close_notify, and ends TCP's sending side. */
export function sendEnd(session: TlsSession): void {
  session.engine.shutdown()
  session.sendOutput()
  session.endWriting()
}

/** @param mp - consumed */
function sendEvent(q: Queue<TlsSession>, mp: Mblk): void {
  if (primitiveOf(mp) !== ORDREL_REQ) return putnext(q, mp)
  freemsg(mp)
  sendEnd(q.state)
}

/** Fills one block with records, and passes it down. @returns false if no block is left */
function sendBlock(q: Queue<TlsSession>, isClosing: boolean): boolean {
  const session = q.state
  const { arena } = session.runtime
  const out =
    blockFor(arena, q.count + RECORD_OVERHEAD_BYTES) ??
    (isClosing ? esballoc(arena, new Uint8Array(RECORD_BYTES), noRelease) : null)
  if (out === null) {
    session.counters['no-buffers']++
    if (!isClosing) session.connection.retryLater(q)
    return false
  }
  out.wptr = out.rptr
  // Another record is added only if it can be full, or can hold all that is left.
  do addRecords(q, out)
  while (
    q.first?.type === M_DATA &&
    session.engine.state !== 'failed' &&
    plainCapacity(out) >= Math.min(q.count, RECORD_BYTES)
  )
  if (out.wptr === out.rptr) freemsg(out)
  else putnext(q, out)
  if (session.engine.state === 'failed') session.engineFailed()
  else session.sendOutput()
  return true
}

/** Bytes of plain text that fit into a block as one more record. */
const plainCapacity = (out: UniqueMblk): number => out.dblk.lim - out.wptr - RECORD_OVERHEAD_BYTES

/** Encrypts from the front of the queue: whole records of a large block, or one record gathered from small ones. */
function addRecords(q: Queue<TlsSession>, out: UniqueMblk): void {
  const session = q.state
  const capacity = Math.min(plainCapacity(out), RECORD_BYTES)
  let mp: Mblk | null = dropEmptyHead(getq(q)!)
  const size = mp.wptr - mp.rptr
  if (size >= Math.min(capacity, DIRECT_BYTES) || (mp.cont === null && q.first?.type !== M_DATA)) {
    const records = Math.floor((out.dblk.lim - out.wptr) / (RECORD_BYTES + RECORD_OVERHEAD_BYTES))
    const part = Math.min(size, Math.max(capacity, records * RECORD_BYTES))
    encrypt(session, mp.dblk.bytes, mp.rptr, mp.rptr + part, out)
    mp.rptr += part
  } else {
    let length = 0
    while (mp !== null && length < capacity) {
      const part = Math.min(mp.wptr - mp.rptr, capacity - length)
      copyBytes(session.runtime.arena, 'stack', gathered, length, mp.bytes, mp.rptr, part)
      length += part
      mp.rptr += part
      if (mp.rptr < mp.wptr) break
      if (mp.cont !== null) mp = dropEmptyHead(mp)
      else {
        freemsg(mp)
        mp = q.first?.type === M_DATA ? getq(q) : null
      }
    }
    encrypt(session, gathered, 0, length, out)
  }
  if (mp === null) return
  if (messageBytes(mp) === 0) freemsg(mp)
  else putbq(q, mp)
}

function encrypt(session: TlsSession, plain: Uint8Array, start: number, end: number, out: UniqueMblk): void {
  if (end === start) return
  session.counters['out-bytes'] += end - start
  out.wptr += session.engine.encrypt(plain, start, end, out.dblk.bytes, out.wptr, out.dblk.lim)
}
