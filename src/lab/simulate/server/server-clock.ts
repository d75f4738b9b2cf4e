/** Sets the clocks of a real server, and gives its threads their turns, one at a time. */
import * as fs from 'node:fs'
import { join } from 'node:path'
import { Prng, seedOf } from '../../../stack/base/prng.ts'
import { findPreloadLibrary } from '../../../stack/host/preload-library.ts'
import type { ServerOwner } from './description.ts'
import { type ServerPace, ServerTable, type ThreadSlot } from './server-table.ts'
import { ServerThreads, unlessEnded } from './server-threads.ts'
import { Interleaving, oldestFirst } from './turn-order.ts'

/** Saved, since a simulation replaces them. */
const { setImmediate } = globalThis
const realNowMs = performance.now.bind(performance)

const LIBRARY = 'server-clock.so'

/** Longest time for which the wait for a server blocks the event loop. */
const BLOCKING_MS = 20
const SLEEP_MS = { shortest: 0.01, longest: 1 }
/** Time in which a client that loads data usually sends its next statement. */
const NEXT_STATEMENT_MS = 2
const sleepCell = new Int32Array(new SharedArrayBuffer(4))

const earliestDeadline = (slots: readonly ThreadSlot[]): number =>
  Math.min(...slots.map(slot => Math.min(slot.dueUs, slot.alarmUs)))

export class ServerClock {
  /** Variables for the server's environment. */
  readonly env: Record<string, string>
  /** Monotonic time of the server's next timer after {@link runUntilIdle}, in µs. */
  nextDeadlineUs = Number.POSITIVE_INFINITY
  private readonly table: ServerTable
  private readonly threads: ServerThreads
  private readonly seed: string
  private pace: ServerPace | undefined
  private interleaving: Interleaving | undefined
  /** Index of the slot of the newest thread, when the server was last at rest. */
  private newestSlot: number | undefined
  private nowUs = 0
  private isClosed = false

  /** @param seed - source of the server's random numbers; each start needs another */
  constructor(folder: string, seed: string, owner?: ServerOwner) {
    const library = join(folder, LIBRARY)
    this.seed = seed
    this.threads = new ServerThreads(owner)
    this.env = { LD_PRELOAD: library, PUTNEXT_CLOCK: folder }
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    // The server's user may be unable to read the package.
    fs.copyFileSync(findPreloadLibrary(LIBRARY, 'real servers need'), library)
    this.table = new ServerTable(folder, seed)
    if (owner) for (const path of [library, this.table.path, folder]) fs.chownSync(path, owner.uid, owner.gid)
  }

  /** Real ids of the server's live processes after {@link runUntilIdle}. */
  get pids(): number[] {
    const live = [...this.threads.all.values()].filter(thread => !thread.isZombie)
    return [...new Set(live.map(thread => thread.pid))]
  }

  set(wallUs: number, monotonicUs: number): void {
    this.nowUs = Math.floor(monotonicUs)
    this.table.setTime(Math.floor(wallUs), this.nowUs)
  }

  /** From now on, processes that are due together interrupt each other. */
  overlap(pace: ServerPace): void {
    this.interleaving = new Interleaving(new Prng(seedOf(0, this.seed)))
    this.pace = pace
    this.table.setPace(pace)
  }

  /** Releases the threads that wait for the end of a slow start. @returns false if that has passed */
  endStart(): boolean {
    const { pace, table, nowUs } = this
    if (this.isClosed || pace === undefined || pace.startedUs <= nowUs) return false
    for (const { index, kind, dueUs } of table.read(nowUs))
      if (kind === 'busy' && dueUs === pace.startedUs) table.setDeadline(index, nowUs)
    this.pace = { ...pace, startedUs: nowUs }
    table.setPace(this.pace)
    return true
  }

  /** Lets the server whose first process is `pid` run, until it has nothing left to do at this instant. */
  async runUntilIdle(pid: number, limitMs: number): Promise<void> {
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
      Atomics.wait(sleepCell, 0, 0, Math.min(SLEEP_MS.shortest + nowMs - turnMs, SLEEP_MS.longest))
    }
  }

  /** If all threads sleep and none is due, returns the monotonic time of each one's next timer in µs, by its serial. */
  idleDeadlines(): Map<number, number> | undefined {
    const slots = this.threads.areAsleep() ? this.readSlots() : undefined
    if (slots === undefined || earliestDeadline(slots) <= this.nowUs) return undefined
    return new Map(slots.map(slot => [slot.serial, earliestDeadline([slot])]))
  }

  /**
   * For a short time, gives the newest thread a turn whenever a client has woken it. No other thread gets one, so this
   * needs no proof that all sleep, which costs more than a small statement. @returns the number of turns
   */
  serveNewest(isInputExpected: boolean): number {
    const { table, newestSlot: youngest = -1 } = this
    if (this.isClosed || !table.hasHadTurn(youngest)) return 0
    const startMs = realNowMs()
    let turns = 0
    for (let nowMs = startMs, activeMs = startMs; nowMs - startMs < BLOCKING_MS; nowMs = realNowMs()) {
      const state = table.stateOf(youngest)
      if (state === 'ready') {
        table.giveTurn(youngest, 0)
        turns++
      }
      if (state === 'ready' || state === 'running') activeMs = nowMs
      else if (!isInputExpected || nowMs - activeMs > NEXT_STATEMENT_MS) break
      Atomics.wait(sleepCell, 0, 0, SLEEP_MS.shortest)
    }
    return turns
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.threads.close()
    this.table.close()
  }

  /** Frees the slots of ended threads. @returns the others, oldest first; nothing if one was not watched yet */
  private readSlots(): ThreadSlot[] | undefined {
    const { table, threads } = this
    const slots: ThreadSlot[] = []
    for (const slot of table.read(this.nowUs)) {
      const thread = threads.all.get(slot.tid)
      // The child of a parent that has ended is in no list of children.
      if (!thread && threads.add(slot.tid)) return undefined
      if (!thread) table.free(slot.index)
      else if (!thread.isZombie) slots.push(slot)
    }
    slots.sort((a, b) => a.serial - b.serial)
    this.newestSlot = slots.at(-1)?.index
    return slots
  }

  /** Sends one alarm or gives one turn. @returns false if none is due */
  private wakeNext(slots: readonly ThreadSlot[]): boolean {
    this.nextDeadlineUs = earliestDeadline(slots)
    if (this.nextDeadlineUs > this.nowUs) return false
    const alarmed = slots.find(slot => slot.alarmUs <= this.nowUs)
    if (alarmed) this.sendAlarm(alarmed)
    else this.giveTurn(slots.filter(slot => slot.dueUs <= this.nowUs))
    return true
  }

  private sendAlarm({ index, tid, alarmPeriodUs }: ThreadSlot): void {
    const nextUs = alarmPeriodUs > 0 ? this.nowUs + alarmPeriodUs : Number.POSITIVE_INFINITY
    this.table.setAlarm(index, nextUs)
    unlessEnded(() => process.kill(tid, 'SIGALRM'))
    this.threads.expectAwake(tid)
  }

  private giveTurn(due: readonly ThreadSlot[]): void {
    const { thread, slice } = this.interleaving?.next(due) ?? oldestFirst(due)
    this.table.giveTurn(thread.index, slice)
    this.threads.expectAwake(thread.tid)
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
  private checkPreloaded(slots: readonly ThreadSlot[]): void {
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
