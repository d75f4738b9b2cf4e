// Runs first in each worker of vitest.

import { executionAsyncResource } from 'node:async_hooks'

/** @type {object[]} */
export const kept = []

// If a collection finds no record of a tick alive, V8 forgets their shape, and makes each later one the slow way.
// A simulation makes a tick for each step, and would spend a tenth of its time on that.
process.nextTick(() => kept.push(executionAsyncResource()))
