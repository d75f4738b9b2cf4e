/** Finds the command that a user meant by one that does not exist. */

import { nearest } from '../../../stack/base/text/did-you-mean.ts'
import { synonymsOf } from '../../../stack/base/text/synonyms.ts'
import { withPackagePaths } from '../../../stack/host/package-path.ts'
import type { CommandSpec } from '../command.ts'
import type { UnknownCommandError } from '../parse.ts'
import { commandsOf } from '../topics.ts'
import { isYamlName, startFileHint } from './start-file.ts'
import { formatCommandLine, isValid } from './typed-line.ts'

/** Most commands that one hint suggests. */
const SUGGESTIONS_MAX = 3
/** The words with which users try to start a file. */
const STARTING = ['up', 'run', 'start', 'launch', 'deploy']

const firstWordOf = (name: string): string => name.split(' ')[0]!
const didYouMean = (names: readonly string[]): string =>
  `did you mean ${names
    .slice(0, SUGGESTIONS_MAX)
    .map(name => `"${name}"`)
    .join(' or ')}?`

export function unknownCommandHint(error: UnknownCommandError, commands: readonly CommandSpec[]): string {
  const { word, group, args } = error
  const file = STARTING.includes(word) ? args.find(isYamlName) : isYamlName(word) ? word : undefined
  if (group === 'sim' && file !== undefined) return `write: ${formatCommandLine('sim run', [file])}`
  if (file !== undefined && [null, 'lab', 'node'].includes(group)) return startFileHint(file)
  if (group !== null) return secondWordHint(group, word, args, commands)
  return knownAsHint(word.toLowerCase(), commands) ?? firstWordHint(word, commands)
}

function knownAsHint(word: string, commands: readonly CommandSpec[]): string | null {
  const has = (words = ''): boolean => words.split(' ').includes(word)
  const found = commands.filter(({ knownAs, groupKnownAs }) => has(knownAs) || has(groupKnownAs))
  if (word === '' || found.length === 0) return null
  const suggestion = didYouMean(found.map(({ name, knownAs }) => (has(knownAs) ? name : firstWordOf(name))))
  const { guide } = found[0]!
  return guide === undefined ? suggestion : `${suggestion} See ${withPackagePaths(guide)}`
}

function firstWordHint(word: string, commands: readonly CommandSpec[]): string {
  const names = commands.map(({ name }) => name)
  const withSecondWord = (second: string): string[] => names.filter(name => name.endsWith(` ${second}`))
  const near = nearest(word, [...new Set(names.map(firstWordOf))])
  const guesses = [
    // A benchmark is named after its subject, and the user wants the subject.
    withSecondWord(word).filter(name => firstWordOf(name) !== 'bench'),
    near === null ? [] : [near],
    synonymsOf(word).flatMap(withSecondWord),
    withSecondWord(word),
  ]
  const best = guesses.find(found => found.length > 0)
  if (best !== undefined) return didYouMean(best)
  return '"putnext --help" lists the main commands, and "putnext --help --all" lists all'
}

function secondWordHint(
  group: string,
  word: string,
  args: readonly string[],
  commands: readonly CommandSpec[],
): string {
  const own = commandsOf(group, commands)
  // "kv n1 get color", in the order of "plumb n1 show".
  const subcommand = own.find(({ name }) => name === `${group} ${args[0]}`)
  const swapped = [word, ...args.slice(1)]
  if (subcommand !== undefined && isValid(subcommand, swapped))
    return `write: ${formatCommandLine(subcommand.name, swapped)}`
  const near = nearest(
    word,
    own.map(({ name }) => name.slice(group.length + 1)),
  )
  if (near !== null) return didYouMean([`${group} ${near}`])
  // "node ping" for "ping".
  if (commands.some(({ name }) => name === word)) return didYouMean([word])
  return `known: ${own.map(({ name }) => name).join(', ')}`
}
