/** Samples the processes below one process: their memory, and their shares of the CPU time. @see proc(5) */
import { basename } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { readText } from '../../../stack/host/privilege.ts'
import { descendantsOf, statFields } from '../../../stack/host/process/processes.ts'

/** The unit of the times in /proc, whatever the kernel's own tick is. */
export const TICK_MS = 10
export const SAMPLE_MS = 20
/** A search for new processes reads all of /proc, so after the first few samples only every fifth has one. */
const SAMPLES_PER_SEARCH = 5
/** Time without work after which processes count as idle. */
const IDLE_MS = 100
const NAME_CHARACTERS = 40
/** Indices in `statFields`. The time in the kernel follows each time in user space. */
const OWN_TIME = 11
const CHILDREN_TIME = 13

/** SIGCHLD, which is signal 17, in the masks of /proc/PID/status. */
const SIGCHLD_BIT = 1n << 16n

const timeAt = (fields: readonly string[], at: number): number =>
  (Number(fields[at]) + Number(fields[at + 1])) * TICK_MS

/** CPU time of all descendants of this process that have ended and were waited for. */
export const endedChildrenMs = (): number => timeAt(statFields(process.pid)!, CHILDREN_TIME)

/** A Node.js process has its script in its name. */
function nameOf(pid: number): string {
  const [path = '', ...words] = readText(`/proc/${pid}/cmdline`).split('\0')
  const program = basename(path)
  const script = words.find(word => /^\S+\.[cm]?[jt]s$/.test(word))
  const name = program === 'node' && script !== undefined ? `node ${basename(script)}` : program
  return name.slice(0, NAME_CHARACTERS)
}

export class ProcessWatch {
  /** The largest sum of the peaks of processes that were alive together. NaN if none lived until a sample. */
  peakBytes = Number.NaN
  /** The name of a process that ignores SIGCHLD. Linux adds the time of its children to no other process. */
  sigchldIgnorer: string | null = null
  private readonly root: number
  private readonly seen = new Map<number, { readonly name: string; readonly cpuMs: number }>()
  private readonly timer: NodeJS.Timeout
  private alive: number[] = []
  private samples = 0
  private lastBusyAt = performance.now()

  constructor(root: number) {
    this.root = root
    this.timer = setInterval(() => {
      this.samples++
      this.sample(this.samples < SAMPLES_PER_SEARCH || this.samples % SAMPLES_PER_SEARCH === 0)
    }, SAMPLE_MS)
  }

  /** Names of the processes that were alive at the last sample. */
  get names(): string[] {
    return [...new Set(this.alive.map(pid => this.seen.get(pid)!.name))]
  }

  /** CPU time by the name of the process, up to its last sample. */
  get cpuMsByName(): Record<string, number> {
    const sums = new Map<string, number>()
    for (const { name, cpuMs } of this.seen.values()) sums.set(name, cpuMs + (sums.get(name) ?? 0))
    return Object.fromEntries(sums)
  }

  /** Waits until the remaining processes have ended or are idle. @returns false if they still work after `limitMs` */
  async waitUntilIdle(limitMs: number, signal: AbortSignal): Promise<boolean> {
    const startedAt = performance.now()
    this.lastBusyAt = startedAt
    for (this.sample(true); this.alive.length > 0; this.sample(false)) {
      if (performance.now() - this.lastBusyAt >= IDLE_MS) break
      if (performance.now() - startedAt > limitMs || signal.aborted) return false
      await delay(SAMPLE_MS)
    }
    return true
  }

  close(): void {
    clearInterval(this.timer)
  }

  private sample(searches: boolean): void {
    const pids = searches ? descendantsOf(this.root) : this.alive
    let bytes = 0
    this.alive = []
    for (const pid of pids) {
      const name = nameOf(pid)
      const fields = statFields(pid)
      const status = readText(`/proc/${pid}/status`)
      const peak = /^VmHWM:\s*(\d+)/m.exec(status)
      // Until it starts its program, a child has the name and the memory of this process.
      if (fields === null || peak === null || name === '' || name === nameOf(this.root)) continue
      const ignored = BigInt(`0x${/^SigIgn:\s*(\w+)/m.exec(status)?.[1] ?? 0}`)
      if ((ignored & SIGCHLD_BIT) !== 0n) this.sigchldIgnorer ??= name
      const cpuMs = timeAt(fields, OWN_TIME)
      // A process that waits for a CPU or for the disk has work, although its time stands still.
      if (fields[0] === 'R' || fields[0] === 'D' || cpuMs > (this.seen.get(pid)?.cpuMs ?? 0))
        this.lastBusyAt = performance.now()
      this.seen.set(pid, { name, cpuMs })
      this.alive.push(pid)
      bytes += Number(peak[1]) * 1_024
    }
    if (bytes > (this.peakBytes || 0)) this.peakBytes = bytes
  }
}
