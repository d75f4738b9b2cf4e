/** Joins two connections: data, half-close, reset and back pressure pass in both directions, without added delay. */
import { readSync } from 'node:fs'
import type { Duplex } from 'node:stream'
import { resetSocket } from '../base/reset-socket.ts'

interface RelayedStream extends Duplex {
  setNoDelay?(noDelay: boolean): unknown
}

/** Takes over both streams, which may still be connecting. Resolves when both are closed, and never rejects. */
export async function relay(one: RelayedStream, other: RelayedStream): Promise<void> {
  await Promise.all([carry(one, other), carry(other, one)])
}

async function carry(from: RelayedStream, to: RelayedStream): Promise<void> {
  const ended = (): void => {
    const error = missedReset(from)
    if (error === null) to.end()
    else from.destroy(error)
  }
  from.allowHalfOpen = true
  // The sender has already decided whether small writes wait.
  from.setNoDelay?.(true)
  from.on('error', error => resetSocket(to, error)).pipe(to, { end: false })
  if (from.readableEnded) ended()
  else from.once('end', ended)
  if (!from.destroyed) await new Promise(resolve => from.once('close', resolve))
  if (from.errored !== null || !from.readableEnded) resetSocket(to, from.errored ?? undefined)
  // As close(2): the peer still gets all data, and a reset only if it sends more.
  else if (!to.readableEnded) to.end(() => to.destroy())
}

/** If the kernel has the last data and a reset at once, libuv reports an orderly end. One more read finds the error. */
function missedReset(socket: Duplex): Error | null {
  const fd = (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1
  try {
    if (fd >= 0) readSync(fd, new Uint8Array(1))
    return null
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ECONNRESET' ? (error as Error) : null
  }
}
