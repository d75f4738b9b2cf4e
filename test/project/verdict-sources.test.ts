/** What types and the linter cannot see: ways around the classes of counters, and around the record of failures. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { ROOT } from './tree.ts'

const sources = ['stack', 'node', 'lab', 'distributed', 'features'].flatMap(floor =>
  readdirSync(join(ROOT, 'src', floor), { recursive: true, encoding: 'utf8' })
    .filter(path => /(?<!\.test)\.ts$/.test(path))
    .map(path => ({ path: join(floor, path), text: readFileSync(join(ROOT, 'src', floor, path), 'utf8') })),
)

it('no counters are a literal object, which has no classes', () => {
  const literal = /\bcounters(?:: [^=\n]+)?(?: =|:) \{[^{}]*: 0\b/i
  expect(sources.filter(({ text }) => literal.test(text)).map(({ path }) => path)).toEqual([])
})

it('only the record of failures logs failed code', () => {
  const logs = /(?:event|events\.add)\(\s*'\w+',[^,]*'stream\.(?:module|close)-fault'/
  expect(sources.filter(({ text }) => logs.test(text)).map(({ path }) => path)).toEqual([
    'stack/checks/code-failure.ts',
  ])
})
