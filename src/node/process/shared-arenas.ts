/** The packet memory of the nodes that share a process. */
import { hostError } from '../../stack/host/host-error.ts'
import type { Shim } from '../../stack/host/shim.ts'

/** A multiple of every page size, in bytes. */
const ALIGNMENT = 65_536
/** Largest buffer that the addon reserves, in bytes. */
const SLAB_BYTES = 2 ** 31 - ALIGNMENT

/**
 * V8 answers each large buffer with a full collection, so many arenas are cut from one buffer. No part is used twice:
 * late callbacks of a dead node could write to it. The buffer costs only addresses until it is used.
 */
export class SharedArenas {
  private readonly shim: Shim
  private rest: Uint8Array = new Uint8Array(0)

  constructor(shim: Shim) {
    this.shim = shim
  }

  /** @returns zeroed memory @throws StackError */
  take(bytes: number): Uint8Array {
    if (this.rest.length < bytes) this.rest = this.reserve(bytes)
    const memory = this.rest.subarray(0, bytes & ~63)
    this.rest = this.rest.subarray(Math.ceil(bytes / ALIGNMENT) * ALIGNMENT)
    return memory
  }

  private reserve(bytes: number): Uint8Array {
    let buffer = this.shim.memoryReserve(Math.max(bytes, SLAB_BYTES))
    // A machine may limit the addresses of a process.
    if (typeof buffer === 'number') buffer = this.shim.memoryReserve(bytes)
    if (typeof buffer === 'number') throw hostError('reserve memory for packets', -buffer)
    return new Uint8Array(buffer)
  }

  /** Returns the pages of an arena to the kernel. */
  giveBack(memory: Uint8Array): void {
    this.shim.memoryDiscard(memory)
  }
}
