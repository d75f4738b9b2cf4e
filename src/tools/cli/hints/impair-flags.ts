/** Advice for impairments that are written as flags, as `lab fault` takes them, where they are KEY=VALUE words. */

import { synonymsOf } from '../../../stack/base/text/synonyms.ts'
import { IMPAIR_KEYS } from '../../../stack/module/impair/impair-keys.ts'
import type { CommandSpec } from '../command.ts'
import { allOptions } from '../parse.ts'
import { formatCommandLine, isValid, type LineAdvice, ownWords, positionalsOf } from './typed-line.ts'

type Key = keyof typeof IMPAIR_KEYS

function keyOf(flag: string): Key | undefined {
  const name = flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())
  return [name, ...synonymsOf(flag)].find((key): key is Key => Object.hasOwn(IMPAIR_KEYS, key))
}

/** Takes the flags of impairments out of a line. It stops at the program, whose flags are its own. */
function withoutFlags(
  command: CommandSpec,
  args: readonly string[],
): { settings: string[]; others: string[] } {
  const settings: string[] = []
  const remaining: string[] = []
  const own = ownWords(args)
  let at = 0
  for (; at < own.length; at++) {
    if (command.passThrough !== undefined && positionalsOf(command, remaining).length > 0) break
    const [, flag = '', inline] = /^--([\w-]+)(?:=(.*))?$/.exec(own[at]!) ?? []
    const key = Object.hasOwn(allOptions(command), flag) ? undefined : keyOf(flag)
    if (key === undefined) remaining.push(own[at]!)
    else {
      const { value: form } = IMPAIR_KEYS[key]
      const hasValue = own[at + 1]?.startsWith('-') === false
      settings.push(`${key}=${inline ?? (form === null ? 'true' : hasValue ? own[++at] : form)}`)
    }
  }
  return { settings, others: [...remaining, ...args.slice(at)] }
}

/** Adds settings to the `--impair` that holds for all destinations, and completes the line with `--` and a program. */
function withImpair(command: CommandSpec, args: readonly string[], settings: string): string[] {
  const programAt = positionalsOf(command, args)[0]?.index ?? ownWords(args).length
  const options = args.slice(0, programAt)
  const program = args.slice(args[programAt] === '--' ? programAt + 1 : programAt)
  const at = options.findIndex((word, index) => options[index - 1] === '--impair' && !/\bto=/.test(word))
  const impaired =
    at < 0 ? ['--impair', settings, ...options] : options.with(at, `${options[at]} ${settings}`)
  return [...impaired, '--', ...(program.length === 0 ? ['PROGRAM'] : program)]
}

export function impairFlagsAdvice(command: CommandSpec, args: readonly string[]): LineAdvice | null {
  const hasOption = command.options?.['impair'] !== undefined
  if (!hasOption && !(command.name === 'plumb' && args.includes('impair'))) return null
  const { settings, others } = withoutFlags(command, args)
  if (settings.length === 0) return null
  const corrected = hasOption ? withImpair(command, others, settings.join(' ')) : [...others, ...settings]
  return isValid(command, corrected) ? { hint: `write: ${formatCommandLine(command.name, corrected)}` } : null
}
