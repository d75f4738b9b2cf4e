// A document may say that a test shows something only if it links a test file that CI runs.

import { posix } from 'node:path'
import { BOOTS, TOOLING } from './files.mjs'

const GUARANTEES = 'docs/reference/guarantees.md'
/** The head of a table of guarantees on any other page. */
const GUARANTEES_HEAD = /^\| *guarantee *\|/i
const TEST_FILE = /^(src|test)\/.*\.test\.ts$/
const CLAIM =
  /\btests?\]?(?:\([^)]*\))? (?:runs?|types?|executes?) (?:all|each|every|its?|the|this|these|those|them|both)\b|\b(?:run|typed|executed) by \[?(?:a|the) test/i

/**
 * @param {string} document its path from the root
 * @param {string} text
 * @returns {string[]} the paragraphs and rows of it that rest on a test
 */
function claimsIn(document, text) {
  const blocks = text.replace(/^```[\s\S]*?^```/gm, '').split(/\n\s*\n/)
  return blocks.flatMap(block => {
    const lines = block.trim().split('\n')
    if (!lines[0]?.startsWith('|')) return CLAIM.test(block) ? [block.trim()] : []
    const isOfGuarantees = document === GUARANTEES || GUARANTEES_HEAD.test(lines[0])
    return isOfGuarantees ? lines.slice(2) : lines.filter(line => CLAIM.test(line))
  })
}

/**
 * `scripts/test --all` itself fails if it has left out a test file other than those of {@link BOOTS} and
 * {@link TOOLING}.
 * @param {string} document its path from the root
 * @param {string} text
 * @returns {string[]} problems
 */
export function judgeClaims(document, text) {
  return claimsIn(document, text).flatMap(claim => {
    const tests = [...claim.matchAll(/\]\(([^)\s#]+)/g)]
      .map(([, link = '']) => posix.join(posix.dirname(document), link))
      .filter(path => TEST_FILE.test(path))
    const later = tests.filter(path => BOOTS.includes(path) || TOOLING.includes(path))
    const where = `${document}: "${claim.slice(0, 60)}..."`
    if (tests.length === later.length) return [`${where} links no test file that CI runs`]
    if (later.length === 0 || claim.includes('--release')) return []
    return [`${where} links ${later[0]}; say that only --release runs it`]
  })
}
