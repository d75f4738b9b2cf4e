import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { listNamespaces } from '../../../src/stack/host/namespace.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { run } from '../../../src/tools/bench/http/http.ts'

const COMPILED = fileURLToPath(new URL('../../../dist/bench/end.js', import.meta.url))
const lacking = [
  missing('shim', 'namespaces', 'tun'),
  findProgram(['wrk']) === null ? 'no wrk' : '',
  existsSync(COMPILED) ? '' : 'dist is not built',
]
const reason = lacking.filter(text => text !== '').join(', ')

/** What this process made and did not remove. */
function leftovers(): string[] {
  const mine = (name: string): boolean => name.startsWith(`putnext-bench-${process.pid}-`)
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').trim().split(' ')
  const running = children.filter(pid => {
    const file = `/proc/${pid}/cmdline`
    return existsSync(file) && /bench\/end|wrk/.test(readFileSync(file, 'utf8'))
  })
  return [...listNamespaces().filter(mine), ...readdirSync(tmpdir()).filter(mine), ...running]
}

describe.skipIf(reason !== '')(titleWithSkipReason('bench http in namespaces', reason), () => {
  afterEach(() => expect(leftovers()).toEqual([]))

  it('measures every server on both kinds of sockets, and compares them', async () => {
    const report = await run({ rounds: 1, seconds: 0.2, warmupSeconds: 0 })
    expect(report.kind).toBe('http')
    const rates = ['calls/s, one at a time', 'calls/s, 50 in flight']
    const arms = [
      ['stack', rates],
      ['kernel', rates],
    ]
    const figures = report.scenarios.map(({ name, arms: told }) => [
      name,
      told.map(arm => [arm.name, Object.keys(arm.figures)]),
    ])
    expect(figures).toEqual([
      ['http1', arms],
      ['express', arms],
      ['http2', arms],
      ['grpc', arms],
    ])
    for (const { arms: told, ratios } of report.scenarios) {
      for (const arm of told)
        for (const { median } of Object.values(arm.figures)) expect(median).toBeGreaterThan(0)
      expect(ratios.map(({ figure, arm, against }) => [figure, arm, against])).toEqual(
        rates.map(rate => [rate, 'stack', 'kernel']),
      )
    }
    // One round decides nothing.
    expect(report.requirements.map(({ limit, verdict }) => [limit, verdict])).toEqual(
      [0.45, 0.45, 0.45, 0.7, 0.45, 0.6, 0.45, 0.65].map(atLeast => [{ atLeast }, 'unclear']),
    )
  })

  it('refuses a scenario that is not there', async () => {
    await expect(run({ only: ['nothing'] })).rejects.toMatchObject({
      code: 'ERR_BAD_ARGUMENT',
      hint: 'scenarios: http1, express, http2, grpc',
    })
  })
})
