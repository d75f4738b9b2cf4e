/** What the process at one end of a benchmark is made of. */

export * from '../harness/loads.ts'
export type { EndCopies } from './end-types.ts'
export { Meter, type Used, type Window } from './meter.ts'
export { openStack, type StackOptions } from './stack.ts'
