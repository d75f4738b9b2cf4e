/** Resources a process uses during a transfer. Each process samples itself, at start and end times common to all. */

import { readFileSync } from 'node:fs'
import { PerformanceObserver } from 'node:perf_hooks'
import { setTimeout as delay } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import type { CopyCounts } from '../../../stack/streams/mblk/copy.ts'

/** Copied bytes by place. */
type CopiedBytes = Readonly<Record<string, number>>

/** Resources used during the measurement window. */
export interface ResourceUsage {
  /** Actual window length, on the clock all processes share. Differs from the planned length if a timer was late. */
  readonly seconds: number
  readonly bytes: number
  readonly cpuUs: number
  /** The part of `cpuUs` spent outside the kernel. */
  readonly userUs: number
  readonly copied: CopiedBytes
  /** Number of read and write system calls. Null if the kernel does not count them. */
  readonly calls: number | null
  readonly heapBytes: number
  readonly pauses: number
  readonly pauseMaxMs: number
}

export interface EndCopies {
  readonly stack: number
  readonly edge: number
}

/** The measurement window. `startAt` is in milliseconds on the system clock. */
export interface Window {
  readonly startAt: number
  readonly seconds: number
}

/** Heap sampling interval in ms. Memory collected between two samples is missed. */
const POLL_MS = 20
/** Time in ms to wait for the observer, which is notified of garbage collections one event loop turn late. */
const OBSERVER_MS = 25
/** Longest extension in ms of a window in which too little was delivered. */
const EXTENSION_MS = 5_000

interface Sample {
  readonly at: number
  readonly bytes: number
  readonly cpu: NodeJS.CpuUsage
  readonly copied: CopiedBytes
  readonly calls: number | null
  /** Reads and writes that the drivers report. The kernel does not count those through io_uring. */
  readonly ioCount: number
}

export class Meter {
  private readonly copies: CopyCounts | null
  private readonly pauses: { readonly at: number; readonly ms: number }[] = []
  private readonly observer: PerformanceObserver

  /** @param copies - the process's copy counters, if it has any */
  constructor(copies: CopyCounts | null) {
    this.copies = copies
    this.observer = new PerformanceObserver(list => {
      for (const { startTime, duration } of list.getEntries())
        this.pauses.push({ at: performance.timeOrigin + startTime, ms: duration })
    })
    this.observer.observe({ entryTypes: ['gc'] })
  }

  /**
   * Waits for the window, then measures.
   * @param bytes - returns the bytes delivered so far; called at the start and end of the window
   * @param leastBytes - extend the window until this many bytes are delivered, which a busy machine can delay
   * @param onEnd - stops the load, so that its buffers drain before the next arm's turn
   */
  async window(
    { startAt, seconds }: Window,
    bytes: () => number,
    leastBytes = 0,
    onEnd = (): void => {},
  ): Promise<ResourceUsage> {
    await sleepUntil(startAt)
    this.pauses.length = 0
    const heap = new HeapSamples()
    const from = this.poll(bytes())
    // A busy program can delay the start. Count from the actual start, so that the window keeps its length.
    await sleepUntil(from.at + seconds * 1_000)
    const limit = clockMs() + EXTENSION_MS
    while (leastBytes > 0 && bytes() - from.bytes < leastBytes && clockMs() < limit) await delay(POLL_MS)
    const to = this.poll(bytes())
    const heapBytes = heap.end()
    onEnd()
    await delay(OBSERVER_MS)
    const pauses = this.pauses.filter(({ at }) => at >= from.at && at <= to.at)
    const places = Object.keys(to.copied)
    return {
      seconds: (to.at - from.at) / 1_000,
      bytes: to.bytes - from.bytes,
      cpuUs: to.cpu.user - from.cpu.user + to.cpu.system - from.cpu.system,
      userUs: to.cpu.user - from.cpu.user,
      copied: Object.fromEntries(places.map(place => [place, to.copied[place]! - from.copied[place]!])),
      calls:
        to.calls === null || from.calls === null
          ? null
          : Math.max(to.calls - from.calls, to.ioCount - from.ioCount),
      heapBytes,
      pauses: pauses.length,
      pauseMaxMs: Math.max(0, ...pauses.map(({ ms }) => ms)),
    }
  }

  close(): void {
    this.observer.disconnect()
  }

  private poll(bytes: number): Sample {
    const copied = Object.entries(this.copies ?? {}).map(([place, count]) => [place, count.bytes])
    return {
      at: clockMs(),
      bytes,
      cpu: process.cpuUsage(),
      copied: Object.fromEntries(copied),
      calls: readCalls('self'),
      ioCount: this.copies === null ? 0 : this.copies.kernel.calls + this.copies['ipc-kernel'].calls,
    }
  }
}

/** Milliseconds since the epoch, with fractions. */
const clockMs = (): number => performance.timeOrigin + performance.now()

async function sleepUntil(at: number): Promise<void> {
  for (let left = at - clockMs(); left > 0; left = at - clockMs()) await delay(Math.ceil(left))
}

/** Sums the heap's growth between samples. */
class HeapSamples {
  private last = getHeapStatistics().used_heap_size
  private sum = 0
  private readonly timer = setInterval(() => this.poll(), POLL_MS)

  private poll(): void {
    const used = getHeapStatistics().used_heap_size
    if (used > this.last) this.sum += used - this.last
    this.last = used
  }

  end(): number {
    clearInterval(this.timer)
    this.poll()
    return this.sum
  }
}

/**
 * Calls of read(2), write(2) and their variants that a process has made, as the kernel counts them (proc_pid_io(5)).
 * Not included: waiting (epoll), sendmsg(2) and recvmsg(2).
 * @returns null if the kernel does not report them
 */
export function readCalls(pid: number | 'self'): number | null {
  try {
    const text = readFileSync(`/proc/${pid}/io`, 'utf8')
    return [...text.matchAll(/^sysc[rw]: (\d+)$/gm)].reduce((sum, [, count]) => sum + Number(count), 0)
  } catch {
    return null
  }
}
