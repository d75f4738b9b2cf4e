/**
 * Node's side of the library that is preloaded into a real server (native-shims/server-clock.h). It sets the server's
 * clocks, and gives its threads their turns, one at a time.
 */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { Prng, seedOf } from '../../../stack/base/prng.ts'
import { findPreloadLibrary } from '../../../stack/host/preload-library.ts'
import type { ServerOwner } from './description.ts'
import { ServerThreads, unlessEnded } from './server-threads.ts'
import { type DueThread, Interleaving, oldestFirst } from './turn-order.ts'

/** Saved, since a simulation replaces them. */
const { setImmediate } = globalThis
const realNowMs = performance.now.bind(performance)

const LIBRARY = 'server-clock.so'

/** Offsets in `struct shared` and `struct slot`. */
const HEAD = { wall: 0, monotonic: 8, seed: 16, used: 28, slice: 32, commit: 36, started: 40, bytes: 48 }
const SLOT = { tid: 0, serial: 4, state: 8, deadline: 16, alarm: 24, period: 32, isNotified: 48, bytes: 64 }
const SLOT_COUNT = 1024
const RUNNING = 0
const READY = 2
const NEW = 3
const BUSY = 4

/** Longest time for which the wait for a server blocks the event loop. */
const BLOCKING_MS = 20
const NAP_MS = { shortest: 0.01, longest: 1 }
/** Time in which a client that loads data usually sends its next statement. */
const NEXT_STATEMENT_MS = 2
const napCell = new Int32Array(new SharedArrayBuffer(4))
const TURN = Buffer.alloc(1)

interface Slot extends DueThread {
  readonly index: number
  readonly tid: number
  readonly isParked: boolean
  /** Monotonic time from which the thread wants a turn, in µs. */
  readonly dueUs: number
  readonly alarmUs: number
  readonly alarmPeriodUs: number
}

/** The pace of a server whose processes work side by side. Times are in µs. */
export interface ServerPace {
  /** Longest commit; 0 if commits take no time. */
  readonly commitUs: number
  /** Monotonic time until which the start lasts. */
  readonly startedUs: number
}

const offsetOf = (index: number): number => HEAD.bytes + index * SLOT.bytes
const deadlineOf = (slots: readonly Slot[]): number =>
  Math.min(...slots.map(slot => Math.min(slot.dueUs, slot.alarmUs)))

export class ServerClock {
  /** Variables for the server's environment. */
  readonly env: Record<string, string>
  /** Monotonic time of the server's next timer after {@link rest}, in µs. */
  nextDeadlineUs = Number.POSITIVE_INFINITY
  private readonly folder: string
  private readonly fd: number
  private readonly table = Buffer.alloc(offsetOf(SLOT_COUNT))
  private readonly threads: ServerThreads
  /** Open FIFOs that give turns, by the index of their slot. */
  private readonly turns = new Map<number, number>()
  private readonly seed: string
  private interleaving: Interleaving | undefined
  private slice = 0
  /** Index of the slot of the newest thread, when the server was last at rest. */
  private youngest: number | undefined
  private nowUs = 0
  private isClosed = false

  /** @param seed - source of the server's random numbers; each start needs another */
  constructor(folder: string, seed: string, owner?: ServerOwner) {
    const library = join(folder, LIBRARY)
    const file = join(folder, 'clock')
    this.folder = folder
    this.seed = seed
    this.threads = new ServerThreads(owner)
    this.env = { LD_PRELOAD: library, PUTNEXT_CLOCK: folder }
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    // The server's user may be unable to read the package.
    fs.copyFileSync(findPreloadLibrary(LIBRARY, 'real servers need'), library)
    createHash('sha256').update(seed).digest().copy(this.table, HEAD.seed, 0, 8)
    fs.writeFileSync(file, this.table, { mode: 0o600 })
    this.fd = fs.openSync(file, 'r+')
    if (owner) for (const path of [library, file, folder]) fs.chownSync(path, owner.uid, owner.gid)
  }

  /** Real ids of the server's live processes after {@link rest}. */
  get pids(): number[] {
    const live = [...this.threads.all.values()].filter(thread => !thread.isZombie)
    return [...new Set(live.map(thread => thread.pid))]
  }

  set(wallUs: number, monotonicUs: number): void {
    this.nowUs = Math.floor(monotonicUs)
    this.write(HEAD.wall, Float64Array.of(Math.floor(wallUs), this.nowUs))
  }

  /** From now on, processes that are due together interrupt each other. */
  overlap({ commitUs, startedUs }: ServerPace): void {
    this.interleaving = new Interleaving(new Prng(seedOf(0, this.seed)))
    this.write(HEAD.commit, Int32Array.of(commitUs))
    this.write(HEAD.started, Float64Array.of(Math.floor(startedUs)))
  }

  /** Lets the server whose first process is `pid` run, until it has nothing left to do at this instant. */
  async rest(pid: number, limitMs: number): Promise<void> {
    const startMs = realNowMs()
    let yieldedMs = startMs
    let turnMs = startMs
    if (!this.isClosed) this.threads.add(pid)
    while (!this.isClosed) {
      const slots = this.threads.areAsleep() ? this.readSlots() : undefined
      if (slots && !this.wakeNext(slots)) return this.checkPreloaded(slots)
      const nowMs = realNowMs()
      if (slots) turnMs = nowMs
      if (nowMs - startMs > limitMs) throw new Error(this.diagnose(limitMs))
      if (nowMs - yieldedMs > BLOCKING_MS) {
        await new Promise(resolve => setImmediate(resolve))
        yieldedMs = realNowMs()
      }
      Atomics.wait(napCell, 0, 0, Math.min(NAP_MS.shortest + nowMs - turnMs, NAP_MS.longest))
    }
  }

  /** If all threads sleep and none is due, returns the monotonic time of each one's next timer in µs, by its serial. */
  idleDeadlines(): Map<number, number> | undefined {
    const slots = this.threads.areAsleep() ? this.readSlots() : undefined
    if (slots === undefined || deadlineOf(slots) <= this.nowUs) return undefined
    return new Map(slots.map(slot => [slot.serial, deadlineOf([slot])]))
  }

  /**
   * For a short time, gives the newest thread a turn whenever a client has woken it. No other thread gets one, so this
   * needs no proof that all sleep, which costs more than a small statement. @returns the number of turns
   */
  serveYoungest(isInputExpected: boolean): number {
    const fifo = this.turns.get(this.youngest ?? -1)
    if (fifo === undefined || this.isClosed) return 0
    const state = new Int32Array(1)
    const startMs = realNowMs()
    let turns = 0
    for (let nowMs = startMs, activeMs = startMs; nowMs - startMs < BLOCKING_MS; nowMs = realNowMs()) {
      fs.readSync(this.fd, state, 0, state.byteLength, offsetOf(this.youngest!) + SLOT.state)
      if (state[0] === READY) turns += fs.writeSync(fifo, TURN)
      if (state[0] === READY || state[0] === RUNNING) activeMs = nowMs
      else if (!isInputExpected || nowMs - activeMs > NEXT_STATEMENT_MS) break
      Atomics.wait(napCell, 0, 0, NAP_MS.shortest)
    }
    return turns
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.threads.close()
    for (const fd of [this.fd, ...this.turns.values()]) fs.closeSync(fd)
  }

  private write(offset: number, values: NodeJS.ArrayBufferView): void {
    fs.writeSync(this.fd, values, 0, values.byteLength, offset)
  }

  /** Frees the slots of ended threads. @returns the others, oldest first; nothing if one was not watched yet */
  private readSlots(): Slot[] | undefined {
    const { table, threads } = this
    fs.readSync(this.fd, table, 0, HEAD.bytes, 0)
    const used = table.readInt32LE(HEAD.used)
    fs.readSync(this.fd, table, 0, offsetOf(used), 0)
    const slots: Slot[] = []
    for (let index = 0; index < used; index++) {
      const int = (field: number): number => table.readInt32LE(offsetOf(index) + field)
      const time = (field: number): number => table.readDoubleLE(offsetOf(index) + field)
      const tid = int(SLOT.tid)
      if (tid === 0) continue
      if (!threads.all.has(tid)) {
        // The child of a parent that has ended is in no list of children.
        if (threads.add(tid)) return undefined
        this.free(index)
      } else if (!threads.all.get(tid)!.isZombie) {
        const state = int(SLOT.state)
        const kind = state === NEW ? 'new' : state === BUSY ? 'busy' : 'woken'
        const isParked = state !== RUNNING
        const isReady = state === READY || (kind === 'woken' && int(SLOT.isNotified) !== 0)
        const dueUs = !isParked ? Number.POSITIVE_INFINITY : isReady ? this.nowUs : time(SLOT.deadline)
        const alarm = { alarmUs: time(SLOT.alarm), alarmPeriodUs: time(SLOT.period) }
        slots.push({ index, tid, serial: int(SLOT.serial), kind, isParked, dueUs, ...alarm })
      }
    }
    slots.sort((a, b) => a.serial - b.serial)
    this.youngest = slots.at(-1)?.index
    return slots
  }

  private free(index: number): void {
    this.write(offsetOf(index), Buffer.alloc(SLOT.bytes))
    // Closing the FIFO drops a turn that a killed thread left in it.
    if (this.turns.has(index)) fs.closeSync(this.turns.get(index)!)
    this.turns.delete(index)
  }

  /** Sends one alarm or gives one turn. @returns false if none is due */
  private wakeNext(slots: readonly Slot[]): boolean {
    this.nextDeadlineUs = deadlineOf(slots)
    if (this.nextDeadlineUs > this.nowUs) return false
    const alarmed = slots.find(slot => slot.alarmUs <= this.nowUs)
    if (alarmed) this.sendAlarm(alarmed)
    else this.giveTurn(slots.filter(slot => slot.dueUs <= this.nowUs))
    return true
  }

  private sendAlarm({ index, tid, alarmPeriodUs }: Slot): void {
    const nextUs = alarmPeriodUs > 0 ? this.nowUs + alarmPeriodUs : Number.POSITIVE_INFINITY
    this.write(offsetOf(index) + SLOT.alarm, Float64Array.of(nextUs))
    unlessEnded(() => process.kill(tid, 'SIGALRM'))
    this.threads.expectAwake(tid)
  }

  private giveTurn(due: readonly Slot[]): void {
    const { thread, slice } = this.interleaving?.next(due) ?? oldestFirst(due)
    const { index, tid } = thread
    if (slice !== this.slice) this.write(HEAD.slice, Int32Array.of(slice))
    this.slice = slice
    if (!this.turns.has(index)) this.turns.set(index, fs.openSync(join(this.folder, `turn-${index}`), 'r+'))
    fs.writeSync(this.turns.get(index)!, TURN)
    this.threads.expectAwake(tid)
  }

  private diagnose(limitMs: number): string {
    const busy = `the server was busy for ${limitMs / 1_000} real seconds`
    const advice = 'If it is only slow, raise the option "realLimit".'
    const awake = this.threads.describeAwake()
    if (awake === undefined) return `${busy}. ${advice}`
    if (awake.isStopped)
      return `its process "${awake.title}" was stopped by a signal or a debugger. To freeze a server, use pause().`
    const isHoldingUp = this.readSlots()?.some(slot => slot.dueUs <= this.nowUs)
    const poll = isHoldingUp
      ? ' Another of its threads waits for a turn. If the busy one polls memory for it, no limit helps: threads run one at a time.'
      : ' Virtual time stands while it computes, so no timeout ends an endless loop.'
    return `${busy}, in "${awake.title}".${poll} ${advice}`
  }

  /** A process that sleeps elsewhere than in the library may not have it, and would then follow real time. */
  private checkPreloaded(slots: readonly Slot[]): void {
    for (const pid of this.pids) {
      const slot = slots.find(each => each.tid === pid)
      // A process keeps its slot when it executes a program that ignores the preload.
      if (slot && (slot.isParked || !this.threads.lacksLibrary(pid, LIBRARY))) continue
      const name = unlessEnded(() => fs.readFileSync(`/proc/${pid}/comm`, 'latin1').trim())
      throw new Error(
        `${name} did not load ${LIBRARY}, so it cannot follow virtual time. Use a build that is linked dynamically to glibc and is not setuid, and a TMPDIR that is not mounted noexec.`,
      )
    }
  }
}
