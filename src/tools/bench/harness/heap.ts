/** Measures, from inside the process, how much a piece of a program leaves on the JavaScript heap. */

import { readFileSync } from 'node:fs'
import { PerformanceObserver } from 'node:perf_hooks'
import { setTimeout as delay } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { findCollector } from '../../../stack/memory/v8-flags.ts'

/** Heap growth in bytes per packet that still counts as none. It covers compiled code and the sampling itself. */
export const HEAP_BYTES_MAX = 0.05

/** One sample of a process's heap. */
export interface HeapState {
  /** Bytes in use: live objects and garbage that was not collected yet. */
  readonly usedBytes: number
  /** Collections since the watch began. */
  readonly collections: number
}

/** Heap growth in bytes per datagram or message. */
export interface HeapGrowth {
  /** Bytes still live after a collection: these would accumulate without bound. */
  readonly keptPerPacket: number
  /** Bytes allocated. Exact if no collection ran, otherwise a lower bound. */
  readonly allocatedPerPacket: number
  readonly collections: number
  readonly packets: number
}

/** Monitors this process's heap, starting at construction. */
export class HeapWatch {
  private collections = 0
  private readonly observer: PerformanceObserver
  private readonly gc = findCollector()!

  constructor() {
    this.observer = new PerformanceObserver(list => {
      this.collections += list.getEntries().length
    })
    this.observer.observe({ entryTypes: ['gc'] })
  }

  /** Collects first, so that only live objects are seen. */
  async collected(): Promise<HeapState> {
    // Collect twice: handles freed by the first collection close one event loop turn later.
    for (let i = 0; i < 2; i++) {
      this.gc()
      await this.awaitObserver()
    }
    return this.state()
  }

  /** Samples the heap without collecting first. */
  async now(): Promise<HeapState> {
    // Sample before waiting, so that the wait's allocations are not counted.
    const { usedBytes } = this.state()
    await this.awaitObserver()
    return { usedBytes, collections: this.collections }
  }

  close(): void {
    this.observer.disconnect()
  }

  private state(): HeapState {
    return { usedBytes: getHeapStatistics().used_heap_size, collections: this.collections }
  }

  /** Waits for the observer, which is notified of a garbage collection one event loop turn late. */
  private awaitObserver(): Promise<void> {
    return delay(20)
  }
}

/**
 * @param before - sample before the packets, after a collection
 * @param after - sample right after the packets, without a collection
 * @param rest - final sample, after a collection
 */
export function heapGrowth(
  before: HeapState,
  after: HeapState,
  rest: HeapState,
  packets: number,
): HeapGrowth {
  const perPacket = (bytes: number): number => bytes / Math.max(1, packets)
  return {
    keptPerPacket: perPacket(rest.usedBytes - before.usedBytes),
    allocatedPerPacket: perPacket(after.usedBytes - before.usedBytes),
    collections: after.collections - before.collections,
    packets,
  }
}

/** Resident memory of a process, in bytes. @see proc_pid_status(5) */
export function residentBytes(pid: number): number {
  return Number(/^VmRSS:\s*(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) * 1_024
}
