import { type PacketAddress, packetAddress } from './address/packet-address.ts'
import { StackError } from './errors.ts'
import { type DeclaredOptions, READER } from './named-options.ts'
import { didYouMean, nearest } from './text/did-you-mean.ts'
import { readWord } from './text/json.ts'

/** The errors that a wrong call of a reader has caused, and not the options that were given. */
export const misuseErrors = new WeakSet<Error>()

function markMisuse(error: Error): Error {
  misuseErrors.add(error)
  return error
}

/**
 * Reads and validates the options of a module. The module's `open` function receives one. Its methods throw
 * `ERR_BAD_CONFIG` for an invalid value. An option that is not read is refused.
 *
 * For a packet module, `putnext plumb` shows the options, except those of `text` and `value`, which may be secrets.
 */
export class PacketModuleOptions {
  /** All options, as they were given. */
  readonly given: Readonly<Record<string, unknown>>
  /**
   * The options that were read, for display. Text and unchecked values are omitted because they may be secrets.
   * @internal
   */
  readonly shown: Record<string, unknown> = {}
  private readonly known: string[] = []
  private readonly module: string
  /** The items of the list that is being read, by keys such as `ports[0]`. */
  private readonly items = new Map<string, unknown>()
  /** The items that the reader of a list has yet to read. */
  private readonly unread = new Set<string>()
  /** The original text of values that were cut out of a longer text, so that `text` can read "1" as well. */
  private readonly words = new Map<string, string>()

  constructor(module: string, given: unknown, former?: PacketModuleOptions) {
    this.module = module
    if (typeof (given ?? {}) !== 'object' || Array.isArray(given)) this.refuse('the options must be a map')
    this.given = { ...former?.given, ...(given as object) }
  }

  /** Options from text such as `red:min=5`. @internal */
  static fromWords(module: string, words: Readonly<Record<string, string>>): PacketModuleOptions {
    const pairs = Object.entries(words)
    const options = new PacketModuleOptions(
      module,
      Object.fromEntries(pairs.map(([key, word]) => [key, readWord(word)])),
    )
    for (const [key, word] of pairs) options.words.set(key, word)
    return options
  }

  /** Returns an option as it was given, without validating it. */
  value(key: string): unknown {
    if (typeof key !== 'string') throw new TypeError(`the name of an option must be text, not ${String(key)}`)
    this.unread.delete(key)
    if (this.items.has(key)) return this.items.get(key)
    this.known.push(key)
    return this.given[key]
  }

  /**
   * Returns an option that must be an integer from `min` to `max`.
   * @param fallback - the default; without one, the option is required
   */
  integer(key: string, min: number, max: number, fallback?: number): number {
    const value = this.value(key) ?? fallback
    checkLimits(key, min, max, "integer('port', 1, 65_535)")
    if (typeof value !== 'number' || !Number.isInteger(value) || value < min || value > max)
      this.refuseValue(key, fallback, `a whole number${rangeText('integer', min, max)}`)
    this.shown[key] = value
    return value
  }

  /**
   * Returns an option that must be a number from `min` to `max`, and may have a fraction.
   * @param fallback - the default; without one, the option is required
   */
  number(key: string, min: number, max: number, fallback?: number): number {
    const given = this.value(key) ?? fallback
    checkLimits(key, min, max, "number('share', 0, 1)")
    // A command line passes 0.50 as text.
    const value = typeof given === 'string' && given.trim() !== '' ? Number(given) : given
    if (typeof value !== 'number' || !Number.isFinite(value) || value < min || value > max)
      this.refuseValue(key, fallback, `a number${rangeText('number', min, max)}`)
    this.shown[key] = value
    return value
  }

  /**
   * Returns an option that must be text. A number is refused, because YAML has already turned `007` into 7. So the user
   * must quote such text: `pin: "1234"` in a file, and `pin='"1234"'` in a shell.
   * @param fallback - the default; without one, the option is required
   */
  text(key: string, fallback?: string): string {
    const value = this.value(key) ?? fallback
    const text = typeof this.value(key) === 'string' ? value : (this.words.get(key) ?? value)
    if (typeof text === 'string') return text
    if (text === undefined) this.refuseMissing(key, 'text')
    if (text === fallback) this.refuseValue(key, fallback, 'text')
    const quotes = `; put it in quotes, which on a command line are ${key.split('[')[0]}='"..."'`
    this.refuse(`"${key}" must be text${typeof text === 'object' ? '' : quotes}`)
  }

  /**
   * Returns an option that must be `true` or `false`.
   * @param fallback - the default; without one, the option is required
   */
  boolean(key: string, fallback?: boolean): boolean {
    const value = this.value(key) ?? fallback
    if (typeof value !== 'boolean') this.refuseValue(key, fallback, 'true or false')
    this.shown[key] = value
    return value
  }

  /**
   * Returns an option that must be one of `choices`. The result has their union as its type.
   * @param fallback - the default; without one, the option is required
   */
  choice<const Choice extends string | number>(
    key: string,
    choices: readonly Choice[],
    fallback?: NoInfer<Choice>,
  ): Choice {
    const given = this.value(key) ?? fallback
    if (!Array.isArray(choices) || choices.length === 0)
      throw markMisuse(
        new TypeError(`"${key}" needs a list of choices, as in options.choice('mode', ['drop', 'mark'])`),
      )
    const isPlain = given !== undefined && typeof given !== 'object'
    const value = choices.find(choice => isPlain && String(choice) === String(given))
    if (value === undefined) this.refuseValue(key, fallback, `one of: ${choices.join(', ')}`)
    this.shown[key] = value
    return value
  }

  /**
   * Returns an option that must be a list. Text is split at its commas, and any other single value is a list of one.
   * @param read - reads one item with another method, as in `item => options.integer(item, 1, 65_535)`
   * @param fallback - the default; without one, the option is required
   */
  list<Item>(key: string, read: (item: string) => Item, fallback?: readonly NoInfer<Item>[]): Item[] {
    const value = this.value(key) ?? undefined
    if (typeof read !== 'function')
      throw markMisuse(
        new TypeError(`"${key}" needs a reader, as in options.list('names', item => options.text(item))`),
      )
    if (value === undefined) return [...(fallback ?? this.refuseMissing(key, 'a list, such as a,b'))]
    const text = typeof value === 'string' || Array.isArray(value) ? value : this.words.get(key)
    const given: unknown[] =
      typeof text === 'string' ? splitList(text) : Array.isArray(value) ? value : [value]
    const displayValues: unknown[] = []
    const items = given.map((one, index) => {
      const item = `${key}[${index}]`
      if (typeof text === 'string') this.words.set(item, one as string)
      this.items.set(item, typeof text === 'string' ? readWord(one as string) : one)
      this.unread.add(item)
      const result = read(item)
      if (this.unread.delete(item))
        throw markMisuse(
          new TypeError(
            `the reader of "${key}" gets an item's name, not its value: write item => options.text(item), or use another method`,
          ),
        )
      if (item in this.shown) displayValues.push(this.shown[item])
      delete this.shown[item]
      this.items.delete(item)
      return result
    })
    if (displayValues.length === items.length) this.shown[key] = displayValues
    return items
  }

  /**
   * Returns an option that must be an IP address, or one address of each family. Two addresses are given as a list, or
   * separated by a comma.
   * @param like - an address whose families the option must have too
   */
  address(key: string, like?: PacketAddress | string): PacketAddress {
    if (typeof like === 'string') like = packetAddress(like)
    const value = this.value(key)
    if ((value ?? null) === null) this.refuseMissing(key, 'an IP address, or one of each family')
    let address: PacketAddress
    try {
      address = packetAddress(...(String(value ?? '').match(/[^,\s]+/g) ?? []))
    } catch (error) {
      this.refuse(`"${key}" must be an IP address, or one of each family: ${(error as Error).message}`)
    }
    if (like !== undefined && describeFamilies(like) !== describeFamilies(address))
      this.refuse(`"${key}" must have ${describeFamilies(like)}, like the address that it goes with`)
    this.shown[key] = value
    return address
  }

  /** Throws `ERR_BAD_CONFIG` with the module's name and `text`. */
  refuse(text: string): never {
    throw new StackError('ERR_BAD_CONFIG', `${this.module}: ${text}`)
  }

  private refuseMissing(key: string, rule: string): never {
    if (this.items.has(key)) this.refuse(`"${key}" must be ${rule}`)
    const unread = Object.keys(this.given).filter(one => !this.known.includes(one))
    const near = nearest(key, unread)
    this.refuse(
      `"${key}" is required, and must be ${rule}${near === null ? '' : `; is "${near}" a misspelling of it?`}`,
    )
  }

  /** Refuses the value that was given, or else the default. */
  private refuseValue(key: string, fallback: unknown, rule: string): never {
    const text = `"${key}" must be ${rule}`
    if ((this.value(key) ?? null) !== null) this.refuse(text)
    if (fallback === undefined) this.refuseMissing(key, rule)
    const blame = `its default in the code, ${String(fallback)}, is not, so correct that`
    throw markMisuse(new StackError('ERR_BAD_CONFIG', `${this.module}: ${text}; ${blame}`))
  }

  /** Throws `ERR_BAD_CONFIG` if an option was given that the module has not read. @internal */
  refuseUnknown(): void {
    for (const key of Object.keys(this.given))
      if (!this.known.includes(key)) this.refuse(`unknown option "${key}"; ${didYouMean(key, this.known)}`)
  }
}

/**
 * Reads the options of a plain module, with the methods that the other kinds of module get.
 * @param module - the module's name, for errors
 * @param given - the argument `options` of `open` or `configure`
 * @returns the result of `read`
 * @throws StackError `ERR_BAD_CONFIG` for an invalid value, or an option that `read` does not read
 * @example
 * ```js
 * import { readOptions } from 'putnext/streams'
 *
 * const settings = readOptions('mine', { ports: '80,443' }, options => ({
 *   mode: options.choice('mode', ['drop', 'count'], 'drop'),
 *   ports: options.list('ports', item => options.integer(item, 1, 65_535)),
 * }))
 * console.log(settings)
 * ```
 * Output:
 * ```text
 * { mode: 'drop', ports: [ 80, 443 ] }
 * ```
 */
export function readOptions<Settings>(
  module: string,
  given: unknown,
  read: (options: PacketModuleOptions) => Settings,
): Settings {
  if (typeof module !== 'string' || typeof read !== 'function')
    throw new TypeError(
      "readOptions needs a name, the options and a function, as in readOptions('mine', given, read)",
    )
  const options = new PacketModuleOptions(module, given)
  const settings = read(options)
  options.refuseUnknown()
  return settings
}

/**
 * Declares the `options` of a queue or a congestion control, with the methods that modules get.
 * @param read - must give each option a default, and return it under its own name
 * @returns the defaults
 * @throws StackError `ERR_BAD_CONFIG` if `read` does not
 * @example
 * ```js
 * import { defineOptions } from 'putnext/queue'
 *
 * const options = defineOptions(options => ({ action: options.choice('action', ['drop', 'mark'], 'mark') }))
 * console.log(options.action)
 * ```
 * Output:
 * ```text
 * mark
 * ```
 */
export function defineOptions<Options extends object>(
  read: (options: PacketModuleOptions) => Options,
): Options {
  if (typeof read !== 'function') throw new TypeError('defineOptions needs a function that reads the options')
  const owner = 'defineOptions needs a valid default for each option'
  const defaults = { ...readOptions(owner, {}, read) }
  const unset = Object.fromEntries(Object.keys(defaults).map(key => [key, undefined]))
  readOptions('defineOptions needs each result under the name of its option', unset, read)
  const reader: DeclaredOptions[typeof READER] = {
    defaults,
    read: (words, name) => read(PacketModuleOptions.fromWords(name, words)),
  }
  return Object.freeze(Object.assign(defaults, { [READER]: reader }))
}

function checkLimits(key: string, min: number, max: number, example: string): void {
  if (![min, max].every(limit => limit === undefined || (typeof limit === 'number' && !Number.isNaN(limit))))
    throw markMisuse(new TypeError(`the limits of "${key}" must be numbers, as in options.${example}`))
}

/** JavaScript may leave limits out. A single number is often meant as the default. */
function rangeText(reader: string, min?: number, max?: number): string {
  if (max !== undefined) return min === undefined ? ` up to ${max}` : ` from ${min} to ${max}`
  return min === undefined
    ? ''
    : ` of at least ${min} (if that is meant as the default, write options.${reader}(key, min, max, ${min}))`
}

/** Splits `a,b`. It also accepts `[a, b]`, which is no JSON and so arrives from a command line as text. */
function splitList(text: string): string[] {
  const inner = text.trim().replace(/^\[([^[\]]*)\]$/, '$1')
  return inner.trim() === '' ? [] : inner.split(',').map(word => word.trim())
}

const describeFamilies = ({ v4, v6 }: PacketAddress): string =>
  v4 === null ? 'IPv6 only' : v6 === null ? 'IPv4 only' : 'IPv4 and IPv6'
