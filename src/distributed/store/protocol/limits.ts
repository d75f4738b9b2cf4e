/** What a request may hold, and what it weighs. */
export { EVERYTHING } from './requests.ts'
export { weightOf, weightOfResult } from './weight.ts'
