/** Options that follow the name of a queue or a congestion control, as in `red:min=5:max=15`. */
import { type ErrorCode, StackError } from './errors.ts'

type OptionValue = number | boolean | string

export type NamedOptions = Readonly<Record<string, OptionValue>>

export const READER: unique symbol = Symbol.for('putnext.option-reader')

/** The defaults, which have a reader if they come from `defineOptions`. */
export interface DeclaredOptions {
  readonly [READER]?: {
    readonly defaults: object
    read(words: Readonly<Record<string, string>>, owner: string): object
  }
}

const OPTION_TYPES = ['number', 'boolean', 'string']

export const withoutOptions = (text: string): string => text.split(':', 1)[0]!

export const withOptions = (name: string, options: object): string =>
  [name, ...Object.entries(options).map(pair => pair.join('='))].join(':')

/** @returns the end of a sentence about the definition, if its `options` cannot serve as defaults; else null */
export function defaultsProblem(defaults: unknown = {}): string | null {
  if (typeof defaults !== 'object' || defaults === null || Array.isArray(defaults))
    return 'needs an object with the defaults for options'
  const reader = (defaults as DeclaredOptions)[READER]
  if (reader)
    return reader.defaults === defaults ? null : 'needs the result of defineOptions itself, not a copy'
  const wrong = Object.entries(defaults).find(([, value]) => !OPTION_TYPES.includes(typeof value))
  return wrong ? `needs a number, a boolean or a string as the default of the option ${wrong[0]}` : null
}

/** @returns undefined if the text is not of the default's type */
function optionValue(text: string, defaultValue: unknown): OptionValue | undefined {
  // An attached program knows only the defaults, and leaves a list to the node.
  if (typeof defaultValue === 'string' || typeof defaultValue === 'object') return text
  if (typeof defaultValue === 'boolean') return text === 'true' ? true : text === 'false' ? false : undefined
  return text.trim() !== '' && Number.isFinite(Number(text)) ? Number(text) : undefined
}

/**
 * Returns the defaults, with the values that `text` has behind its name.
 * @param owner - begins the message of an error
 * @throws StackError `code` for an unknown option, or a value of the wrong type
 */
export function readNamedOptions(
  text: string,
  defaults: object,
  owner: string,
  code: ErrorCode,
): NamedOptions {
  const options: Record<string, OptionValue> = { ...defaults }
  const reader = (defaults as DeclaredOptions)[READER]
  const words: Record<string, string> = {}
  for (const word of text.split(':').slice(1)) {
    const [key = '', written = ''] = word.split(/=(.*)/)
    if (!Object.hasOwn(options, key))
      throw new StackError(code, `${owner} has no option "${key}"`, {
        hint: `known: ${Object.keys(options).join(', ') || 'none'}`,
      })
    words[key] = written
    if (reader) continue
    const defaultValue = options[key]
    const value = optionValue(written, defaultValue)
    if (value === undefined)
      throw new StackError(
        code,
        `${owner} needs a ${typeof defaultValue} for ${key}, as in ${key}=${defaultValue}`,
      )
    options[key] = value
  }
  return Object.freeze(reader ? (reader.read(words, owner) as NamedOptions) : options)
}
