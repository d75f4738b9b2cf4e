/** Passes a connection on to another, with its resets. */
export { onOrderlyEnd, watchHalfClosed } from './missed-reset.ts'
export { relay } from './relay.ts'
