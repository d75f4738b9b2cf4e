/** Finds out from /proc when all threads of a real server sleep. */
import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs'

interface Thread {
  /** The open status file. It stays with its thread, even if the id is used again. */
  readonly fd: number
  /** State and counts of context switches when the thread was last seen asleep. */
  switches: string
  pid: number
  isZombie: boolean
}

const buffer = Buffer.alloc(16_384)

/** A thread's files can vanish at any time. @returns `undefined` if the thread has ended */
export function unlessEnded<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return undefined
    throw error
  }
}

const statusOf = ({ fd }: Thread): string | undefined =>
  unlessEnded(() => buffer.toString('latin1', 0, readSync(fd, buffer, 0, buffer.length, 0)))

/**
 * A thread shows the state S before it sleeps, and also within calls that do not sleep, such as waitpid with WNOHANG.
 * For this file, Linux waits until the thread has left the processor, or reports that it goes on.
 */
function onlySeemsAsleep(tid: number): boolean {
  try {
    return readFileSync(`/proc/${tid}/task/${tid}/syscall`, 'latin1').startsWith('running')
  } catch {
    // Without the right to trace the thread, its state is all that we have.
    return false
  }
}

export class ServerThreads {
  readonly all = new Map<number, Thread>()
  /** The thread that was last seen awake. */
  private awake: number | undefined

  /** @returns true if the thread exists and was not watched before */
  add(tid: number): boolean {
    if (this.all.has(tid)) return false
    const fd = unlessEnded(() => openSync(`/proc/${tid}/task/${tid}/status`, 'r'))
    if (fd !== undefined) this.all.set(tid, { fd, switches: '', pid: tid, isZombie: false })
    return fd !== undefined
  }

  expectAwake(tid: number): void {
    this.awake = tid
  }

  /**
   * One look at each thread proves nothing: a late one can wake an early one and fall asleep. So all must be asleep,
   * and none may have run since the look before.
   */
  areAsleep(): boolean {
    if (this.awake) this.look(this.awake)
    if (this.awake) return false
    for (;;) {
      let hasChanged = false
      for (const tid of this.all.keys()) {
        if (this.look(tid)) hasChanged = true
        if (this.awake) return false
      }
      if (!hasChanged) return true
    }
  }

  close(): void {
    for (const { fd } of this.all.values()) closeSync(fd)
    this.all.clear()
    this.awake = undefined
  }

  /** @returns whether the thread has run since the last look */
  private look(tid: number): boolean {
    const thread = this.all.get(tid)!
    const status = statusOf(thread)
    const wasAwake = this.awake === tid
    this.awake = undefined
    if (status === undefined) {
      closeSync(thread.fd)
      return this.all.delete(tid)
    }
    const state = /^State:\s+(.)/m.exec(status)![1]
    const switches = state + status.slice(status.indexOf('\nvoluntary_ctxt_switches'))
    const hasRun = wasAwake || switches !== thread.switches
    if (state !== 'Z' && (state !== 'S' || (hasRun && onlySeemsAsleep(tid)))) {
      this.awake = tid
      return true
    }
    if (switches === thread.switches) return false
    thread.switches = switches
    thread.pid = Number(/^Tgid:\s+(\d+)/m.exec(status)![1])
    thread.isZombie = state === 'Z'
    // A process shows Z before its parent gets the signal. This read waits for the lock that covers both.
    const children = unlessEnded(() => readFileSync(`/proc/${tid}/task/${tid}/children`, 'latin1'))
    const siblings = /^Threads:\s+1$/m.test(status) ? [] : unlessEnded(() => readdirSync(`/proc/${tid}/task`))
    for (const id of [...(children?.match(/\d+/g) ?? []), ...(siblings ?? [])]) this.add(Number(id))
    return true
  }
}
