import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { CEILING, judgeTimes } from '../../scripts/project/check/check-times.mjs'
import { TOOLING } from '../../scripts/project/test/files.mjs'
import { findDoubled, keepTimes, shortFiles } from '../../scripts/project/test/times.mjs'
import { sumOf } from '../../scripts/project/test/verdict.mjs'

const filesOf = (times: Record<string, number>) =>
  Object.entries(times).map(([name, cpu]) => ({ name, cpu, wall: 1, node: 24, passed: 1 }))

const KEPT = new Map(filesOf({ a: 100, b: 100, c: 10, short: 1 }).map(file => [file.name, file]))
const doubled = (times: Record<string, number>): string[] =>
  findDoubled(filesOf(times), KEPT).map(({ name }) => name)

it('names a test file whose time has doubled, but no short or new one', () => {
  expect(doubled({ a: 100, b: 100, c: 25, short: 4, new: 50 })).toEqual(['c'])
})

it('names none on a machine that is slower for all', () => {
  expect(doubled({ a: 300, b: 300, c: 30 })).toEqual([])
})

it('keeps new times only of the files that passed on the one Node, and drops the files that are gone', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-times-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'times.tsv')
  writeFileSync(path, 'cpu\twall\tfile\n9.0\t9\tfailed\n9.0\t9\tgone\n9.0\t9\tidle\n9.0\t9\tran\n')
  const elsewhere = { name: 'idle', cpu: 5, wall: 5, node: 20, passed: 1 }
  const files = [...filesOf({ failed: 1, new: 2.04, ran: 3 }), elsewhere]
  const counts = { ...sumOf([]), files, failures: [{ name: 'failed > one', file: 'failed' }] }
  keepTimes(counts, 24, ['failed', 'idle', 'new', 'ran', 'unknown'], path)
  expect(readFileSync(path, 'utf8')).toBe(
    'cpu\twall\tfile\n9.0\t9\tfailed\n9.0\t9\tidle\n2.0\t1\tnew\n3.0\t1\tran\n',
  )
})

const judged = (files: string[], times: Record<string, number>): string[] =>
  judgeTimes(files, new Map(filesOf(times).map(file => [file.name, file]))).problems

it('the sum may reach the ceiling but not pass it, and tests that wait for a release do not count', () => {
  const tooling = TOOLING[0]!
  expect(judged(['a', 'b', tooling], { a: CEILING - 1, b: 1, [tooling]: 50 })).toEqual([])
  expect(judged(['a', 'b'], { a: CEILING - 1, b: 2 })).toEqual([
    expect.stringContaining(`take ${CEILING + 1} s`),
  ])
})

it('a file without times and a row without a file are named', () => {
  expect(judged(['a', 'new', 'typed'], { a: 1, old: 1, typed: Number.NaN })).toEqual([
    expect.stringContaining('old is gone'),
    expect.stringMatching(/scripts\/test --keep-times new typed$/),
  ])
})

it('a part without a short file gets its cheapest one into the plain run, unless that is long', () => {
  const times = {
    'src/stack/inet/tcp/short.test.ts': 0.3,
    'src/stack/inet/udp/longer.test.ts': 0.4,
    'src/node/loop/dearer.test.ts': 2,
    'src/node/loop/cheapest.test.ts': 1,
    'test/campaigns/long.test.ts': 9,
  }
  const table = new Map(filesOf(times).map(file => [file.name, file]))
  expect([...shortFiles(Object.keys(times), table)]).toEqual([
    'src/stack/inet/tcp/short.test.ts',
    'src/node/loop/cheapest.test.ts',
  ])
})
