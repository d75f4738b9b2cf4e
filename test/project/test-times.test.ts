import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { testFilesOf } from '../../scripts/project/test/files.mjs'
import { findDoubled, keepTimes, keptTimes } from '../../scripts/project/test/times.mjs'
import { sumOf } from '../../scripts/project/test/verdict.mjs'
import { ROOT } from './tree.ts'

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

it('the table names no file that is gone, since its new name would count as short', () => {
  const files = new Set(testFilesOf(ROOT))
  expect([...keptTimes().keys()].filter(name => !files.has(name))).toEqual([])
})
