/**
 * Bounds the downloads of packages, since each unsent chunk holds memory of the centre. Further nodes wait in order. A
 * download that stalls for 10 s loses its place.
 */
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { HOLD_MS } from '../protocol/settings.ts'

interface Download {
  /** Ends the call that waits; without one, ends the download, whose node has gone. */
  readonly timer: Timer
  wake: ((isAdmitted: boolean) => void) | null
}

export class Downloads {
  private readonly runtime: Runtime
  private readonly runningMax: number
  private readonly waitingMax: number
  private readonly running = new Map<string, Download>()
  private readonly waiting = new Map<string, Download>()

  constructor(runtime: Runtime, runningMax: number, waitingMax: number) {
    this.runtime = runtime
    this.runningMax = runningMax
    this.waitingMax = waitingMax
  }

  get isFull(): boolean {
    return this.waiting.size >= this.waitingMax
  }

  /** Call it for each chunk. @returns false if it is not this download's turn within {@link HOLD_MS} */
  admit(key: string): Promise<boolean> {
    const running = this.running.get(key)
    const download = running ??
      this.waiting.get(key) ?? { timer: new Timer(() => this.expire(key)), wake: null }
    this.extend(download)
    if (running !== undefined) return Promise.resolve(true)
    download.wake?.(false)
    this.waiting.set(key, download)
    return new Promise(resolve => {
      download.wake = resolve
      this.startNext()
    })
  }

  end(key: string): void {
    const download = this.running.get(key) ?? this.waiting.get(key)
    if (download === undefined) return
    this.runtime.timers.cancel(download.timer)
    wake(download, false)
    this.running.delete(key)
    this.waiting.delete(key)
    this.startNext()
  }

  private expire(key: string): void {
    const download = this.waiting.get(key)
    if (download === undefined || download.wake === null) return this.end(key)
    this.extend(download)
    wake(download, false)
  }

  private extend({ timer }: Download): void {
    this.runtime.timers.arm(timer, after(this.runtime.clock.now(), milliseconds(HOLD_MS)))
  }

  private startNext(): void {
    for (const [key, download] of this.waiting) {
      if (this.running.size >= this.runningMax) return
      this.waiting.delete(key)
      this.running.set(key, download)
      this.extend(download)
      wake(download, true)
    }
  }

  close(): void {
    for (const key of [...this.waiting.keys(), ...this.running.keys()]) this.end(key)
  }
}

function wake(download: Download, isAdmitted: boolean): void {
  download.wake?.(isAdmitted)
  download.wake = null
}
