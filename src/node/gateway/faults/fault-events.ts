/** Faults at a time, in the words of labs' events: `at 5s: cut db:5432 for=3s`. It loads no stack. */

import { StackError } from '../../../stack/base/errors.ts'
import { parseTimeMs } from '../../../stack/base/text/units.ts'
import { checkQueues } from '../../../stack/module/impair/disciplines.ts'
import { MissingImpairSetting, parseImpairOptions } from '../../../stack/module/impair/impair-options.ts'
import { IMPAIR_PRESETS } from '../../../stack/module/impair/impair-presets.ts'
import { refuseOrphanKeys } from '../../config/impair-entries.ts'
import { splitWords } from '../../config/impair-words.ts'
import { withTrace } from '../../config/trace-file.ts'
import { parseDestinations, readWords } from './fault-options.ts'

/** The keys that each action takes, besides the values of `impair`. In labs `reset` undoes faults, so it is none here. */
const ACTIONS = {
  cut: ['for', 'direction'],
  join: [],
  impair: ['for', 'keep'],
  clear: [],
  'reset-connections': [],
} as const

/** Most events that wait for their time. */
export const EVENTS_MAX = 1_000

export interface FaultEvent {
  /** The event as it was written, for messages. */
  readonly text: string
  readonly atMs: number
  readonly action: keyof typeof ACTIONS
  readonly to: string
  readonly forMs: number | undefined
  /** The values are laid over those that the destination has. */
  readonly keeps: boolean
  /** Options of `impair`. */
  readonly values: Readonly<Record<string, unknown>>
}

const badEvent = (text: string, reason: string): StackError =>
  new StackError('ERR_BAD_ARGUMENT', `the event "${text}" ${reason}`, {
    hint: "write: 'at 5s: cut db:5432 for=3s', 'at 1s: impair slow-4g' or 'at 2s: reset-connections db:5432'",
  })

/** The first word without a key is the destination, unless it is a preset of `impair`. */
function withDestinationKey(action: string, words: readonly string[]): string[] {
  const isPreset = (word: string): boolean =>
    action === 'impair' && Object.hasOwn(IMPAIR_PRESETS, word.toLowerCase())
  const at = words.findIndex(word => !word.includes('=') && !isPreset(word))
  const hasKey = words.some(word => word.startsWith('to='))
  return words.map((word, i) => (i === at && !hasKey ? `to=${word}` : word))
}

function readEvent(text: string): FaultEvent {
  const timeMs = (time: unknown): number => {
    const ms = time === '0' ? 0 : parseTimeMs(String(time))
    if (Number.isFinite(ms)) return ms
    throw badEvent(text, `has "${time}", which is not a time such as 200ms or 5s`)
  }
  const [, time = '0', body = text] = /^\s*at\s+([^:]*?)\s*:(.*)$/s.exec(text) ?? []
  const [first = '', ...written] = splitWords(body)
  if (!Object.hasOwn(ACTIONS, first))
    throw badEvent(text, `has no action "${first}"; known: ${Object.keys(ACTIONS).join(', ')}`)
  const action = first as FaultEvent['action']
  const words = withDestinationKey(action, written)
  const keys: readonly string[] = ['to', ...ACTIONS[action]]
  const odd = words.find(word => !word.includes('=') || !keys.includes(word.split('=')[0]!))
  if (odd !== undefined && action !== 'impair') throw badEvent(text, `is wrong: ${action} takes no "${odd}"`)
  const { to = '*', for: duration, keep, ...values } = withTrace(readWords(words), '.')
  parseDestinations(String(to))
  if (keep !== undefined && keep !== 'yes') throw badEvent(text, `has keep=${keep} in place of keep=yes`)
  if (action === 'impair' && Object.keys(values).length === 0)
    throw badEvent(text, `needs KEY=VALUE, or one of ${Object.keys(IMPAIR_PRESETS).join(', ')}`)
  try {
    checkQueues(parseImpairOptions(values))
  } catch (error) {
    // With `keep`, only the values in force at that time show whether all go together.
    if (keep === undefined || !(error instanceof MissingImpairSetting)) throw error
  }
  if (keep === undefined) refuseOrphanKeys(values, {}, 'give both; to keep the other values, add keep=yes')
  return {
    text,
    atMs: timeMs(time),
    action,
    to: String(to),
    forMs: duration === undefined ? undefined : timeMs(duration),
    keeps: keep !== undefined,
    values: action === 'cut' ? { ...values, partition: true } : values,
  }
}

/** Checks events, and reads their traces. @throws StackError */
export function readFaultEvents(texts: readonly string[]): FaultEvent[] {
  if (texts.length > EVENTS_MAX)
    throw badEvent(texts[EVENTS_MAX]!, `is beyond the limit of ${EVENTS_MAX} events`)
  return texts.map(text => readEvent(typeof text === 'string' ? text : (JSON.stringify(text) ?? '')))
}
