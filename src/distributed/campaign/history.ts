/**
 * Clients' operations and their results, as lines of JSON with Jepsen's names, so that other checkers can read them
 * too. Each operation begins with an `invoke`; then comes `ok` (done, with its result), `fail` (not done, and never
 * will be) or `info` (outcome unknown), or nothing.
 */

import { StackError } from '../../stack/base/errors.ts'
import { parseJson } from '../../stack/base/text/json.ts'

/** The start or the outcome of a client's operation. */
export interface HistoryEvent {
  /**
   * `invoke` starts an operation. `ok` means that it succeeded, `fail` that it had no effect and never will, and `info`
   * that its outcome is unknown.
   */
  readonly type: 'invoke' | 'ok' | 'fail' | 'info'
  /** ID of a client that does one operation at a time. After an `info`, the client continues under a new ID. */
  readonly process: number
  /** The operation's name, such as `read`, `write`, `acquire`: the same in all its events. */
  readonly f: string
  /** The operation's target. Absent if the history has only one target, or a transaction has several. */
  readonly key?: string
  /** Arguments of an `invoke`, the result of an `ok`. */
  readonly value: unknown
  /** Time in µs. Events are in time order. */
  readonly time: number
}

/** One operation of a history, combined from its start and its outcome. */
export interface Operation {
  readonly process: number
  readonly f: string
  readonly key: string | undefined
  readonly argument: unknown
  /** Undefined while the outcome is unknown. */
  readonly result: { readonly value: unknown } | undefined
  /** Indices in the history between which the operation happened. */
  readonly start: number
  readonly end: number
}

const TYPES: readonly unknown[] = ['invoke', 'ok', 'fail', 'info'] satisfies HistoryEvent['type'][]

/** Formats a history as JSON lines, with the field names of Jepsen. */
export const formatHistory = (events: readonly HistoryEvent[]): string =>
  events.map((event, index) => `${JSON.stringify({ index, ...event })}\n`).join('')

/**
 * Parses a history from JSON lines.
 * @throws StackError `ERR_BAD_CONFIG` with the number of the line
 */
export function parseHistory(text: string): HistoryEvent[] {
  return text.split('\n').flatMap((line, at) => {
    if (line.trim() === '') return []
    const event = readEvent(line)
    if (event === null) throw new StackError('ERR_BAD_CONFIG', `line ${at + 1} is not an event of a history`)
    return [event]
  })
}

function readEvent(line: string): HistoryEvent | null {
  try {
    const { index: _, ...event } = parseJson(line) as HistoryEvent & { index?: number }
    const isEvent =
      TYPES.includes(event.type) && Number.isInteger(event.process) && typeof event.f === 'string'
    return isEvent ? event : null
  } catch {
    return null
  }
}

/**
 * Combines the events of a history into the operations that had, or may have had, an effect.
 * @throws StackError `ERR_BAD_CONFIG` if a client runs two operations at once
 */
export function operationsOf(events: readonly HistoryEvent[]): Operation[] {
  const open = new Map<number, { event: HistoryEvent; start: number }>()
  const operations: Operation[] = []
  const end = (process: number, result: Operation['result'], at: number): void => {
    const { event, start } = open.get(process)!
    const { f, key, value: argument } = event
    operations.push({ process, f, key, argument, result, start, end: at })
  }
  for (const [at, { type, process, value }] of events.entries()) {
    if (open.has(process) === (type === 'invoke'))
      throw new StackError(
        'ERR_BAD_CONFIG',
        `event ${at + 1}: client ${process} ${type === 'invoke' ? 'does two things at once' : 'ends what it has not begun'}`,
      )
    if (type === 'invoke') open.set(process, { event: events[at]!, start: at })
    if (type === 'ok') end(process, { value }, at)
    if (type === 'ok' || type === 'fail') open.delete(process)
  }
  for (const process of open.keys()) end(process, undefined, Number.POSITIVE_INFINITY)
  return operations.sort((a, b) => a.start - b.start)
}
