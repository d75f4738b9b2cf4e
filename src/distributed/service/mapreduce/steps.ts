/** The steps of a user's job: to load and to call them. */
export { argumentsOf, type Functions, shellWordIn } from './functions.ts'
export { loadSteps } from './load-steps.ts'
export { isProgram } from './program.ts'
