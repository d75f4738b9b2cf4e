/** How long a user's function may run before it counts as endless, and is stopped. */

import { runStoppable, STOPPED, withTimeLimit } from '../host/watchdog.ts'
import type { StateMachine } from './definition.ts'
import { TIME_LIMIT_MS } from './limits.ts'
import { running } from './table/transaction.ts'

type CallKind = 'command' | 'query' | 'migrate'

/** Each kind's multiple of `timeLimitMs`. */
const LIMIT_FACTORS: Record<CallKind, number> = { command: 1, query: 0.5, migrate: 6 }

export const timeLimitOf = ({ timeLimitMs = TIME_LIMIT_MS }: StateMachine, kind: CallKind): number =>
  Math.ceil(timeLimitMs * LIMIT_FACTORS[kind])

/** A call that was stopped. What it has changed stays half done. */
export class TimedOutCall {
  readonly name: string
  readonly limitMs: number
  /** What it has done to tables. */
  readonly transaction = running.transaction

  constructor(name: string, limitMs: number) {
    this.name = name
    this.limitMs = limitMs
  }
}

let lastName = ''
let lastLimitMs = 0

/** Calls a user's function. The limit holds only within {@link catchTimeout}. */
export function withinLimit<T>(name: string, limitMs: number, call: () => T): T {
  lastName = name
  lastLimitMs = limitMs
  return withTimeLimit(limitMs, call)
}

/** Runs work that makes any number of calls {@link withinLimit}. It ends at an endless one, and runs no `finally`. */
export function catchTimeout<T>(work: () => T): T | TimedOutCall {
  const result = runStoppable(work)
  if (result !== STOPPED) return result
  const timedOut = new TimedOutCall(lastName, lastLimitMs)
  running.transaction = null
  return timedOut
}
