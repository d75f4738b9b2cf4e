/** An incarnation is one start of one host's program. It follows the program's code through callbacks and promises. */
import { AsyncLocalStorage } from 'node:async_hooks'
import type { Node } from '../../node/node.ts'
import type { Random } from '../../stack/base/prng.ts'
import { after, microseconds } from '../../stack/base/time.ts'
import type { VirtualMachine } from '../sim/machine.ts'
import type { Site } from './site.ts'

/** After `exit` and `crash` the host's stack closes the program's sockets. After `power-off` peers get nothing. */
export type IncarnationEnd = 'exit' | 'crash' | 'power-off'

/** Records the end of a call for files. A call that failed has no result, but may have done a part of its work. */
// biome-ignore lint/suspicious/noExplicitAny: each call of Node's binding has another result
export type CallEnd = (outcome?: { result: any }) => void

/** The run of one seed, as its incarnations need it. */
export interface IncarnationOwner {
  /** Fails the test, with the name of the incarnation's host. */
  fail(error: unknown, incarnation: ProgramIncarnation): void
  /** Longest virtual time of one piece of a host's background work, in µs. */
  readonly workUs?: number
  /** Longest time that a message from this host now takes to another, in µs. */
  transitUsFrom?(name: string): number
  /** Counts one operation on which `workTime` has acted. A test with none gets a warning. */
  noteWork?(): void
  readonly site?: Site
  readonly disks?: {
    /** Called at the start of each call of Node's binding for files. */
    begin(incarnation: ProgramIncarnation, name: string, args: unknown[]): CallEnd | undefined
    /** Records that the host has data which a real power-off can lose, but a simulated one cannot. */
    noteUntracked(host: string, reason: string): void
  }
  /** Receives each call that changes files. */
  readonly crashPoints?: { meet(incarnation: ProgramIncarnation, isSynchronous: boolean): void }
}

const incarnations = new AsyncLocalStorage<ProgramIncarnation | undefined>()

/** Returns the incarnation of the running code, which may be dead. The test runner and the simulator have none. */
export const currentIncarnation = (): ProgramIncarnation | undefined => incarnations.getStore()

export const outsideIncarnations = <T>(work: () => T): T => incarnations.run(undefined, work)

/** Gives the running callback its incarnation back, after Node has dropped its async context. */
export const reenterIncarnation = (incarnation: ProgramIncarnation): void =>
  incarnations.enterWith(incarnation)

export class ProgramIncarnation {
  readonly name: string
  readonly machine: VirtualMachine
  /** The host's stack; null for the body of the test. */
  readonly node: Node | null
  readonly random: Random
  readonly owner: IncarnationOwner
  /** Time of the start on the machine's clock, in µs. */
  readonly startUs: number
  /** Time of the start on the machine's wall clock, in ms. */
  readonly startWallMs: number
  /** Functions that list the things for which the program waits, as "a connection to port 80". */
  readonly waits: (() => string[])[] = [() => (this.workCount > 0 ? ['background work'] : [])]
  isDead = false
  /** True once the program has ended itself. Its `catch` and `finally` blocks still run, but must change no file. */
  hasExited = false
  /** Counts the immediates and the pieces of background work that the program has begun. */
  activity = 0
  /** Receives errors that the program did not catch. */
  onUncaught = (error: unknown): void => this.onFatal(error)
  /** Receives the error that would end a real process. A supervisor may restart the program. */
  onFatal = (error: unknown): void => this.fail(error)
  /** Pieces of background work whose virtual time has not passed yet. */
  private workCount = 0
  private readonly endHandlers = new Set<(how: IncarnationEnd) => void>()

  constructor(parts: Pick<ProgramIncarnation, 'name' | 'machine' | 'node' | 'random' | 'owner'>) {
    this.name = parts.name
    this.machine = parts.machine
    this.node = parts.node
    this.random = parts.random
    this.owner = parts.owner
    this.startUs = this.machine.clock.now()
    this.startWallMs = this.machine.wallMs()
  }

  run<T>(work: () => T): T {
    return incarnations.run(this, work)
  }

  /** Delivers a callback to the program: at once, after its pause, or never if it is dead. */
  guard(work: () => void): void {
    if (this.isDead) return
    try {
      if (this.machine.isPaused)
        this.machine.nextTurn(
          deferred => this.guard(deferred),
          AsyncLocalStorage.bind(() => this.run(work)),
        )
      else this.run(work)
    } catch (error) {
      if (!this.isDead) this.run(() => this.onUncaught(error))
    }
  }

  /** True for a host whose background work takes virtual time. */
  get hasWorkTime(): boolean {
    return this.node !== null && Boolean(this.owner.workUs)
  }

  /** Calls back after the time that the seed chooses for a piece of background work, or at once if it takes none. */
  afterWorkTime(callback: () => void): void {
    this.activity++
    if (!this.hasWorkTime) return void callback()
    this.owner.noteWork?.()
    this.afterWork(1 + this.random.below(this.owner.workUs!), callback)
  }

  /** Calls back after background work of that many µs, which keeps the program running. */
  afterWork(us: number, callback: () => void): void {
    const bound = AsyncLocalStorage.bind(callback)
    this.workCount++
    this.machine.setAlarm(after(this.machine.clock.now(), microseconds(us)), () => {
      this.workCount--
      this.guard(bound)
    })
  }

  /** Calls back when the incarnation ends. @returns a function that cancels this */
  onEnd(handler: (how: IncarnationEnd) => void): () => void {
    this.endHandlers.add(handler)
    return () => this.endHandlers.delete(handler)
  }

  end(endKind: IncarnationEnd): void {
    if (this.isDead) return
    this.isDead = true
    for (const handler of this.endHandlers) this.run(() => handler(endKind))
    this.endHandlers.clear()
    this.waits.length = 0
  }

  /** Fails the test and ends the incarnation, even if the program catches errors. */
  fail(error: unknown): void {
    if (this.isDead) return
    outsideIncarnations(() => this.owner.fail(error, this))
    this.end('crash')
  }
}

/** Returns a function that gives each incarnation its own value, made at the first use. */
export function perIncarnation<T>(
  make: (incarnation: ProgramIncarnation) => T,
): (incarnation: ProgramIncarnation) => T {
  const values = new WeakMap<ProgramIncarnation, T>()
  return incarnation => values.getOrInsertComputed(incarnation, make)
}
