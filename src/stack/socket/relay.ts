/** Joins two connections: data, half-close, reset and back pressure pass in both directions, without added delay. */
import type { Duplex } from 'node:stream'
import { resetSocket } from '../base/reset-socket.ts'
import { onOrderlyEnd, watchHalfClosed } from './missed-reset.ts'

interface RelayedStream extends Duplex {
  readonly connecting?: boolean
  setNoDelay?(noDelay: boolean): unknown
}

/** Takes over both streams, which may still be connecting. Resolves when both are closed, and never rejects. */
export async function relay(one: RelayedStream, other: RelayedStream): Promise<void> {
  await Promise.all([carry(one, other), carry(other, one)])
}

async function carry(from: RelayedStream, to: RelayedStream): Promise<void> {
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
