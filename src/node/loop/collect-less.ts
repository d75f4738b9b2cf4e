/** Makes V8 collect a store's heap less often: see {@link collectLessOften}. */
import { fixV8Flag } from '../../stack/memory/v8-flags.ts'

/**
 * Lets the heap grow to four times its live size between full collections, the most that V8 itself chooses. A store
 * keeps its values and its log outside the heap. V8 counts that memory as growth, but sets its limit by the small heap
 * alone, so a busy follower would spend a quarter of its time on collections.
 */
export function collectLessOften(): void {
  fixV8Flag('heap-growing-percent', 300)
}
