/** Makes V8 collect a store's heap less often: see {@link collectLessOften}. */
import { setFlagsFromString } from 'node:v8'

/**
 * Lets the heap grow to four times its live size between full collections, the most that V8 itself chooses. A store
 * keeps its values and its log outside the heap. V8 counts that memory as growth, but sets its limit by the small heap
 * alone, so a busy follower would spend a quarter of its time on collections.
 */
export function collectLessOften(): void {
  setFlagsFromString('--heap-growing-percent=300')
}
