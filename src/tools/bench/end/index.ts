/** The stack, the loads and the meter of the process at one end of a benchmark. */

export * from '../harness/loads.ts'
export type { EndCopies } from './end-types.ts'
export { Meter, type Used, type Window } from './meter.ts'
export { openStack, type StackOptions } from './stack.ts'
