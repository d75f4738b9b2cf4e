/** Lets a relay read only as much as the peer takes, so that connections without a reader hold almost no memory. */
import { canputnext } from '../../../streams/queue.ts'
import type { Stream } from '../../../streams/stream.ts'
import { sendRoom } from '../send/send.ts'
import { F_WINDOW_BOUND } from '../tcb.ts'
import type { ConnectionStream } from './connection.ts'

/** Smallest room that is reported, in bytes. It fits a block of 2 KiB. */
const ROOM_MIN = 1_024

/**
 * Bytes that the peer's window and the send buffer take now. After a result of 0, `onWritable` reports new room. From
 * the first call on, the connection's flow control follows the window.
 */
export function windowRoom(stream: Stream): number {
  const { tcb, transport } = stream.driverState as ConnectionStream
  tcb!.flags |= F_WINDOW_BOUND
  return canputnext(stream.topNow.other) ? Math.max(sendRoom(transport.tcp, tcb!), ROOM_MIN) : 0
}
