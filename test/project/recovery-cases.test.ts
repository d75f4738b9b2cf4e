// @module-tag short
/** The table of docs/internals/distributed.md is that of the code. */

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { RECOVERY_CASES } from '../../src/distributed/store/journal/cases.ts'
import { ROOT } from './tree.ts'

const FILE = join(ROOT, 'docs/internals/distributed.md')
const [BEGIN, END] = [
  '<!-- begin of the cases of src/distributed/store/journal/cases.ts -->\n',
  '<!-- end of the cases -->',
]

it('docs/internals/distributed.md has the cases of a journal (UPDATE=1 writes them)', () => {
  const rows = Object.entries(RECOVERY_CASES).map(
    ([id, { found, outcome, done }]) => `| ${id} | ${found} | ${outcome} | ${done} |\n`,
  )
  const table = `| Case | Condition | The store | Reason or action |\n| --- | --- | --- | --- |\n${rows.join('')}`
  const page = readFileSync(FILE, 'utf8')
  const [start, end] = [page.indexOf(BEGIN) + BEGIN.length, page.indexOf(END)]
  if (process.env['UPDATE'] === '1') writeFileSync(FILE, page.slice(0, start) + table + page.slice(end))
  else expect(page.slice(start, end)).toBe(table)
})
