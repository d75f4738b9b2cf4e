/** Files of rules: a line with the version, then rules and `#` comments. */

import { appendFileSync, existsSync, statSync, writeFileSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import { detectEncoding } from '../../../stack/base/text/decode.ts'
import { readFileBytes, readTextFile } from '../../../stack/host/file/text-file.ts'
import { parseRule, shortened } from './rules.ts'

const VERSION = '1'
/** Largest file, in bytes: enough for a full list of the longest names. */
const BYTES_MAX = 16 * 1024 * 1024

export const formatRulesFile = (rules: readonly string[]): string =>
  ['# Rules for putnext exec --allow', `version ${VERSION}`, ...rules, ''].join('\n')

/** A file without a version is of version 1. @throws StackError `ERR_BAD_CONFIG` */
export function parseRulesFile(text: string, file: string): string[] {
  return text.split('\n').flatMap((rawLine, index) => {
    const line = rawLine.split('#')[0]!
    const bad = (at: number, message: string, hint: string): StackError =>
      new StackError('ERR_BAD_CONFIG', `${file}:${index + 1}:${at + 1}: ${message}`, { hint })
    const version = /^version:?\s+(\S+)$/i.exec(line.trim())?.[1]
    if (version === VERSION) return []
    if (version !== undefined)
      throw bad(
        line.lastIndexOf(version),
        `version ${shortened(version)} is unknown`,
        `use a newer Putnext; this one reads version ${VERSION}`,
      )
    const rule = line.trim().replace(/^(["'])(.*)\1$/, '$2')
    if (rule === '') return []
    try {
      parseRule(rule)
    } catch (error) {
      const { message, hint } = error as StackError
      throw bad(line.indexOf(rule), message, `one rule on each line: ${hint}`)
    }
    return [rule]
  })
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile()

/**
 * Checks a file of rules, which need not exist. @throws StackError if it holds anything else
 * @returns a function that appends the rules that the file lacks, and returns their number
 */
export function openRulesFile(file: string): (rules: readonly string[]) => number {
  const read = (): string => (isFile(file) ? readTextFile(file, { maxBytes: BYTES_MAX }) : '')
  const known = new Set(parseRulesFile(read(), file))
  return rules => {
    const text = read()
    if (text === '') {
      writeFileSync(file, formatRulesFile(rules))
      return rules.length
    }
    const added = rules.filter(rule => !known.has(rule))
    if (added.length === 0) return 0
    const end = text.includes('\r\n') ? '\r\n' : '\n'
    const lines = (text.endsWith('\n') ? '' : end) + added.join(end) + end
    if (detectEncoding(readFileBytes(file, { maxBytes: BYTES_MAX })) === 'UTF-8') appendFileSync(file, lines)
    else writeFileSync(file, text + lines)
    return added.length
  }
}

/**
 * Checks the values of `--allow`, and replaces each file by its rules. The spelling alone says what a value is: else a
 * program could widen its next run's rules by leaving a file with the name of one.
 */
export function readAllowed(values: readonly string[]): string[] {
  return values.flatMap(value => {
    if (/^(@|\.{0,2}\/)/.test(value)) {
      const file = value.replace(/^@/, '')
      return parseRulesFile(readTextFile(file, { maxBytes: BYTES_MAX }), file)
    }
    if (value.endsWith('.txt') || isFile(value))
      throw new StackError('ERR_BAD_ARGUMENT', `"${value}" could be a file or a rule`, {
        hint: `write ./${value} for the file, or end the host's name with a dot`,
      })
    parseRule(value)
    return [value]
  })
}
