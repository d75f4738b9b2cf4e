/** Keeps the newest output of a program. */
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'

/** Most bytes that are read after the exit: more than a pipe holds. A child may go on writing for ever. */
const AFTER_EXIT_BYTES = 2 * 1024 * 1024

export class ProgramOutput {
  /** Number of bytes that the program has written. */
  written = 0
  private readonly pipe: Readable
  private readonly bytesMax: number
  private chunks: Buffer[] = []
  private kept = 0

  constructor(pipe: Readable, bytesMax: number, onData: () => void) {
    this.pipe = pipe
    this.bytesMax = bytesMax
    pipe.on('data', (chunk: Buffer) => {
      this.chunks.push(chunk)
      this.written += chunk.length
      this.kept += chunk.length
      if (this.kept > 2 * bytesMax) this.join()
      onData()
    })
  }

  get isCut(): boolean {
    return this.written > this.bytesMax
  }

  join(): Buffer {
    if (this.chunks.length !== 1 || this.kept > this.bytesMax)
      this.chunks = [Buffer.concat(this.chunks).subarray(-this.bytesMax)]
    this.kept = this.chunks[0]!.length
    return this.chunks[0]!
  }

  /** Call it after the exit. A child may hold the pipe open, so this waits only until the pipe is empty. */
  async drain(): Promise<void> {
    const limit = this.written + AFTER_EXIT_BYTES
    for (let before = -1; before < this.written && this.written < limit; ) {
      before = this.written
      // The event loop polls between two immediates.
      await setImmediate()
      await setImmediate()
    }
    ;(this.pipe as Socket).unref()
  }
}
