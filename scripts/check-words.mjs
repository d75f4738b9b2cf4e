// Counts what docs/contributing.md forbids under "Words". Each count has a limit in scripts/project/word-limits.json, which may only
// go down. Usage: node scripts/check-words.mjs [--list | --lower]

import { readFileSync, writeFileSync } from 'node:fs'
import { filesUnder, isMain, lineAt, readSource, report } from './project/source-text.mjs'

const LIMITS = 'scripts/project/word-limits.json'

/** A block comment, or adjacent line comments. Comments behind code are rare here, and a string could look like one. */
const COMMENT = /^ *\/\*\*[\s\S]*?\*\/|(?:^ *\/\/.*\n)+/gm

/** @type {Readonly<Record<string, RegExp>>} */
const IN_COMMENTS = {
  'a sentence without a named subject':
    /(?:\/\*\*|\/\/|^ *\*|[.:]) (?:Who|Whoever|Whose|Whom|Nobody|Somebody|Of|So many|What)\b/gm,
  'a word for people, said of a program': /\b(?:told|whoever|nobody|somebody|anybody|everybody)\b/g,
}

const SHARED_TYPE = 'an exported type whose name another one has'

/**
 * @param {string} root of the tree to check
 * @returns {Record<string, string[]>} by rule, where it is broken
 */
export function findBadWords(root) {
  /** @type {Record<string, string[]>} */
  const found = Object.fromEntries([...Object.keys(IN_COMMENTS), SHARED_TYPE].map(rule => [rule, []]))
  const taken = new Set()
  for (const path of filesUnder(root, 'src', /(?<!\.test)\.ts$/)) {
    const source = readSource(root, path)
    if (source.startsWith('// Made from ')) continue
    /** @param {string} rule @param {number} at @param {string} text */
    const note = (rule, at, text) => found[rule]?.push(`${path}:${lineAt(source, at)}: ${text.trim()}`)
    for (const comment of source.matchAll(COMMENT))
      for (const [rule, pattern] of Object.entries(IN_COMMENTS))
        for (const word of comment[0].matchAll(pattern)) note(rule, comment.index + word.index, word[0])
    for (const { 1: name = '', index } of source.matchAll(
      /^export (?:abstract )?(?:interface|type|class) (\w+)/gm,
    )) {
      if (taken.has(name)) note(SHARED_TYPE, index, name)
      taken.add(name)
    }
  }
  return found
}

if (isMain(import.meta.url)) {
  const found = Object.entries(findBadWords('.'))
  /** @type {Record<string, number>} */
  const limits = JSON.parse(readFileSync(LIMITS, 'utf8'))
  if (process.argv.includes('--list')) console.log(found.flatMap(([, places]) => places).join('\n'))
  if (process.argv.includes('--lower')) {
    const lowered = found.map(([rule, { length }]) => [rule, Math.min(length, limits[rule] ?? length)])
    writeFileSync(LIMITS, `${JSON.stringify(Object.fromEntries(lowered), null, 2)}\n`)
  }
  const problems = found
    .filter(([rule, { length }]) => length > (limits[rule] ?? length))
    .map(([rule, { length }]) => `${rule}: ${length} times, at most ${limits[rule]}; --list shows where`)
  report('words', problems, `${found.reduce((sum, [, { length }]) => sum + length, 0)} old cases`)
}
