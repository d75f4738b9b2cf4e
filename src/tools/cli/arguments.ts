/** Typed access to a parsed command line. */
import { assert } from '../../stack/base/errors.ts'
import { UsageError } from './exit-codes.ts'

/** The value of an option. */
export type OptionValue = string | number | boolean | readonly string[]

/** The arguments and options of one command line, checked against the command's declaration. */
export class Arguments {
  private readonly positionals: ReadonlyMap<string, string | readonly string[]>
  private readonly values: ReadonlyMap<string, OptionValue>
  /** The words after `--`, for a command that passes them on. */
  readonly rest: readonly string[]

  constructor(
    positionals: ReadonlyMap<string, string | readonly string[]>,
    values: ReadonlyMap<string, OptionValue>,
    rest: readonly string[],
  ) {
    this.positionals = positionals
    this.values = values
    this.rest = rest
  }

  /** Returns a required positional argument. @param name - as declared, such as `NODE` */
  required(name: string): string {
    const value = this.positionals.get(name)
    assert(typeof value === 'string', `argument ${name} is not a required one`)
    return value
  }

  /** A positional argument that may be left out. */
  optional(name: string): string | undefined {
    return this.positionals.get(name) as string | undefined
  }

  /** Returns the values of a repeated positional argument. */
  list(name: string): readonly string[] {
    return (this.positionals.get(name) as readonly string[] | undefined) ?? []
  }

  flag(name: string): boolean {
    return this.values.get(name) === true
  }

  string(name: string): string | undefined {
    return this.values.get(name) as string | undefined
  }

  /** A number, an integer, a duration in milliseconds, or a size in bytes. */
  number(name: string): number | undefined {
    return this.values.get(name) as number | undefined
  }

  /** The values of an option that repeats. */
  strings(name: string): readonly string[] {
    return (this.values.get(name) as readonly string[] | undefined) ?? []
  }
}

/** Splits a word at its first `=`. @param form - for the message @throws UsageError */
export function splitKeyValue(word: string, form = 'KEY=VALUE'): [string, string] {
  const at = word.indexOf('=')
  if (at < 1) throw new UsageError(`${JSON.stringify(word)} is not ${form}`)
  return [word.slice(0, at), word.slice(at + 1)]
}
