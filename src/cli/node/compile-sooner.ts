/** How soon V8 compiles what a node runs: see {@link compileSooner}. */
import { setFlagsFromString } from 'node:v8'

/**
 * V8 flags by major Node version. Node 20 counts executed bytecode; later versions count calls. From 24 on, a second
 * compiler starts early enough without flags.
 */
const FLAGS: Readonly<Record<number, string>> = {
  20: '--interrupt-budget=10000',
  22: '--invocation-count-for-turbofan=500',
}

/**
 * Makes V8 compile a function after a few hundred calls instead of thousands. A call passes through many small
 * functions of the stack, and each is ten times slower when interpreted: a new node answered only a few hundred calls a
 * second, for seconds. The compiled code is as fast as before.
 */
export function compileSooner(version = process.versions.node): void {
  const flags = FLAGS[Number.parseInt(version, 10)]
  if (flags !== undefined) setFlagsFromString(flags)
}
