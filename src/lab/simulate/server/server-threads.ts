/** Finds out from /proc when all threads of a real server sleep. */
import { closeSync, constants, openSync, readdirSync, readFileSync, readSync } from 'node:fs'
import { unless } from '../../../node/base/attempt.ts'
import { fileCalls, type Identity, OWN_IDENTITY } from '../../../stack/host/file/calls.ts'
import type { ServerOwner } from './description.ts'

interface Thread {
  /** The open files `status` and `syscall`. They stay with their thread, even if the id is used again. */
  readonly status: number
  readonly syscall: number | undefined
  /** State and counts of context switches when the thread was last seen asleep. */
  switches: string
  pid: number
  isZombie: boolean
  /** True if `syscall` could not be read in the last poll. */
  isOpaque: boolean
}

const buffer = Buffer.alloc(16_384)
let hasWarned = false

/** A thread and its files can vanish at any time. */
export const unlessEnded = <T>(work: () => T): T | undefined => unless(['ENOENT', 'ESRCH'], work)
export const unlessHidden = <T>(work: () => T): T | undefined =>
  unless(['ENOENT', 'ESRCH', 'EACCES', 'EPERM'], work)

const readFromStart = (fd: number): string =>
  buffer.toString('latin1', 0, readSync(fd, buffer, 0, buffer.length, 0))

function warnOnce(): void {
  if (hasWarned) return
  hasWarned = true
  process.emitWarning(
    "simulate cannot read a server's /proc/PID/syscall, so runs of one seed can differ on a busy machine. Check that kernel.yama.ptrace_scope is 0 or 1, and that the server does not change its user.",
  )
}

export class ServerThreads {
  readonly all = new Map<number, Thread>()
  /** The server's user, who may trace it. Root may not, if it lacks CAP_SYS_PTRACE as in most containers. */
  private readonly user: Identity
  /** Set when this process was denied a read, and has to make it as the server's user. */
  private readsAsUser = false
  /** The thread that was last seen awake. */
  private awake: number | undefined

  constructor(owner: ServerOwner | undefined) {
    this.user = owner ? Uint32Array.of(owner.uid, owner.gid) : OWN_IDENTITY
  }

  /** @returns true if the thread exists and was not watched before */
  add(tid: number): boolean {
    if (this.all.has(tid)) return false
    const status = unlessEnded(() => openSync(`/proc/${tid}/task/${tid}/status`, 'r'))
    if (status === undefined) return false
    const syscall = unlessHidden(() => openSync(`/proc/${tid}/task/${tid}/syscall`, 'r'))
    this.all.set(tid, { status, syscall, switches: '', pid: tid, isZombie: false, isOpaque: false })
    return true
  }

  expectAwake(tid: number): void {
    this.awake = tid
  }

  /**
   * One poll of each thread proves nothing: a late one can wake an early one and fall asleep. So all must be asleep,
   * and none may have run since the previous poll.
   */
  areAsleep(): boolean {
    if (this.awake) this.poll(this.awake)
    if (this.awake) return false
    for (let hasChanged = true; hasChanged;) {
      hasChanged = false
      for (const tid of this.all.keys()) {
        if (this.poll(tid)) hasChanged = true
        if (this.awake) return false
      }
    }
    for (const { isOpaque, isZombie } of this.all.values()) if (isOpaque && !isZombie) warnOnce()
    return true
  }

  /** @returns the thread that kept {@link areAsleep} false, with its command line as `ps` shows it */
  describeAwake(): { title: string; isStopped: boolean } | undefined {
    const thread = this.all.get(this.awake ?? 0)
    if (thread === undefined) return undefined
    return unlessEnded(() => ({
      title: readFileSync(`/proc/${this.awake}/cmdline`, 'utf8').replaceAll('\0', ' ').trim().slice(0, 120),
      isStopped: /^State:\s+t/im.test(readFromStart(thread.status)),
    }))
  }

  /** @returns false also if the process's memory map is hidden */
  lacksLibrary(pid: number, name: string): boolean {
    const fd = unlessHidden(() =>
      fileCalls.open(this.user, -1, `/proc/${pid}/maps`, constants.O_RDONLY).runSync(),
    )
    if (fd === undefined) return false
    try {
      return unlessHidden(() => readFileSync(fd, 'latin1'))?.includes(name) === false
    } finally {
      closeSync(fd)
    }
  }

  close(): void {
    for (const tid of this.all.keys()) this.remove(tid)
    this.awake = undefined
  }

  private remove(tid: number): void {
    const { status, syscall } = this.all.get(tid)!
    closeSync(status)
    if (syscall !== undefined) closeSync(syscall)
    this.all.delete(tid)
  }

  /**
   * A thread shows the state S before it sleeps, and also within calls that do not sleep, such as waitpid with WNOHANG.
   * For the file `syscall`, Linux waits until the thread has left the CPU, or reports that it goes on.
   */
  private readSyscall({ syscall }: Thread): string | undefined {
    if (syscall === undefined) return undefined
    return unlessHidden(() => {
      const call = this.readsAsUser ? undefined : unless(['EPERM'], () => readFromStart(syscall))
      this.readsAsUser = call === undefined
      return call ?? fileCalls.read(this.user, syscall).runSync()
    })
  }

  /** @returns whether the thread has run since the last poll */
  private poll(tid: number): boolean {
    const thread = this.all.get(tid)!
    // This read comes first, so that the counts show each run that has ended before it.
    const call = thread.isZombie ? '' : this.readSyscall(thread)
    thread.isOpaque = call === undefined
    this.awake = tid
    if (call?.startsWith('running')) return true
    const status = unlessEnded(() => readFromStart(thread.status))
    const state = status && /^State:\s+(.)/m.exec(status)![1]
    if (status && state !== 'S' && state !== 'Z') return true
    this.awake = undefined
    if (!status) {
      this.remove(tid)
      return true
    }
    const switches = state + status.slice(status.indexOf('\nvoluntary_ctxt_switches'))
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
