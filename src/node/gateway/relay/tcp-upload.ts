/**
 * The program's data on its way into a socket of the host. While that socket is full, a whole window waits in the
 * arena, and a hundred such uploads would take all blocks. So once blocks get scarce, a stalled upload is *parked*: its
 * window is narrowed, and the data that the old one admits is copied to the heap.
 */
import { ERRNO } from '../../../stack/host/host-error.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { esballoc, freeb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import type { HostSockets } from './host-sockets.ts'

/** Parked data of all uploads together, in bytes. Beyond it, TCP's own limits on memory apply. */
const PARKED_BYTES_MAX = 256 * 1024 * 1024
const PARKED_WINDOW_BYTES = 2048

export interface UploadHost {
  readonly sockets: HostSockets
  readonly counters: Record<'bytes-out' | 'parked-bytes', number>
}

const noFree = (): void => {}

export class TcpUpload {
  private readonly host: UploadHost
  private readonly inner: TcpConnection
  private unsent: Mblk | null = null
  /** `until` is the `bytesRead` at the edge of the old window. */
  private parked: { pieces: Uint8Array[]; until: number; receiveBytes: number } | null = null

  constructor(host: UploadHost, inner: TcpConnection) {
    this.host = host
    this.inner = inner
  }

  /** Writes all that has arrived. @returns 0, or the `-errno` that stopped it */
  write(fd: number): number {
    const error = this.parked === null ? 0 : this.writeParked(fd)
    if (error !== 0) return error
    for (let mp = this.take(); mp !== null; mp = this.take()) {
      let written = this.host.sockets.write(fd, mp)
      if (written > 0) this.host.counters['bytes-out'] += written
      while (mp !== null && written >= mp.wptr - mp.rptr) {
        const next: Mblk | null = mp.cont
        written -= mp.wptr - mp.rptr
        freeb(mp)
        mp = next
      }
      this.unsent = mp
      if (written < 0) return written
      if (mp !== null) mp.rptr += written
    }
    return 0
  }

  /** Takes the rest of the last write, or else all waiting messages as one chain. */
  private take(): Mblk | null {
    const { unsent, inner } = this
    this.unsent = null
    if (unsent !== null) return unsent
    const first = inner.getmsg()
    for (let bp = first; bp !== null; bp = bp.cont) bp.cont ??= inner.getmsg()
    return first
  }

  park(): void {
    const { inner } = this
    const { counters } = this.host
    if (this.parked === null) {
      const receiveBytes = inner.info()?.rcvBuf
      if (receiveBytes === undefined) return
      this.parked = { pieces: [], until: inner.bytesRead + receiveBytes, receiveBytes }
      inner.set({ receiveBytes: PARKED_WINDOW_BYTES })
    }
    while (inner.bytesRead < this.parked.until && counters['parked-bytes'] < PARKED_BYTES_MAX) {
      const mp = this.take()
      if (mp === null) return
      const chunk = new Uint8Array(messageBytes(mp))
      readMessage(mp, 0, chunk, 0, chunk.length, 'edge')
      freemsg(mp)
      this.parked.pieces.push(chunk)
      counters['parked-bytes'] += chunk.length
    }
  }

  private writeParked(fd: number): number {
    const { pieces, receiveBytes } = this.parked!
    const { sockets, counters } = this.host
    for (let chunk = pieces[0]; chunk !== undefined; chunk = pieces[0]) {
      const mp = esballoc(this.inner.stream.runtime.arena, chunk, noFree)
      if (mp === null) return -ERRNO.ENOBUFS
      const written = sockets.write(fd, mp)
      freeb(mp)
      if (written < 0) return written
      counters['parked-bytes'] -= written
      counters['bytes-out'] += written
      if (written === chunk.length) pieces.shift()
      else pieces[0] = chunk.subarray(written)
    }
    this.parked = null
    // The first call restores the size, and the second lets it grow again.
    this.inner.set({ receiveBytes })
    this.inner.set({ receiveBytes: 0 })
    return 0
  }

  discard(): void {
    for (let mp = this.take(); mp !== null; mp = this.take()) freemsg(mp)
    if (this.parked === null) return
    for (const chunk of this.parked.pieces.splice(0)) this.host.counters['parked-bytes'] -= chunk.length
  }
}
