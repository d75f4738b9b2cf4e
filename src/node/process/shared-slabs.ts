/**
 * The large memory of the nodes that share a process: their arenas, and the files that they map. V8 starts a full
 * collection after every 64 MiB of new buffers, which would make the start of many nodes quadratic. So all of it is cut
 * from a few buffers, which cost only addresses until they are used.
 */
import { hostError, orThrow } from '../../stack/host/host-error.ts'
import type { Shim } from '../../stack/host/shim.ts'

/** A multiple of every page size, in bytes. */
const ALIGNMENT = 65_536
/** Largest buffer that the addon reserves, in bytes. */
const SLAB_BYTES = 2 ** 31 - ALIGNMENT

/** No part is handed out twice, because late callbacks of a dead node could write to it. */
export class SharedSlabs {
  private readonly shim: Shim
  private rest: Uint8Array = new Uint8Array(0)

  constructor(shim: Shim) {
    this.shim = shim
  }

  /** @returns zeroed whole pages, with at least this many bytes @throws StackError */
  allocate(bytes: number): Uint8Array {
    const size = Math.ceil(bytes / ALIGNMENT) * ALIGNMENT
    if (this.rest.length < size) this.rest = this.reserve(size)
    const pages = this.rest.subarray(0, size)
    this.rest = this.rest.subarray(size)
    return pages
  }

  private reserve(bytes: number): Uint8Array {
    let buffer = this.shim.memoryReserve(Math.max(bytes, SLAB_BYTES))
    // A machine may limit the addresses of a process.
    if (typeof buffer === 'number') buffer = this.shim.memoryReserve(bytes)
    if (typeof buffer === 'number') throw hostError('reserve memory for a node', -buffer)
    return new Uint8Array(buffer)
  }
}

/** The parts of the slabs that one incarnation of a node has. */
export class NodeMemory {
  private readonly shim: Shim
  private readonly slabs: SharedSlabs
  private readonly parts: Uint8Array[] = []

  constructor(shim: Shim, slabs: SharedSlabs) {
    this.shim = shim
    this.slabs = slabs
  }

  /** @param fd - a file of at least this size to map; without it the memory is zeroed @throws StackError */
  allocate(bytes: number, fd?: number): Uint8Array {
    const pages = this.slabs.allocate(bytes)
    this.parts.push(pages)
    if (fd !== undefined) orThrow(this.shim.memoryReplace(pages, fd), 'map shared memory')
    return pages.subarray(0, bytes)
  }

  /** Returns the pages to the kernel, and unmaps the files. */
  free(): void {
    for (const pages of this.parts.splice(0)) this.shim.memoryReplace(pages, -1)
  }
}
