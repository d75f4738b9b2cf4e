/** How long a user's function may run before it counts as endless, and is stopped. */

import { limited, STOPPED, stoppable } from '../host/watchdog.ts'
import type { StateMachine } from './definition.ts'
import { TIME_LIMIT_MS } from './limits.ts'
import { running } from './table/transaction.ts'

type CallKind = 'command' | 'query' | 'migrate'

/** Each kind's multiple of `timeLimitMs`. */
const SHARES: Record<CallKind, number> = { command: 1, query: 0.5, migrate: 6 }

export const timeLimitOf = ({ timeLimitMs = TIME_LIMIT_MS }: StateMachine, kind: CallKind): number =>
  Math.ceil(timeLimitMs * SHARES[kind])

/** A call that was stopped. What it has changed stays half done. */
export class EndlessCall {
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

/** Calls a user's function. The limit holds only within {@link unlessEndless}. */
export function withinLimit<T>(name: string, limitMs: number, call: () => T): T {
  lastName = name
  lastLimitMs = limitMs
  return limited(limitMs, call)
}

/** Runs work that makes any number of calls {@link withinLimit}. It ends at an endless one, and runs no `finally`. */
export function unlessEndless<T>(work: () => T): T | EndlessCall {
  const result = stoppable(work)
  if (result !== STOPPED) return result
  const endless = new EndlessCall(lastName, lastLimitMs)
  running.transaction = null
  return endless
}
