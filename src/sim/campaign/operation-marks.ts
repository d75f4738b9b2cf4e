/** The operations of a campaign's clients, as marks for the timeline. */
import type { Mark } from '../../base/mark.ts'
import type { HistoryEvent } from '../checkers/history.ts'
import type { Step } from '../checkers/serializable.ts'

const VERBS: Readonly<Record<HistoryEvent['type'], string>> = {
  invoke: 'begins',
  ok: 'has done',
  fail: 'is refused',
  info: 'has no answer to',
}
const VALUE_CHARACTERS_MAX = 120

/** The keys that an operation uses, with spaces between them. */
const keysOf = (key: string | undefined, value: unknown): string =>
  key ?? [...new Set((value as readonly Step[]).map(([, name]) => name))].join(' ')

export function operationMark({ type, process, f, key, value }: Omit<HistoryEvent, 'time'>): Mark {
  const json = value == null ? '' : JSON.stringify(value)
  const shown = json.length > VALUE_CHARACTERS_MAX ? `${json.slice(0, VALUE_CHARACTERS_MAX)}…` : json
  const operation = [f, key, type === 'ok' && shown !== '' && '→', shown].filter(Boolean).join(' ')
  const name = `operation of client ${process}`
  return {
    ...{
      kind: 'call',
      text: `client ${process} ${VERBS[type]}: ${operation}`,
      key: keysOf(key, value),
      name,
    },
    ...(type !== 'invoke' && { because: [name] }),
  }
}
