/** Lets a drawn crash wait for its host's calls that change files. By chance alone, it would seldom meet one. */
import type { Random } from '../../../stack/base/prng.ts'
import type { Life, LifeEnd } from '../life.ts'

/** A waiting crash strikes at one in this many calls, so that it reaches the later steps of a sequence too. */
const CALLS_PER_STRIKE = 3

export class CrashPoints {
  private readonly waiting = new Map<string, { how: LifeEnd; random: Random; strike: () => void }>()
  /** The lives that a crash has ended inside a synchronous call. */
  readonly struck = new WeakSet<Life>()

  /** The hosts that have changed a file so far. */
  readonly writers = new Set<string>()

  /** Resolves inside a call of the host, or else with `timeout`. */
  async wait(host: string, how: LifeEnd, random: Random, timeout: Promise<void>): Promise<void> {
    await Promise.race([
      timeout,
      new Promise<void>(strike => this.waiting.set(host, { how, random, strike })),
    ])
    this.waiting.delete(host)
  }

  /**
   * Notes a call that changes files. Only an exception can stop synchronous code, as in `process.exit()`. Its handlers
   * still run, so their calls are refused too.
   */
  meet(life: Life, isSynchronous: boolean): void {
    this.writers.add(life.name)
    // An asynchronous call counts when it takes its time.
    if (isSynchronous && life.hasWorkTime) life.owner.noteWork?.()
    const crash = this.waiting.get(life.name)
    if (crash && !life.isDead && crash.random.below(CALLS_PER_STRIKE) === 0) {
      crash.strike()
      if (isSynchronous) life.end(crash.how)
      if (isSynchronous) this.struck.add(life)
    }
    if (isSynchronous && life.hasExited) throw new Error(`${life.name} has exited`)
    if (isSynchronous && this.struck.has(life)) throw new Error(`${life.name} has crashed`)
  }
}
