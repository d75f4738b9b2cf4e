/** Sets when V8 compiles a node's code: see {@link tuneCompiler}. */
import { fixV8Flag } from '../../stack/memory/v8-flags.ts'

/** V8 flags by major Node version. Node 20 counts executed bytecode; later versions count calls. */
const FLAGS: Readonly<Record<number, readonly [name: string, value: number]>> = {
  // Without Maglev, a function stays ten times slower until TurboFan has compiled it, and a request passes through many
  // small functions. So compile after a few hundred calls instead of thousands.
  20: ['interrupt-budget', 10_000],
  22: ['invocation-count-for-turbofan', 500],
  // Maglev compiles early and cheaply. At TurboFan's default of 3,000, compiling takes over a third of a CPU in the first
  // second, and the first bare ACK or close discards much of that work: V8 deoptimizes at every branch that had not run
  // yet. A much higher count leaves an HTTP server in the same process slower for its first 200,000 requests.
  24: ['invocation-count-for-turbofan', 12_000],
  26: ['invocation-count-for-turbofan', 12_000],
}

/**
 * Makes a new node reach its full speed sooner. Call it once the node's code is loaded: after a change of flags, V8
 * rejects cached code.
 */
export function tuneCompiler(version = process.versions.node): void {
  const major = Number.parseInt(version, 10)
  const flag = FLAGS[major]
  if (flag === undefined) return
  fixV8Flag(...flag)
  // Some seconds after the start, V8 compacts the heap twice. The second time costs as much as the first, and frees
  // next to nothing. Node 20 lacks the flag.
  if (major > 20) fixV8Flag('memory-reducer-gc-count', 1)
}
