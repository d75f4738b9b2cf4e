/** The operations of a campaign's clients, as marks for the timeline. */

import type { HistoryEvent } from '../../../../distributed/campaign/history.ts'
import type { Step } from '../../../../distributed/campaign/serializable.ts'
import type { Mark } from '../../../../stack/base/mark.ts'

const VERBS: Readonly<Record<HistoryEvent['type'], string>> = {
  invoke: 'begins',
  ok: 'has done',
  fail: 'is refused',
  info: 'has no answer to',
}
const CHARACTERS_MAX = 160

/** The keys that an operation uses, with spaces between them. */
const keysOf = (key: string | undefined, value: unknown): string =>
  key ?? [...new Set((value as readonly Step[]).map(([, name]) => name))].join(' ')

const jsonOf = (value: unknown): string => (value == null ? '' : JSON.stringify(value))

const stepText = ([f, key, value]: Step): string =>
  `${f === 'r' ? 'read' : f} ${key} ${jsonOf(value)}`.trimEnd()

export function operationMark({ type, process, f, key, value }: Omit<HistoryEvent, 'time'>): Mark {
  const given = type === 'ok' && value !== undefined ? `→ ${JSON.stringify(value)}` : jsonOf(value)
  const fullText =
    key === undefined ? (value as readonly Step[]).map(stepText).join(', ') : `${f} ${key} ${given}`
  const operation =
    fullText.length > CHARACTERS_MAX ? `${fullText.slice(0, CHARACTERS_MAX)}…` : fullText.trimEnd()
  const name = `operation of client ${process}`
  return {
    kind: 'call',
    text: `client ${process} ${VERBS[type]}: ${operation}`,
    key: keysOf(key, value),
    name,
    ...(type !== 'invoke' && { because: [name] }),
  }
}
