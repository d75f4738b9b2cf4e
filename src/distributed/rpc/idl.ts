/** The RPC language: reads `.x` files, and makes stubs from them. */
export { analyze, type InterfaceText } from './idl/analyze.ts'
export { generate } from './idl/generate.ts'
export type { IdlInterface, IdlProgram, ResolvedProcedure, ResolvedVersion, WireType } from './idl/model.ts'
export { formatProblem, locate, MAX_ERRORS, type Problem } from './idl/source.ts'
