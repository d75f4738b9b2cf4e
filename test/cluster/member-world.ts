/** Members of a cluster on machines of their own, with a store on another one. Between them are links that a test cuts, each way for itself. */

import { Cluster } from '../../src/distributed/cluster/cluster.ts'
import { Member, type MemberOptions, type Piece, type View } from '../../src/distributed/cluster/index.ts'
import { Mirror } from '../../src/distributed/cluster/mirror.ts'
import { clusterKeys } from '../../src/distributed/cluster/names.ts'
import { successors } from '../../src/distributed/cluster/views.ts'
import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import { type StoreApi, StoreClient } from '../../src/distributed/store/client/client.ts'
import { isUnavailable } from '../../src/distributed/store/client/unavailable.ts'
import type { VirtualMachine } from '../../src/lab/sim/machine.ts'
import { delay } from '../../src/stack/base/delay.ts'
import { StackError } from '../../src/stack/base/errors.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { after, milliseconds } from '../../src/stack/base/time.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'
import { Site } from '../store/site.ts'

/** As a client on a network has it. */
const TIMEOUT_MS = 10_000
/** What is cut off is sent again so often. */
const RESEND_MS = 200
const WORK_MS = 50
const LOOK_MS = 20

/** The way between a member and the store. */
export interface Link {
  delayMs: number
  /** To the store, and back. */
  isCut: [there: boolean, back: boolean]
}

/** One start of a program. */
export interface Process {
  readonly name: string
  readonly machine: VirtualMachine
  readonly link: Link
  readonly member: Member
  /** As this program reaches it. */
  readonly store: StoreClient
  readonly runs: Set<Piece>
  readonly views: View[]
}

export class MemberWorld {
  readonly site: Site
  readonly random: Prng
  /** All that were started, and did not die. */
  readonly processes = new Map<string, Process>()
  readonly problems: string[] = []
  /** By number. */
  readonly views = new Map<number, string>()
  /** Told of each begin of a piece. */
  onBegin: (process: string, piece: Piece) => void = () => {}
  private readonly numbers = new Map<string, { number: bigint; process: Process }>()
  private starts = 0
  /** Of each call that is not answered: its connection is reset. */
  private readonly open = new Set<() => void>()

  /** Told when the store has removed a member. */
  onGone: () => void = () => {}
  /** Whether the test itself writes old values of pieces. */
  putsOldValues = false
  /** Whether {@link run} returns at the first problem. A broken cluster may be very busy, and so slow to simulate. */
  stopsAtProblem = false
  /** How long a program takes to return, at the most. */
  returnMs = 0
  /** Between an end of the store and its next start, it answers nobody. */
  isStoreUp = true
  /** As the store has it. */
  readonly cluster = new Cluster(clusterKeys('c'), new XdrBytes())

  private constructor(seed: number) {
    this.site = new Site(seed)
    this.random = new Prng(seed)
  }

  static async open(seed = 1): Promise<MemberWorld> {
    const made = new MemberWorld(seed)
    const { site, cluster } = made
    await site.open()
    const mirror = new Mirror(site.client, site.time, cluster)
    let count = 0
    mirror.listen(() => {
      if (cluster.registered.size < count) made.onGone()
      count = cluster.registered.size
      // Members recover from an old value, which would hide that one of them wrote it.
      for (const { name, owner, isStale } of cluster.pieces.values())
        if (isStale && owner !== 0n && !made.putsOldValues) made.fail(`${name} has an old number`)
    })
    void mirror.run()
    return made
  }

  member(name: string): Member {
    return this.processes.get(name)!.member
  }

  /** Who becomes master, in order: the present one is the first, unless another is better. */
  successors(): string[] {
    return successors(this.cluster).map(({ name }) => name)
  }

  get world() {
    return this.site.world
  }

  start(name: string, options: Partial<MemberOptions> = {}, weight = 1): Process {
    const machine = this.world.machine(`${name}-${++this.starts}`)
    const link: Link = { delayMs: 1, isCut: [false, false] }
    const time = { clock: machine.clock, timers: createTimers(machine) }
    const store = new StoreClient(this.through(link, machine))
    const views: View[] = []
    const onView = (view: View): void => {
      const text = JSON.stringify(view, (_, value) => (typeof value === 'bigint' ? `${value}` : value))
      const last = views.at(-1)
      if (last !== undefined && view.number !== last.number + 1)
        this.fail(`${name} hears of view ${view.number} after ${last.number}`)
      if ((this.views.get(view.number) ?? text) !== text) this.fail(`there are two views ${view.number}`)
      this.views.set(view.number, text)
      views.push(view)
    }
    const member = new Member(store, time, { cluster: 'c', name, address: `at ${name}`, onView, ...options })
    const process: Process = { name, machine, link, member, store, runs: new Set(), views }
    this.processes.set(name, process)
    const program = async (piece: Piece): Promise<void> => {
      if ([...process.runs].some(run => run.name === piece.name))
        this.fail(`${name} does ${piece.name} twice`)
      process.runs.add(piece)
      this.onBegin(name, piece)
      while (!piece.signal.aborted) {
        if (piece.remainingMs > 0) this.act(process, piece)
        await delay(time, WORK_MS)
      }
      // It cleans up.
      await delay(time, this.random.below(this.returnMs + 1))
      process.runs.delete(piece)
    }
    if (weight > 0) void member.work('w', program, { weight }).catch(() => {})
    return process
  }

  /** What a resource sees that is not in the store: it must never hear of a former owner again. */
  private act(process: Process, { name, number }: Piece): void {
    const last = this.numbers.get(name)
    if (last !== undefined && (number < last.number || (number === last.number && last.process !== process)))
      this.fail(
        `${process.name} works on ${name} by number ${number} after ${last.process.name} by ${last.number}`,
      )
    this.numbers.set(name, { number, process })
  }

  /** Nothing of it runs any more, and nobody hears of it. */
  kill(name: string): void {
    const process = this.processes.get(name)!
    process.machine.isPaused = true
    process.link.isCut = [true, true]
    this.processes.delete(name)
  }

  /** The store's machine loses its power for a while. */
  async restartStore(downMs: number): Promise<void> {
    this.isStoreUp = false
    this.site.store.abandon()
    this.site.disk.losePower()
    await this.run(downMs)
    await this.site.open()
    this.isStoreUp = true
    for (const reset of [...this.open]) reset()
  }

  fail(problem: string): void {
    if (this.problems.length < 20) this.problems.push(`${this.world.nowMs} ms: ${problem}`)
  }

  /** Who may act at this moment: one at the most for each piece, and one master. */
  check(): void {
    const awake = [...this.processes.values()].filter(({ machine }) => !machine.isPaused)
    const masters = awake.filter(({ member }) => member.isMaster).map(({ name }) => name)
    if (masters.length > 1) this.fail(`masters: ${masters}`)
    const workers = new Map<string, string>()
    // Until its program has returned, or its member has dropped out.
    for (const { name, runs } of awake)
      for (const piece of runs)
        if (piece['session'].lease.remainingMs > 0) {
          if (workers.has(piece.name)) this.fail(`${piece.name} at ${workers.get(piece.name)} and ${name}`)
          workers.set(piece.name, name)
        }
  }

  /** Lets time pass, and looks often. */
  async run(ms: number, everyMs = LOOK_MS): Promise<void> {
    for (let left = ms; left > 0; left -= everyMs) {
      if (this.stopsAtProblem && this.problems.length > 0) return
      await this.world.run(Math.min(left, everyMs))
      this.check()
    }
  }

  get nowMs(): number {
    return this.world.nowMs
  }

  delay(ms: number): Promise<void> {
    return this.world.delay(ms)
  }

  /** As `World.until`, with the checks of {@link run}. */
  async until<T>(promise: Promise<T>, limitMs?: number): Promise<T> {
    let isOver = false
    const look = (): void => {
      this.check()
      if (!isOver) this.world.at(this.nowMs + LOOK_MS, look)
    }
    look()
    return this.world.until(promise, limitMs).finally(() => (isOver = true))
  }

  /** Who does which piece. */
  get work(): Record<string, string[]> {
    const found: Record<string, string[]> = {}
    for (const { name, runs } of this.processes.values())
      found[name] = [...runs].filter(({ remainingMs }) => remainingMs > 0).map(piece => piece.name)
    return found
  }

  /** The store as a program on a machine has it. */
  private through(link: Link, machine: VirtualMachine): StoreApi {
    const call = <T>(act: () => T | Promise<T>, waitMs = 0): Promise<T> =>
      new Promise((resolve, reject) => {
        const limitMs = waitMs + TIMEOUT_MS
        const end = this.world.nowMs + limitMs
        const fail = (code: 'ERR_TIMED_OUT' | 'ERR_CONN_RESET'): void =>
          reject(new StackError(code, 'the store does not answer'))
        const timeout = machine.setAlarm(after(machine.clock.now(), milliseconds(limitMs)), () =>
          fail('ERR_TIMED_OUT'),
        )
        const send = (way: 0 | 1, arrived: () => void): void => {
          const { nowMs } = this.world
          if (nowMs > end) return void this.open.delete(reset)
          if (link.isCut[way] || !this.isStoreUp) this.world.at(nowMs + RESEND_MS, () => send(way, arrived))
          else this.world.at(nowMs + link.delayMs * (0.5 + this.random.unit()), arrived)
        }
        const answer = (done: () => void): void =>
          send(1, () => {
            this.open.delete(reset)
            const settle = (): void => {
              machine.cancelAlarm(timeout)
              done()
            }
            machine.soon(settle, undefined)
          })
        const reset = (): void => answer(() => fail('ERR_CONN_RESET'))
        this.open.add(reset)
        send(0, () => {
          void (async () => act())().then(
            value => answer(() => resolve(value)),
            error => answer(() => reject(error)),
          )
        })
      })
    const { api } = this.site.client
    const unused = (): never => {
      throw new Error('members do not use this')
    }
    return {
      txn: argument => call(() => api.txn(argument)),
      grant: argument => call(() => api.grant(argument)),
      renew: argument => call(() => api.renew(argument)),
      release: argument => call(() => api.release(argument)),
      changes: argument => call(() => api.changes(argument), argument.waitMs),
      status: () => call(() => api.status()),
      compact: unused,
      together: unused,
      among: unused,
      isAway: isUnavailable,
    }
  }
}
