/** Files of the host for tasks, which run on threads of their own. */
import { closeSync, fstatSync, fsyncSync, openSync, readSync, writeSync } from 'node:fs'
import type { BytesSource, Sink } from '../task/bytes-source.ts'

export class HostFileSource implements BytesSource {
  readonly size: number
  private readonly descriptor: number

  /** @param path - a path, or an open file descriptor */
  constructor(path: string | number) {
    this.descriptor = typeof path === 'number' ? path : openSync(path, 'r')
    this.size = fstatSync(this.descriptor).size
  }

  read(into: Uint8Array, position: number): number {
    return readSync(this.descriptor, into, 0, into.length, position)
  }

  close(): void {
    closeSync(this.descriptor)
  }
}

export class FileSink implements Sink {
  private readonly descriptor: number

  /** @throws if the file exists, or its folder does not */
  constructor(path: string) {
    this.descriptor = openSync(path, 'wx')
  }

  write(bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length;) done += writeSync(this.descriptor, bytes, done)
  }

  /** @param isDurable - whether to fsync the file first */
  close(isDurable: boolean): void {
    try {
      if (isDurable) fsyncSync(this.descriptor)
    } finally {
      closeSync(this.descriptor)
    }
  }
}
