import { existsSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { run } from '../../../src/features/store/bench/store.ts'
import { listNamespaces } from '../../../src/stack/host/namespace.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'

const COMPILED = fileURLToPath(new URL('../../../dist/bench/store-end.js', import.meta.url))
const lacking = [
  missing('shim', 'namespaces', 'tun'),
  findProgram(['cc', 'gcc', 'clang']) === null ? 'no C compiler' : '',
  existsSync(COMPILED) ? '' : 'dist is not built',
]
const reason = lacking.filter(text => text !== '').join(', ')
const hasSqlite = existsSync('/usr/include/sqlite3.h')

describe.skipIf(reason !== '')(titleWithSkipReason('bench store in namespaces', reason), () => {
  afterEach(() => {
    const mine = (name: string): boolean => name.startsWith(`putnext-bench-${process.pid}-`)
    expect([...listNamespaces(), ...readdirSync(tmpdir())].filter(mine)).toEqual([])
  })

  it('measures every arm, and says which are left out', async ({ skip }) => {
    const report = await run({ rounds: 1, seconds: 0.2, only: ['commits', 'renewals', 'together'] })
    const figures = report.scenarios.map(({ name, arms }) => [
      name,
      ...arms.map(arm => [arm.name, ...Object.keys(arm.figures)]),
    ])
    const rates = ['transactions/s, 1 client', 'transactions/s, 64 clients']
    const times = ['p50 µs', 'p99 µs']
    expect(figures).toEqual([
      ['commits', ['store', ...rates], ...(hasSqlite ? [['sqlite', ...rates]] : [])],
      ['renewals', ['store', 'renewals/s'], ['stack', 'calls/s']],
      ['together', ['store', ...times], ['floor', ...times]],
    ])
    for (const { arms } of report.scenarios)
      for (const { figures: own } of arms)
        for (const [name, { median }] of Object.entries(own)) expect(median, name).toBeGreaterThan(0)
    expect(report.warnings.some(text => text.includes('not compared with sqlite'))).toBe(!hasSqlite)
    skip(!hasSqlite, 'no libsqlite3-dev')
  })
})
