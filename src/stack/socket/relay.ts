/** Joins two connections: data, half-close, reset and back pressure pass in both directions, without added delay. */
import type { Duplex } from 'node:stream'
import { resetSocket } from '../base/reset-socket.ts'
import { argumentTypeError, coded } from './coded-error.ts'
import { onOrderlyEnd, watchHalfClosed } from './missed-reset.ts'
import type { Socket } from './net/socket.ts'
import { passMessages, sharesMessages, stopMessages } from './relay-messages.ts'

interface RelayedStream extends Duplex {
  readonly connecting?: boolean
  setNoDelay?(noDelay: boolean): unknown
}

const relayed = new WeakSet<Duplex>()

/**
 * Joins two connections, as a proxy does. Data, backpressure, half-close and resets pass in both directions. Between
 * two sockets of one node, the data is not copied, unless one of them has a `data` listener. Other streams are piped.
 *
 * The relay takes over both streams, and handles their errors. They may still be connecting, or have buffered data.
 *
 * - Buffered data goes first, including data that you put back with `unshift`. `readable` listeners are removed.
 * - The end of one direction leaves the other open. If you await anything before this call, give the socket
 *   `allowHalfOpen` and an `error` listener yourself.
 * - If one stream fails, the other is reset, after the data that its windows allow.
 * - The relay turns Nagle's algorithm off, and has no idle timeout. To drop a silent peer, call `setKeepAlive`.
 * @returns a Promise that resolves when both are closed, and never rejects; a stream's `errored` says why it failed
 * @throws TypeError `ERR_INVALID_ARG_TYPE` unless the arguments are two different Duplex streams;
 * `ERR_INVALID_ARG_VALUE` if one has an encoding, or is already in a relay
 */
export function relay(one: Duplex, other: Duplex): Promise<void> {
  if (!isDuplex(one)) throw argumentTypeError('one', 'a socket or another Duplex stream', one)
  if (!isDuplex(other) || other === one)
    throw argumentTypeError('other', 'a second socket or Duplex stream', other)
  checkUsable('one', one)
  checkUsable('other', other)
  relayed.add(one).add(other)
  const isZeroCopy = sharesMessages(one, other)
  const closed = Promise.all([forward(one, other), forward(other, one)])
  if (isZeroCopy) passMessages(one as Socket, other as Socket)
  else for (const stream of [one, other]) stopMessages(stream)
  return closed.then(() => {})
}

const isDuplex = (stream: Partial<Duplex> | null | undefined): boolean =>
  typeof stream?.read === 'function' && typeof stream.write === 'function'

function checkUsable(name: string, stream: Duplex): void {
  const refuse = (reason: string): never => {
    throw coded(TypeError, 'ERR_INVALID_ARG_VALUE', `The argument '${name}' ${reason}`)
  }
  if (relayed.has(stream)) refuse('is already in a relay. One call carries both directions')
  if (stream.readableEncoding)
    refuse('has an encoding, which would change its bytes. Do not call setEncoding')
}

async function forward(from: RelayedStream, to: RelayedStream): Promise<void> {
  // A listener that is left from a handshake would keep the stream from flowing.
  if (from.listenerCount('readable') > 0) from.removeAllListeners('readable')
  from.allowHalfOpen = true
  // The sender has already decided whether small writes wait.
  from.setNoDelay?.(true)
  from.on('error', () => passReset(from, to)).pipe(to, { end: false })
  onOrderlyEnd(from, () => {
    to.end()
    watchHalfClosed(from)
  })
  if (!from.destroyed) await new Promise(resolve => from.once('close', resolve))
  if (from.errored !== null || !from.readableEnded) passReset(from, to)
  // As close(2): the peer still gets all data, and a reset only if it sends more.
  else if (!to.readableEnded) to.end(() => to.destroy())
}

/** Resets `to` behind the data that `from` has received. As on a direct connection, the windows limit what arrives. */
function passReset(from: RelayedStream, to: RelayedStream): void {
  if (to.connecting && to.writableLength > 0) return void to.once('connect', () => passReset(from, to))
  from.unpipe(to)
  if (to.writable && from.readableLength > 0) to.write(from.read(from.readableLength))
  resetSocket(to, from.errored ?? undefined)
}
