/**
 * The transport of RPC messages: a connection with `rpcmod` pushed on it, or a UDP endpoint, of any stack. Clients and
 * servers use only this interface; they do the retrying, matching and caching themselves.
 */
import type { StackError } from '../base/errors.ts'
import type { BorrowedMblk, Mblk } from '../streams/mblk/mblk.ts'
import type { Runtime } from '../streams/runtime.ts'

/**
 * All callbacks are called by the run queue of {@link runtime}, never from within a call. Messages that are not
 * received stay queued, and close the peer's window if it has one.
 */
export interface RpcChannel {
  readonly runtime: Runtime
  /**
   * If true, messages arrive once and in order, or the channel ends. Otherwise they may be lost, duplicated and
   * reordered.
   */
  readonly isStream: boolean
  /** Display name: the peer's address and port if there is one peer, else the listening address. */
  readonly name: string
  /** The longest message that may be sent. */
  readonly maxMessageBytes: number
  /**
   * Whether there is a peer: true from the start, except while a connection is being made. Messages sent earlier are
   * queued.
   */
  readonly isOpen: boolean
  /** Called once when a connection that is being made {@link isOpen}. */
  onOpen: (() => void) | null
  /** Called when messages wait and none did when it was last called, and when it is set: receive until null, or pause. */
  onReadable: (() => void) | null
  /** Called when a message that was refused may be sent again. */
  onWritable: (() => void) | null
  /** Called once if it can be used no more; not after {@link close}. Null: the peer ended in order. */
  onClosed: ((error: StackError | null) => void) | null
  /**
   * Called with errors that do not end the channel, such as an undelivered datagram (`ERR_CONN_REFUSED`: no listener at
   * that port).
   */
  onTrouble: ((error: StackError) => void) | null
  /**
   * Takes the next message.
   * @returns an owned chain of M_DATA, on a datagram channel behind its envelope (see {@link takeEnvelope}); null if none waits
   */
  receive(): Mblk | null
  /**
   * Sends a message to the peer of a channel that has one.
   * @param mp - M_DATA, consumed if the answer is true; the caller's if it is false: wait for {@link onWritable}
   * @throws StackError if the channel is down; `mp` is freed then
   */
  send(mp: Mblk): boolean
  /**
   * Answers a message.
   * @param envelope - of the message that is answered; null on a stream. Consumed, and `mp`, if the answer is true
   * @throws StackError as {@link send}; both are freed then
   */
  reply(envelope: Mblk | null, mp: Mblk): boolean
  /** Address and port of a message's sender, for display. @param envelope - borrowed; null on a stream */
  peerOf(envelope: BorrowedMblk | null): string
  /** Sends what was taken, then ends. Twice is harmless. */
  close(): void
  /** Ends at once. */
  abort(): void
}

/** Takes the envelope, which says where a datagram came from, off a message. @returns the rest, owned; null if there is none */
export function takeEnvelope(envelope: Mblk): Mblk | null {
  const body = envelope.cont
  envelope.cont = null
  return body
}
