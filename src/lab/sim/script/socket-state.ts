/**
 * A script's read-only view of a connection: the events of poll(2), and its queue sizes as the ioctls of tcp(7) report
 * them.
 */
import type { Listening } from '../../../stack/inet/tcp/stream/listening.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import type { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'

export const POLL_EVENTS = ['POLLIN', 'POLLOUT', 'POLLRDHUP', 'POLLERR', 'POLLHUP', 'POLLPRI'] as const
export type PollEvent = (typeof POLL_EVENTS)[number]
export type QueueRequest = 'SIOCINQ' | 'SIOCOUTQ' | 'SIOCOUTQNSD' | 'SIOCATMARK'

/** As on Linux, a socket that was never connected, or is closed both ways, reports POLLHUP. */
export const NEVER_CONNECTED: PollEvent[] = ['POLLOUT', 'POLLHUP']

export function listenerEvents({ stream }: TcpListener): PollEvent[] {
  return (stream.bottom.state as Listening).hasNext ? ['POLLIN'] : []
}

/**
 * @param state - `connected`: the connection was established; `ended`: no more data will arrive; `failed`: the
 * connection ended with an error not yet reported to the program
 */
export function connectionEvents(
  { closeReason, stream, urgentAhead }: TcpConnection,
  { connected, ended, failed }: { connected: boolean; ended: boolean; failed: boolean },
): PollEvent[] {
  const isClosed = closeReason !== null
  const events: PollEvent[] = []
  if (ended || stream.top.first?.type === M_DATA) events.push('POLLIN')
  if (isClosed || (connected && stream.poll().writable)) events.push('POLLOUT')
  if (ended) events.push('POLLRDHUP')
  if (failed) events.push('POLLERR')
  if (isClosed) events.push('POLLHUP')
  if (urgentAhead > 0) events.push('POLLPRI')
  return events
}

export function queueBytes(connection: TcpConnection, request: QueueRequest): number {
  const info = connection.info()
  if (info === null) return 0
  if (request === 'SIOCATMARK') return Number(connection.urgentAhead === 1)
  if (request === 'SIOCINQ') return dataBytes(connection.stream.top.first)
  // Data still queued on the stream, which TCP has not taken yet, also counts as not sent.
  const notSent = info.notSentBytes + connection.stream.bottom.other.count
  return request === 'SIOCOUTQ' ? info.unackedBytes + notSent : notSent
}

/** Bytes of data in the messages of a queue. */
function dataBytes(first: Mblk | null): number {
  let size = 0
  for (let mp = first; mp !== null; mp = mp.next) if (mp.type === M_DATA) size += messageBytes(mp)
  return size
}
