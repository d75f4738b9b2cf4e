import { onTestFinished } from 'vitest'
import type { Instant } from '../../src/stack/base/time.ts'
import { ImpairSide } from '../../src/stack/module/impair/impair-side.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'

/**
 * Counts the bytes that `impair` copies during this test when packets arrive: the headers of the super-packets that it
 * splits, as a device would. The link must have a delay, so that no other module runs meanwhile.
 */
export function countSplitCopies(): { bytes: number } {
  const counted = { bytes: 0 }
  const { arrive } = ImpairSide.prototype
  ImpairSide.prototype.arrive = function (mp: Mblk, now: Instant): void {
    const { stack } = mp.dblk.arena.copies
    const others = stack.bytes - counted.bytes
    arrive.call(this, mp, now)
    counted.bytes = stack.bytes - others
  }
  onTestFinished(() => {
    ImpairSide.prototype.arrive = arrive
  })
  return counted
}
