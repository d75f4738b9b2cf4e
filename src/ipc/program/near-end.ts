/**
 * The relay's end of a connection within this process. A program may close its end while the peer still sends: Node then ends ours with an error, and what the program
 * had written before would be lost.
 */
import { readSync } from 'node:fs'
import { Socket } from 'node:net'

const PART_BYTES = 64 * 1024

export class NearEnd extends Socket {
  /** Data that the program wrote and that was still unread when this end failed. */
  readonly rest: Uint8Array[] = []
  readonly #fd: number

  constructor(fd: number) {
    super({ fd, readable: true, writable: true, allowHalfOpen: true })
    this.#fd = fd
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    if (error !== null && !this.readableEnded) this.#keepRest()
    super._destroy(error, done)
  }

  #keepRest(): void {
    for (let part = this.read(); part !== null; part = this.read()) this.rest.push(part)
    try {
      for (;;) {
        const part = new Uint8Array(PART_BYTES)
        const count = readSync(this.#fd, part)
        if (count === 0) return
        this.rest.push(part.subarray(0, count))
      }
    } catch {
      // The other end was closed with data unread, which is reported after the last byte.
    }
  }
}
