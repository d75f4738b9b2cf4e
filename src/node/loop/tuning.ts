/** Settings of V8 for a process that is one node. */
export { collectLessOften } from './collect-less.ts'
export { compileSooner } from './compile-sooner.ts'
