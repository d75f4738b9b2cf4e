/** The limits and the weight of a request. */
export { EVERYTHING } from './requests.ts'
export { weightOf, weightOfResult } from './weight.ts'
