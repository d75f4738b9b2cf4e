// How the TypeScript compiler is run. `scripts/test` loads this before any package is installed.

/** The compiler is written in Go. With rarer collections and one checker, it needs a third less processor time. */
export const COMPILER_ENVIRONMENT = { GOGC: '300' }
