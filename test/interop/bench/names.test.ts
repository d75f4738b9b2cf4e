import { existsSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { run } from '../../../src/features/naming/bench/names.ts'
import { listNamespaces } from '../../../src/stack/host/namespace.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'

const COMPILED = fileURLToPath(new URL('../../../dist/bench/names-end.js', import.meta.url))
const lacking = [
  missing('shim', 'namespaces', 'tun'),
  ...['dnsperf', 'dnsmasq'].map(name => (findProgram([name]) === null ? `no ${name}` : '')),
  existsSync(COMPILED) ? '' : 'dist is not built',
]
const reason = lacking.filter(text => text !== '').join(', ')

describe.skipIf(reason !== '')(titleWithSkipReason('bench names in namespaces', reason), () => {
  afterEach(() => {
    const mine = (name: string): boolean => name.startsWith(`putnext-bench-${process.pid}-`)
    expect([...listNamespaces(), ...readdirSync(tmpdir())].filter(mine)).toEqual([])
  })

  it('both servers answer for all services, and all clients are told of a change', async () => {
    const report = await run({ rounds: 1, seconds: 0.2, warmupSeconds: 0 })
    expect(report.scenarios.map(({ arms }) => arms.map(({ name }) => name))).toEqual([
      ['node', 'dnsmasq'],
      ['node', 'one'],
    ])
    for (const { arms } of report.scenarios)
      for (const { figures } of arms)
        for (const [name, { median }] of Object.entries(figures)) expect(median, name).toBeGreaterThan(0)
    expect(report.requirements).toHaveLength(2)
  })
})
