/** Sessions as one server hands them to the next, so that retransmitted calls still run at most once. */
import { allocb } from '../../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'

/** A call that its client may send again. */
export interface SavedCall {
  readonly xid: number
  readonly checksum: number
  /** False: the call did not run, and its client got a refusal. */
  readonly ran: boolean
  /** The reply to resend; null if there is none. */
  readonly reply: Uint8Array | null
}

/** @sealed */
export interface SavedSession {
  /** The client's request for this session: the body of its AUTH_SYS. */
  readonly request: Uint8Array
  /** The session's handle: the body of the AUTH_SHORT in its calls. */
  readonly handle: Uint8Array
  /** The oldest call that the client waits for; null if it has not called yet. */
  readonly oldest: number | null
  readonly calls: readonly SavedCall[]
}

/** @param reply - borrowed */
export function savedReply(reply: BorrowedMblk): Uint8Array {
  const bytes = new Uint8Array(messageBytes(reply))
  readMessage(reply, 0, bytes, 0, bytes.length, 'edge')
  return bytes
}

/** @returns an owned message; null if out of memory */
export function restoredReply(arena: Arena, bytes: Uint8Array): Mblk | null {
  const mp = allocb(arena, bytes.length)
  if (mp === null) return null
  mp.dblk.bytes.set(bytes, mp.wptr)
  mp.wptr += bytes.length
  return mp
}
