/**
 * Takes one step of a world in each turn of Node's event loop, so that ticks, promises and immediates stay Node's own.
 * The clock jumps once none of them is left, and no other thread works for an incarnation.
 */
import { instant } from '../../stack/base/time.ts'
import type { VirtualTime } from '../sim/machine.ts'
import type { World, WorldDriver } from '../sim/world.ts'
import { currentIncarnation, outsideIncarnations, type ProgramIncarnation } from './incarnation.ts'
import { isRunnerImporting } from './internals.ts'

/** Saved, since the body of a test may switch fake timers on. */
const { setImmediate, setTimeout, clearTimeout, performance } = globalThis

/** Immediates and jobs take no time, up to this many turns in a row. Then polling must see the clock move. */
const FREE_TURNS = 10_000
const TURNS_PER_MS = 100
/** Longest run of turns for immediates outside incarnations: those of sockets end soon, the test runner's need not. */
const FOREIGN_TURNS = 16

/** The default of `UV_THREADPOOL_SIZE`. */
const POOL_THREADS = 4
const SYNC = /^fs\.f(?:data)?sync$/

/** Description of the only jobs that may need steps of the world. */
const OUTSIDE_WORK = 'outside work'

const LIMITS = { limitMs: 86_400_000, realLimitMs: 30_000, limitTurns: 1_000_000 }

/** Work that takes real time. Jobs run one at a time, so their effects and results have one order. */
interface RealJob {
  readonly description: string
  readonly incarnation: ProgramIncarnation | undefined
  /** Starts the work, which passes the delivery of its result to `finish`. */
  begin: ((finish: (deliver: () => void) => void) => void) | null
  deliver?: () => void
}

/** The driver that is running. Simulations take turns. */
export let activeDriver: Driver | undefined

export class Driver implements WorldDriver {
  /** Turns without work before a jump, for native code whose immediates no hook reports. */
  quietTurns = 0
  /** Work whose result cannot be kept back, with its description. The world takes no step meanwhile. */
  readonly freezes = new Map<unknown, string>()
  /**
   * Called before the clock moves, for an incarnation that has no job. The world is not idle if another incarnation
   * spins. A check returns true if it has run some code.
   */
  readonly idleChecks = new Map<ProgramIncarnation, (isWorldIdle: boolean) => boolean>()
  private readonly world: World
  private readonly limits: typeof LIMITS
  private readonly incarnations = new Set<ProgramIncarnation>()
  private readonly jobs: RealJob[] = []
  private readonly calls = { still: 0, until: 0 }
  private busy: ProgramIncarnation | undefined
  private isForeignBusy = false
  private quiet = 0
  /** Counts since the world was last idle. */
  private spins = 0
  private steps = 0
  private waitingSinceMs: number | null = null
  private isSelfLimited = false
  private wake: (() => void) | null = null
  private success: { value: unknown } | undefined
  private failure: { error: unknown } | undefined

  constructor(world: World, limits: Partial<typeof LIMITS> = {}) {
    this.world = world
    this.limits = { ...LIMITS, ...limits }
  }

  add(incarnation: ProgramIncarnation): void {
    this.incarnations.add(incarnation)
    incarnation.onEnd(() => this.incarnations.delete(incarnation))
  }

  /** Drives the world until the promise of `body` settles, or the run fails. */
  async run<T>(body: () => T | Promise<T>): Promise<T> {
    const time = this.world.setDriver(this)
    activeDriver = this
    await new Promise<void>(resolve => {
      const turn = (): void => {
        if (this.success || this.failure) return void resolve()
        try {
          const awaited = this.turn(time)
          if (awaited !== null) return void this.wait(awaited, turn)
        } catch (error) {
          this.fail(error)
        }
        this.waitingSinceMs = null
        const { isForeignBusy } = this
        setImmediate(turn)
        this.isForeignBusy = isForeignBusy
      }
      time.push(() => {
        const result = (async () => body())()
        result.then(
          value => (this.success = { value }),
          error => this.fail(error),
        )
      })
      outsideIncarnations(() => setImmediate(turn))
    })
    activeDriver = undefined
    this.world.setDriver(null)
    if (this.failure) throw this.failure.error
    return this.success!.value as T
  }

  /** Ends the run. The first failure counts, also in the turn in which the body returns. */
  fail(error: unknown): void {
    this.failure ??= { error }
  }

  /** Notes that the next turn of the event loop has work. */
  noteBusy(incarnation: ProgramIncarnation | undefined): void {
    if (incarnation === undefined) return void (this.isForeignBusy = true)
    this.busy = incarnation
    incarnation.activity++
  }

  queue(incarnation: ProgramIncarnation, description: string, begin: RealJob['begin']): void {
    incarnation.afterWorkTime(() =>
      this.jobs.splice(this.chooseJobIndex(incarnation, description), 0, {
        incarnation,
        description,
        begin,
      }),
    )
  }

  /** Chooses the index of a new job. It can overtake those of its host that would be in Node's thread pool with it. */
  private chooseJobIndex(incarnation: ProgramIncarnation, description: string): number {
    const { jobs } = this
    if (incarnation.node === null || incarnation.hasWorkTime) return jobs.length
    const indexes = [jobs.length]
    for (let i = jobs.length - 1; i >= 0 && indexes.length < POOL_THREADS; i--) {
      const job = jobs[i]!
      if (job.begin === null || job.description === OUTSIDE_WORK) break
      if (job.incarnation === incarnation) indexes.push(i)
    }
    // So the first seed already finds a sync that follows a write which is not awaited.
    if (SYNC.test(description) && this.world.seed % 2 === 1) return indexes.at(-1)!
    return indexes[indexes.length > 1 ? incarnation.random.below(indexes.length) : 0]!
  }

  /** Moves the matching jobs of an incarnation behind all others, unless they have begun. */
  postpone(incarnation: ProgramIncarnation, pattern: RegExp): void {
    const isLate = (job: RealJob): boolean =>
      job.incarnation === incarnation && job.begin !== null && pattern.test(job.description)
    this.jobs.sort((a, b) => Number(isLate(a)) - Number(isLate(b)))
  }

  queuePromise<T>(
    incarnation: ProgramIncarnation | undefined,
    description: string,
    work: () => T | Promise<T>,
  ): Promise<T> {
    return new Promise(resolve => {
      const begin: RealJob['begin'] = finish => {
        const result = (async () => work())()
        const settle = (): void => finish(() => resolve(result))
        result.then(settle, settle)
      }
      if (incarnation === undefined || description === OUTSIDE_WORK)
        this.jobs.push({ incarnation, description, begin })
      else this.queue(incarnation, description, begin)
    })
  }

  /** Runs `work` outside incarnations, once the world is at rest. The clock stands until it is done. */
  exclusive<T>(work: () => T | Promise<T>, incarnation = currentIncarnation()): Promise<T> {
    return this.queuePromise(incarnation, OUTSIDE_WORK, work)
  }

  /** Exempts a part of the running job from the limit of real time. It must end by itself if it makes no progress. */
  selfLimited<T>(work: Promise<T>): Promise<T> {
    this.isSelfLimited = true
    return work.finally(() => {
      this.isSelfLimited = false
      this.waitingSinceMs = null
    })
  }

  follow<T>(call: 'still' | 'until', promise: Promise<T>): Promise<T> {
    this.calls[call]++
    return promise.finally(() => this.calls[call]--)
  }

  /** Does the next thing. @returns the real work that must end first, if any */
  private turn(time: VirtualTime): string | null {
    if (this.freezes.size > 0) return [...this.freezes.values()].join(', ')
    const { busy, isForeignBusy, calls } = this
    this.busy = undefined
    this.isForeignBusy = false
    // A graceful stop of a node takes virtual time, in which the other jobs go on.
    const job = calls.until > 0 ? this.jobs.find(each => each.description !== OUTSIDE_WORK) : this.jobs[0]
    if (job?.begin === null && job.description !== OUTSIDE_WORK) return this.advance(job, time)
    if (this.step(time)) return null
    if (busy !== undefined) {
      this.quiet = 0
      if (job?.begin !== null && !this.spin(busy, time)) return null
    } else if (this.quiet++ < (isForeignBusy ? FOREIGN_TURNS : this.quietTurns)) return null
    if (job !== undefined) return this.advance(job, time)
    if (calls.still > 0 || time.isHeld) return 'the start or end of a node'
    if (isRunnerImporting()) return 'an import() of the test'
    if (busy !== undefined) return null
    if (this.checkIdle(true)) return null
    this.spins = 0
    this.jump(time, Number.POSITIVE_INFINITY)
    // Alarms mostly just queue a task, which needs no turn in between.
    if (this.step(time)) this.step(time)
    return null
  }

  private checkIdle(isWorldIdle: boolean): boolean {
    for (const [incarnation, check] of this.idleChecks)
      if (!this.jobs.some(job => job.incarnation === incarnation) && check(isWorldIdle)) return true
    return false
  }

  private step(time: VirtualTime): boolean {
    if (!time.step()) return false
    this.quiet = 0
    if (++this.steps > this.limits.limitTurns)
      throw this.stuckError(
        `the hosts took ${this.limits.limitTurns} steps at one instant. Give their links a delay`,
      )
    return true
  }

  /** Begins a job, or delivers its result. @returns its description while it runs */
  private advance(job: RealJob, time: VirtualTime): string | null {
    const { begin, incarnation } = job
    job.begin = null
    if (begin !== null && incarnation?.isDead) job.deliver = () => {}
    else
      begin?.(deliver => {
        job.deliver = deliver
        this.wake?.()
      })
    if (job.deliver === undefined)
      return incarnation ? `${job.description} of ${incarnation.name}` : job.description
    this.jobs.splice(this.jobs.indexOf(job), 1)
    this.quiet = 0
    if (incarnation === undefined) job.deliver()
    else {
      this.spin(incarnation, time)
      incarnation.guard(job.deliver)
    }
    return null
  }

  /** Charges an incarnation for a turn. @returns whether other work is due, although the incarnation is still busy */
  private spin(incarnation: ProgramIncarnation, time: VirtualTime): boolean {
    if (++this.spins > this.limits.limitTurns)
      throw new Error(
        `${incarnation.name} spins: it kept the event loop busy for ${this.limits.limitTurns} turns. Let it wait for a timer or an event.`,
      )
    if (this.spins % TURNS_PER_MS !== 0) return false
    const isHeld = this.calls.still > 0 || time.isHeld || isRunnerImporting()
    if (this.spins > FREE_TURNS && !isHeld && !this.checkIdle(false)) this.jump(time, time.now() + 1_000)
    return true
  }

  private jump(time: VirtualTime, latest: number): void {
    this.world.onIdle?.()
    const at = Math.min(time.pollAt() ?? latest, latest)
    if (at === Number.POSITIVE_INFINITY) throw this.stuckError('all hosts wait for ever')
    const { limitMs } = this.limits
    if (time.elapsed + at - time.now() > limitMs * 1_000)
      throw this.stuckError(
        `the test is not done within ${limitMs / 1_000} s of virtual time. Unless it waits for ever, raise the option "limit"`,
      )
    this.steps = 0
    time.moveTo(instant(at))
  }

  /** Calls back when a job ends, or after a real millisecond: other work does not report its end. */
  private wait(description: string, turn: () => void): void {
    const { realLimitMs } = this.limits
    this.waitingSinceMs ??= performance.now()
    if (!this.isSelfLimited && performance.now() - this.waitingSinceMs > realLimitMs)
      throw new Error(
        `the virtual clock did not advance for ${realLimitMs / 1_000} real seconds, waiting for ${description}. Such work must not wait for a timer or a host. If it is only slow, raise the option "realLimit".`,
      )
    this.wake = () => {
      this.wake = null
      clearTimeout(timer)
      outsideIncarnations(() => setImmediate(turn))
    }
    const timer = setTimeout(this.wake, 1)
  }

  /** @returns an error that lists the things for which each incarnation waits */
  stuckError(problem: string): Error {
    const lines = [...this.incarnations].map(({ name, machine, waits }) => {
      const all = [...new Set(waits.flatMap(list => list()))].join('; ') || 'no timer and no socket'
      return `\n  ${name} ${machine.isPaused ? 'is paused, and ' : ''}waits for ${all}`
    })
    return new Error(`${problem}.${lines.join('')}`)
  }
}
