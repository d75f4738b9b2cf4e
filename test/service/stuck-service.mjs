// A service whose state never gets ready to leave.
export { add } from '../../docs/examples/programs/counter.mjs'

import { start as startCounter } from '../../docs/examples/programs/counter.mjs'

/** @param {import("putnext/objects").ServiceContext} context */
export const start = context => ({ ...startCounter(context), save: () => new Promise(() => {}) })
