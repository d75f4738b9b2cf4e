import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { listNamespaces } from '../../../src/stack/host/namespace.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { findBaselines } from '../../../src/tools/bench/harness/baselines.ts'
import { buildPeers } from '../../../src/tools/bench/harness/peers.ts'
import { NodeProcess } from '../../../src/tools/bench/harness/processes.ts'
import { runScenarios } from '../../../src/tools/bench/harness/scenario-run.ts'
import { run } from '../../../src/tools/bench/tcp/tcp.ts'
import { SCENARIOS } from '../../../src/tools/bench/tcp/tcp-scenarios.ts'
import { installedRivals as installed } from './installed-rivals.ts'

const COMPILED = fileURLToPath(new URL('../../../dist/bench/end.js', import.meta.url))
const lacking = [
  missing('shim', 'namespaces', 'tun'),
  findProgram(['cc', 'gcc', 'clang']) === null ? 'no C compiler' : '',
  existsSync(COMPILED) ? '' : 'dist is not built',
]
const reason = lacking.filter(text => text !== '').join(', ')

/** What this process made and did not remove. */
function leftovers(): string[] {
  const mine = (name: string): boolean => name.startsWith(`putnext-bench-${process.pid}-`)
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').trim().split(' ')
  const running = children.filter(pid => {
    const file = `/proc/${pid}/cmdline`
    return existsSync(file) && /bench\/end|cli\/main|tcp-load|tun-/.test(readFileSync(file, 'utf8'))
  })
  return [...listNamespaces().filter(mine), ...readdirSync(tmpdir()).filter(mine), ...running]
}

describe.skipIf(reason !== '')(titleWithSkipReason('bench tcp in namespaces', reason), () => {
  afterEach(() => expect(leftovers()).toEqual([]))

  it('measures a node, a stack, pairs of stacks, C and the rivals; nothing is copied, and no connection fails', async () => {
    const report = await run({
      rounds: 1,
      seconds: 0.1,
      warmupSeconds: 0.02,
      only: ['bulk', 'plain', 'pair', 'churn'],
    })
    const arms = Object.fromEntries(report.scenarios.map(({ name, arms: told }) => [name, told]))
    const names = (scenario: string): string[] => arms[scenario]!.map(({ name }) => name)
    expect(names('bulk')).toEqual([
      'ceiling',
      'node',
      'stack',
      'kernel',
      ...installed.filter(name => name !== 'lwip'),
    ])
    expect(names('plain')).toEqual(['ceiling', 'node', ...installed])
    for (const { title } of arms['plain']!.slice(2)) expect(title).toMatch(/ \d+\.\d/)
    expect(names('pair').slice(0, 5)).toEqual(['ceiling', 'messages', 'duplex', 'nodenet', 'kernel'])
    expect(names('churn')).toEqual(['node', 'kernel', 'ceiling'])
    const none = ['copied bytes', 'failed']
    for (const { name, figures } of Object.values(arms).flat())
      for (const [figure, { median }] of Object.entries(figures))
        if (none.includes(figure)) expect(median, `${name}: ${figure}`).toBe(0)
        else expect(median, `${name}: ${figure}`).toBeGreaterThan(0)
    expect(report.requirements.find(({ name }) => name === 'bulk: stack, copied bytes')).toMatchObject({
      measured: 0,
      limit: { atMost: 0 },
    })
  })

  it('first: starts a new node for each stream, and compares it with one that stays', async () => {
    const start = vi.spyOn(NodeProcess.prototype, 'start')
    onTestFinished(() => start.mockRestore())
    await buildPeers()
    const first = SCENARIOS.find(({ name }) => name === 'first')!
    const times = { rounds: 2, seconds: 0.02, warmupSeconds: 0 }
    const { requirements } = await runScenarios(
      'tcp',
      [{ ...first, seconds: times.seconds, arms: site => first.arms(site, []) }],
      2,
      times,
    )
    expect(start).toHaveBeenCalledTimes(4 + 1)
    expect(requirements.map(({ name, measured }) => [name, measured > 0])).toEqual([
      ['first: fresh, receive Gbit/s, against warm', true],
      ['first: fresh, send Gbit/s, against warm', true],
    ])
  })

  it('names the packages of rivals that are absent', async () => {
    expect(await findBaselines({}, name => `/nowhere/${name}`)).toEqual({
      rivals: [],
      absent: [
        expect.stringMatching(/^gVisor.* golang-gvisor-gvisor-dev$/),
        expect.stringMatching(/^lwIP.* liblwip-dev$/),
      ],
    })
  })
})
