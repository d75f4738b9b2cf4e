/**
 * Slowly rereads a journal's files from time to time. Corruption is thus found while the data is still in memory and can
 * be saved again. Otherwise only the next start would find it, when no copy is left.
 */
import type { TimeSource } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Journal } from '../journal/journal.ts'
import { isDamage } from '../journal/recover.ts'
import { staggerFactor } from './staggered.ts'

/** Longest interval between scrubs, in ms. */
const INTERVAL_MS = 24 * 3_600_000
/** Pause between snapshot parts or batches of log entries, in ms, to leave the disk to other work. */
const PAUSE_MS = 50
const BATCH_ENTRIES = 1_000

/** @returns whether to go on */
export type Pause = () => Promise<boolean>

/** @returns the damage found; null if there is none, or the data read is no longer needed */
export async function findDamage(journal: Journal, pause: Pause): Promise<StackError | null> {
  try {
    if (journal.snapshot !== null)
      for await (const _ of journal.readSnapshot()) if (!(await pause())) return null
    let entries = 0
    for await (const _ of journal.read()) if (++entries % BATCH_ENTRIES === 0 && !(await pause())) return null
  } catch (error) {
    if (isDamage(error)) return error as StackError
    // Not found means that a newer snapshot replaced the data meanwhile.
    if (!(error instanceof StackError && error.code === 'ERR_NOT_FOUND')) throw error
  }
  return null
}

export class Scrubber {
  private readonly time: TimeSource
  private readonly timer = new Timer(() => this.resume())
  private resume: () => void = () => {}
  private isStopped = false

  /** @param scrub - never fails; @param position - as `CommandLog.position` */
  constructor(time: Scrubber['time'], scrub: (pause: Pause) => Promise<void>, position = (): number => 0) {
    this.time = time
    void this.run(scrub, position)
  }

  private async run(scrub: (pause: Pause) => Promise<void>, position: () => number): Promise<void> {
    // The position is read halfway, since a node that starts does not know the members yet.
    while (
      (await this.wait(INTERVAL_MS / 2)) &&
      (await this.wait(INTERVAL_MS * (staggerFactor(position()) - 0.5)))
    )
      await scrub(() => this.wait(PAUSE_MS))
  }

  private wait(ms: number): Promise<boolean> {
    return new Promise(resolve => {
      this.resume = () => resolve(!this.isStopped)
      if (this.isStopped) return this.resume()
      this.time.timers.arm(this.timer, after(this.time.clock.now(), milliseconds(ms)))
    })
  }

  end(): void {
    this.isStopped = true
    this.time.timers.cancel(this.timer)
    this.resume()
  }
}
