/** Writes through a kept view of a block's memory. No call is involved, so a running node cannot notice them. */
import { seconds } from '../../base/time.ts'
import { blocksOf } from '../../packet/verify/snapshot.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Dblk, Mblk } from '../../streams/mblk/mblk.ts'
import type { Check } from './compliance-bench.ts'
import { expectNoFault, KEPT_VIEW } from './compliance-cause.ts'
import { ModuleMistake } from './compliance-error.ts'
import { inBothDirections } from './compliance-flow.ts'

/** Number of messages in each direction. */
const MESSAGES = 24
/** Most messages that are kept for comparison. A module with a timer may make any number. */
const HELD_MAX = 256
/** Time for the module's timers to run. */
const PAUSE = seconds(1)

/** Blocks with the bytes that they must keep. */
type BlockSnapshots = (readonly [dblk: Dblk, view: Uint8Array, copy: Buffer])[]

function snapshotBlocks(mp: Mblk): BlockSnapshots {
  return blocksOf(mp).map(({ dblk, rptr, wptr }) => {
    const view = dblk.bytes.subarray(rptr, wptr)
    return [dblk, view, Buffer.from(view)]
  })
}

/** Whether the memory of a freed block now belongs to blocks of another size. */
function isResized({ arena, split, base, lim }: Dblk): boolean {
  const partBytes = arena.partBytesAt(base)
  return partBytes === 0 ? split !== null && split.whole.ref > 0 : partBytes !== lim - base
}

/** The test's arena fills a freed block with one value. */
function isPoisonOverwritten(dblk: Dblk): boolean {
  const { ref, sizeClass, bytes, base, lim } = dblk
  if (ref > 0 || sizeClass === null || isResized(dblk)) return false
  return Buffer.compare(bytes.subarray(base + 1, lim), bytes.subarray(base, lim - 1)) !== 0
}

const lateWriteError = (dblk: Dblk, when: string): ModuleMistake =>
  new ModuleMistake(`the module writes to a message after ${when}. ${KEPT_VIEW}`, { block: [dblk, 'viewed'] })

export const memoryCases: Readonly<Record<string, Check>> = {
  'a message that was passed on or freed is not written to': inBothDirections((bench, { from, to }) => {
    // All are allocated first, so that no freed block is used again, which would hide a write.
    const messages = Array.from({ length: MESSAGES }, (_, index) => bench.message(index))
    const sent = messages.map(({ dblk }) => dblk)
    const passed = new Set<Dblk>()
    const held: Mblk[] = []
    const expected: BlockSnapshots = []
    to.answer = mp => {
      passed.add(mp.dblk)
      if (held.length === HELD_MAX) return freemsg(mp)
      held.push(mp)
      expected.push(...snapshotBlocks(mp))
    }
    const expectUntouched = (): void => {
      expectNoFault(bench.test)
      const dblk =
        expected.find(([, view, copy]) => !copy.equals(view))?.[0] ?? sent.find(isPoisonOverwritten)
      if (dblk !== undefined)
        throw lateWriteError(dblk, passed.has(dblk) ? 'it has passed it on' : 'it has freed it')
    }
    // The second half meets the blocks of the first half in the freed state.
    for (const half of [messages.slice(0, MESSAGES / 2), messages.slice(MESSAGES / 2)]) {
      for (const mp of half) {
        from.send(mp)
        bench.settle()
        expectUntouched()
      }
      bench.test.advance(PAUSE)
      expectUntouched()
      expected.length = 0
      for (const mp of held.splice(0)) freemsg(mp)
    }
    to.answer = null
    from.discard()
  }),
}
