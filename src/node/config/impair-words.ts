/** The words of impairments and events, and the warnings for values that are easy to misread. It loads no stack. */
import { withUnits } from '../../stack/module/impair/impair-values.ts'
import { type ImpairDiagnostic, type ImpairEntry, impairEntries, tinyBursts } from './impair-entries.ts'

/** The space in `rate=20 Mbit/s`. Only after keys that take a unit, since a node may be called `s`. */
const SPACE_BEFORE_UNIT =
  /(?<=\b(?:for|every|stall|delay|jitter|loss|rate|burst|limit|target|interval|size|load|window|timeout|warmup)=[\d.]+)\s+(?=(?:[mu\u00b5\u03bc]?s|min|%|[kmg]i?b|[kmg]?(?:bit|b(?:it)?[/p]s))(?:\s|$))/gi

export const splitWords = (text: string): string[] => text.replace(SPACE_BEFORE_UNIT, '').match(/\S+/g) ?? []

/** In the words of `impair`, a name behind the link is a preset. */
export function withPresetKey(words: readonly string[]): string[] {
  const [, at] = words.flatMap((word, i) => (word.includes('=') ? [] : i))
  return words.map((word, i) => (i === at ? `preset=${word}` : word))
}

/** Finds the `impair` events in the content of a lab file, each with its values. */
export function eventPaths(content: unknown): ImpairEntry[] {
  const { events = [] } = content as { events?: Record<string, string>[] }
  return events.flatMap((event, i) =>
    Object.entries(event).flatMap(([when, text]): ImpairEntry[] => {
      const [action, ...words] = splitWords(text)
      const pairs = withPresetKey(words)
        .filter(word => word.includes('='))
        .map(word => word.split(/=(.*)/s))
      return action === 'impair' ? [[['events', i, when], Object.fromEntries(pairs)]] : []
    }),
  )
}

const unitless = (values: ImpairEntry[1]): [key: string, message: string][] =>
  Object.entries(withUnits(values))
    .filter(([key, intended]) => intended !== values[key])
    .map(([key, intended]) => [key, `${values[key]} is ${intended}; write ${intended}`])

/** @returns a warning for each number without a unit in a file's content */
export const unitlessNumbers = (content: unknown): ImpairDiagnostic[] => [
  ...impairEntries(content).flatMap(([path, values]) =>
    unitless(values).map(([key, message]) => ({ path: [...path, key], message })),
  ),
  ...eventPaths(content).flatMap(([path, values]) =>
    unitless(values).map(([key, message]) => ({ path, message: `${key}: ${message}` })),
  ),
]

/** The warnings of a lab file, for values from a command or a program. */
export const impairWarnings = (values: object): string[] => [
  ...unitlessNumbers({ impair: values }).map(({ path, message }) => `${path.slice(1).join('.')}: ${message}`),
  ...tinyBursts({ impair: values }).map(({ message }) => message),
]
