/** The keys with their history, and the requests that are run on them. */
export { isReadOnly, readInSteps } from './state/execute.ts'
export { exists, rangeEnd } from './state/history.ts'
export { rangeInSteps } from './state/range.ts'
export { doneIn, refusalReply, replyOf } from './state/replies.ts'
