/** Lets a random crash wait for its host's calls that change files. By chance alone, it would seldom meet one. */
import type { Random } from '../../../stack/base/prng.ts'
import type { IncarnationEnd, ProgramIncarnation } from '../incarnation.ts'

/** A waiting crash strikes at one in this many calls, so that it reaches the later steps of a sequence too. */
const CALLS_PER_CRASH = 3

export class CrashPoints {
  private readonly waiting = new Map<
    string,
    { endKind: IncarnationEnd; random: Random; trigger: () => void }
  >()
  /** The incarnations that a crash has ended inside a synchronous call. */
  readonly crashed = new WeakSet<ProgramIncarnation>()

  /** The hosts that have changed a file so far. */
  readonly writers = new Set<string>()

  /** Resolves inside a call of the host, or else with `timeout`. */
  async wait(host: string, endKind: IncarnationEnd, random: Random, timeout: Promise<void>): Promise<void> {
    await Promise.race([
      timeout,
      new Promise<void>(trigger => this.waiting.set(host, { endKind, random, trigger })),
    ])
    this.waiting.delete(host)
  }

  /**
   * Notes a call that changes files. Only an exception can stop synchronous code, as in `process.exit()`. Its handlers
   * still run, so their calls are refused too.
   */
  meet(incarnation: ProgramIncarnation, isSynchronous: boolean): void {
    this.writers.add(incarnation.name)
    // An asynchronous call counts when it takes its time.
    if (isSynchronous && incarnation.hasWorkTime) incarnation.owner.noteWork?.()
    const crash = this.waiting.get(incarnation.name)
    if (crash && !incarnation.isDead && crash.random.below(CALLS_PER_CRASH) === 0) {
      crash.trigger()
      if (isSynchronous) incarnation.end(crash.endKind)
      if (isSynchronous) this.crashed.add(incarnation)
    }
    if (isSynchronous && incarnation.hasExited) throw new Error(`${incarnation.name} has exited`)
    if (isSynchronous && this.crashed.has(incarnation)) throw new Error(`${incarnation.name} has crashed`)
  }
}
