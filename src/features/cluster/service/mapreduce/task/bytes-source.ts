/**
 * Task input and output: files, or memory in simulations. Calls are synchronous, because tasks run on their own
 * threads.
 */
export interface BytesSource {
  readonly size: number
  /** @returns bytes read; 0 at the end */
  read(into: Uint8Array, position: number): number
  close(): void
}

export interface Sink {
  write(bytes: Uint8Array): void
}

/** A byte range of a larger source. */
export class PartSource implements BytesSource {
  readonly size: number
  private readonly source: BytesSource
  private readonly start: number
  private readonly onRead: (bytes: number) => void

  /** @param onRead - called with the number of bytes read */
  constructor(source: BytesSource, start: number, size: number, onRead: (bytes: number) => void = () => {}) {
    this.source = source
    this.start = start
    this.size = size
    this.onRead = onRead
  }

  read(into: Uint8Array, position: number): number {
    const length = Math.min(into.length, this.size - position)
    if (length <= 0) return 0
    const count = this.source.read(into.subarray(0, length), this.start + position)
    this.onRead(count)
    return count
  }

  close(): void {
    this.source.close()
  }
}

export class MemorySource implements BytesSource {
  private readonly bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }

  get size(): number {
    return this.bytes.length
  }

  read(into: Uint8Array, position: number): number {
    const found = this.bytes.subarray(position, position + into.length)
    into.set(found)
    return found.length
  }

  close(): void {}
}
