/**
 * The relay's end of an in-process socket pair. If a program closes its end while the peer is still sending, Node
 * destroys ours with an error. This class keeps the unread data, which would otherwise be lost.
 */
import { readSync } from 'node:fs'
import { Socket } from 'node:net'

const CHUNK_BYTES = 64 * 1024

export class RelayEnd extends Socket {
  /** Data that the program wrote and that was still unread when this end failed. */
  readonly unread: Uint8Array[] = []
  readonly #fd: number

  constructor(fd: number) {
    super({ fd, readable: true, writable: true, allowHalfOpen: true })
    this.#fd = fd
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    if (error !== null && !this.readableEnded) this.#saveUnread()
    super._destroy(error, done)
  }

  #saveUnread(): void {
    for (let part = this.read(); part !== null; part = this.read()) this.unread.push(part)
    try {
      for (;;) {
        const part = new Uint8Array(CHUNK_BYTES)
        const count = readSync(this.#fd, part)
        if (count === 0) return
        this.unread.push(part.subarray(0, count))
      }
    } catch {
      // Expected if the program closed its end with unread data: the read after the last byte then fails.
    }
  }
}
