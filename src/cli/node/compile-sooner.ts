/** How soon V8 compiles what a node runs: see {@link compileSooner}. */
import { setFlagsFromString } from 'node:v8'

/**
 * By the major version of Node. 20 counts the bytes of code that a function runs, later ones count its calls; those from 24 on have a second
 * compiler, which begins early enough.
 */
const FLAGS: Readonly<Record<number, string>> = {
  20: '--interrupt-budget=10000',
  22: '--invocation-count-for-turbofan=500',
}

/**
 * Lets V8 compile after some hundred calls what it would interpret for thousands. A call passes many small functions of the stack, and each takes ten times
 * as long before: a node that has just begun answered some hundred calls a second, for seconds. What V8 compiles is as fast as ever.
 */
export function compileSooner(version = process.versions.node): void {
  const flags = FLAGS[Number.parseInt(version, 10)]
  if (flags !== undefined) setFlagsFromString(flags)
}
