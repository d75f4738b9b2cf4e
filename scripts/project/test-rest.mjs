// Records the work of plain scripts/test, so that "scripts/test --rest" completes it to --all without doing it twice.

import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { FOLDER } from './test-stage.mjs'

/**
 * @typedef {import('./test-stage.mjs').Outcome} Outcome
 * @typedef {object} Done
 * @property {string[]} stages those without tests, which are the same in a run of any size
 * @property {import('./vitest-counts.mjs').Counts['files']} files those that ran all their cases and seeds
 * @property {string[]} secondTries the tests that needed one
 */

const RECORD = `${FOLDER}/short-run.json`

/** @returns {string | null} a hash of the commit and of all changes since; null outside git */
export function treeState() {
  /** @param {string[]} args */
  const git = (...args) => execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 30 })
  try {
    const added = git('ls-files', '-z', '--others', '--exclude-standard').split('\0').filter(Boolean)
    const texts = added.map(path => path + readFileSync(path, 'latin1'))
    return hash('sha1', [git('rev-parse', 'HEAD'), git('diff', '--binary', 'HEAD'), ...texts].join('\0'))
  } catch {
    return null
  }
}

export const forgetDone = () => rmSync(RECORD, { force: true })

/** @param {string | null} tree its state before the run @param {readonly Outcome[]} outcomes of a green run */
export function keepDone(tree, outcomes) {
  const stages = outcomes.filter(({ stage }) => !stage.counts).map(({ stage }) => stage.name)
  const files = outcomes
    .flatMap(({ counts }) => counts.files)
    .filter(({ name, isWhole }) => isWhole && !/\bseedsOf\(/.test(readFileSync(name, 'utf8')))
  const secondTries = outcomes.flatMap(outcome => outcome.secondTries ?? [])
  writeFileSync(RECORD, JSON.stringify({ version: 2, tree, stages, files, secondTries }))
}

/** @type {Done} */
export const NOTHING_DONE = { stages: [], files: [], secondTries: [] }

/** @returns {Done} nothing, unless plain scripts/test has passed on exactly these files */
export function readDone() {
  const record = existsSync(RECORD) ? JSON.parse(readFileSync(RECORD, 'utf8')) : null
  return record?.version === 2 && record.tree !== null && record.tree === treeState() ? record : NOTHING_DONE
}
