/** Makes V8 compile a node's code sooner: see {@link compileSooner}. */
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
 * Makes V8 compile a function after a few hundred calls instead of thousands. A request passes through many small
 * functions of the stack, each ten times slower when interpreted. Without this, a new node answered only a few hundred
 * requests per second during its first seconds. The compiled code is no slower.
 */
export function compileSooner(version = process.versions.node): void {
  const flags = FLAGS[Number.parseInt(version, 10)]
  if (flags !== undefined) setFlagsFromString(flags)
}
