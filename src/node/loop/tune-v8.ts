/** Sets when V8 compiles a node's code, and when it collects its heap. */
import { fixV8Flag } from '../../stack/memory/v8-flags.ts'

/**
 * Makes a new node reach its full speed sooner. Call it once the node's code is loaded: after a change of flags, V8
 * rejects cached code.
 */
export function tuneCompiler(): void {
  // Maglev compiles early and cheaply. At TurboFan's default of 3,000, compiling takes over a third of a CPU in the first
  // second, and the first bare ACK or close discards much of that work: V8 deoptimizes at every branch that had not run
  // yet. A much higher count leaves an HTTP server in the same process slower for its first 200,000 requests.
  fixV8Flag('invocation-count-for-turbofan', 12_000)
  // Some seconds after the start, V8 compacts the heap twice. The second time costs as much as the first, and frees
  // next to nothing.
  fixV8Flag('memory-reducer-gc-count', 1)
}

/**
 * Lets the heap grow to four times its live size between full collections, the most that V8 itself chooses. A store
 * keeps its values and its log outside the heap. V8 counts that memory as growth, but sets its limit by the small heap
 * alone, so a busy follower would spend a quarter of its time on collections.
 */
export function collectLessOften(): void {
  fixV8Flag('heap-growing-percent', 300)
}
