// @module-tag long
/** The verdict in the commands. A module reports the deviations, so that no test depends on the machine's load. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type RunOptions, runLine, type Said } from '../../../test/support/cli/run-line.ts'
import { until } from '../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../entry/commands.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { parseCsv } from '../sweep/csv-rows.ts'
import { readEntry } from '../timeline/recording.ts'

const MODULE = `import { putnext } from '${new URL('../../../dist/streams/index.js', import.meta.url)}'
const put = (q, mp) => {
  const { kind } = q.state
  const deviation = { kind, place: 'probe', count: 1, unit: 'packet', text: 'noted', remedy: 'try less' }
  if (kind !== 'none') q.stream.runtime.deviations.note(deviation)
  putnext(q, mp)
}
export default {
  name: 'noting', hiwat: 1024, lowat: 0, open: (_, options) => ({ ...options }), close() {},
  read: { put: putnext }, write: { put },
}
`
const lab = (more: string): string => `version: 1
name: judged
mode: sim
variables: { noted: none }
nodes: { a: , b: }
links: [{ endpoints: [a, b], at: { a: { modules: [{ ./noting.mjs: { kind: $noted } }] } } }]
${more}
`
const PING = 'at 0s: ping a b every=50ms for=200ms'
const WARNING = /^warning: a: probe: \d+ packets? noted\n {2}hint: try less$/m

const folder = mkdtempSync(join(tmpdir(), 'putnext-verdict-'))
const at = (name: string): string => join(folder, name)
const env = { PUTNEXT_STATE_DIR: at('state') }
writeFileSync(at('noting.mjs'), MODULE)
writeFileSync(at('lab.yaml'), lab(`events: [${PING}]`))
writeFileSync(at('killed.yaml'), lab(`events: [${PING}, at 1s: restart a]`))
writeFileSync(at('asking.yaml'), lab(`events: [${PING}]\nexpect: [memory, overrun, cap, skipped, code]`))
writeFileSync(at('typo.yaml'), lab('expect: [memroy]'))
vi.stubEnv('PUTNEXT_STATE_DIR', env.PUTNEXT_STATE_DIR)
vi.stubEnv('PUTNEXT_EXPECT', '')
afterAll(() => {
  vi.unstubAllEnvs()
  rmSync(folder, { recursive: true })
})

const putnext = (line: string, options?: RunOptions): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line.replaceAll('@', `${folder}/`), {
    env,
    ...options,
  })
const resultOf = ({ stdout }: Said) => JSON.parse(stdout).result
const placesOf = ({ deviations }: Verdict): string[] =>
  deviations.flatMap(({ kind, node, place }) => (place === 'probe' ? `${kind} ${node}` : []))

describe('a simulated lab', () => {
  it('has a clean verdict, and says nothing of it', async () => {
    const output = await putnext('lab up @lab.yaml --json --strict -q')
    expect([output.code, output.stderr, resultOf(output).verdict]).toEqual([
      0,
      '',
      { deviations: [], lateness: [] },
    ])
  })

  it.each([
    ['memory', 'ERR_DEVIATION'],
    ['overrun', 'ERR_DEVIATION'],
    ['cap', 'ERR_DEVIATION'],
    ['skipped', 'ERR_DEVIATION'],
    ['code', 'ERR_MODULE_FAULT'],
  ])('fails for %s, also of a node that was killed, unless it asks for that', async (kind, code) => {
    const failed = await putnext(`lab up @killed.yaml --set noted=${kind} --json`)
    const hint =
      kind === 'code' ? 'try less' : `try less. If this is intended, add "expect: [${kind}]" to the lab`
    expect(JSON.parse(failed.stdout)).toMatchObject({ exitCode: 1, error: { code, hint } })
    expect(Object.keys(resultOf(failed))).toEqual(['name', 'mode', 'verdict'])
    expect(placesOf(resultOf(failed).verdict)).toEqual([`${kind} a`])
    const asked = await putnext(`lab up @asking.yaml --set noted=${kind} --json --strict -q`)
    expect([asked.code, asked.stderr, placesOf(resultOf(asked).verdict)]).toEqual([0, '', [`${kind} a`]])
  })

  it('warns of lateness on stderr, and fails for it with --strict', async () => {
    const warned = await putnext('lab up @lab.yaml --set noted=late')
    expect(warned).toMatchObject({ code: 0, stderr: expect.stringMatching(WARNING) })
    expect(warned.stdout).not.toContain('noted')
    const failed = await putnext('lab up @lab.yaml --set noted=late --strict --json')
    expect(JSON.parse(failed.stdout)).toMatchObject({ exitCode: 3, error: { code: 'ERR_DEVIATION' } })
  })

  it('leaves no time series of a run that a limit has failed', async () => {
    const output = await putnext('lab record @lab.yaml --set noted=cap -o @capped.csv')
    expect([output.code, readFileSync(at('capped.csv'), 'utf8')]).toEqual([1, ''])
  })

  it('keeps its deviations in a recording', async () => {
    const output = await putnext('lab record @lab.yaml --set noted=late -o @lab.jsonl')
    expect(output).toMatchObject({ code: 0, stderr: expect.stringMatching(WARNING) })
    const entries = readFileSync(at('lab.jsonl'), 'utf8').split('\n').map(readEntry)
    const last = entries.findLast(entry => entry?.type === 'finding' && entry.deviation)
    expect(last).toMatchObject({
      isWarning: true,
      key: 'late a probe',
      deviation: { kind: 'late', node: 'a' },
    })
  })

  it.each(['--mode sim', '--mode inproc --seconds 1'])(
    'gives the deviations that it asks for in the result of a recording with %s',
    async options => {
      const output = await putnext(
        `lab record @asking.yaml ${options} --set noted=memory -o @asked.jsonl --json`,
      )
      expect([output.code, placesOf(resultOf(output).verdict)]).toEqual([0, ['memory a']])
      expect(output.stderr).not.toContain('probe')
    },
  )
})

it.each([
  ['lab up @typo.yaml', 78, 'memroy'],
  ['lab up @lab.yaml --mode netns --strict', 2, '--strict has no effect'],
  ['lab up @lab.yaml --dry-run --strict', 2, '--strict has no effect'],
])('refuses %s', async (line, code, words) => {
  expect(await putnext(line)).toMatchObject({ code, stderr: expect.stringContaining(words) })
})

it('lets the environment accept only the kinds that depend on the load', async () => {
  onTestFinished(() => void vi.stubEnv('PUTNEXT_EXPECT', ''))
  vi.stubEnv('PUTNEXT_EXPECT', 'late')
  expect(await putnext('lab up @lab.yaml --set noted=late --strict')).toMatchObject({ code: 0, stderr: '' })
  vi.stubEnv('PUTNEXT_EXPECT', 'code')
  expect(await putnext('lab up @lab.yaml')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('"code"'),
  })
})

it('marks the rows and points of a sweep, and judges finished runs again with --strict', async () => {
  const line = 'lab sweep @lab.yaml --set noted=none,late,cap --seeds 1 --jobs 1 -o @out --json'
  const cells = (): unknown[] =>
    parseCsv('', readFileSync(at('out/results.csv'), 'utf8')).map(row => [
      String(row['verdict']).split(':')[0],
      'meanMs' in row,
      'failed' in row,
    ])
  const output = await putnext(line)
  expect(resultOf(output)).toMatchObject({ failed: 1, deviating: 1 })
  expect(placesOf(resultOf(output).verdict)).toEqual(['late a', 'cap a'])
  expect(output.stderr).toMatch(/^warning: (a: probe: \d+ packets? noted\n {2}){2}hint: try less$/m)
  expect(cells()).toEqual([
    ['ok', true, false],
    ['late', true, false],
    ['cap', false, true],
  ])
  const plot = readFileSync(at('out/ping-meanMs.svg'), 'utf8')
  expect(plot.match(/>!</g)).toHaveLength(1)
  expect(plot).toContain('1 of 3 runs deviated')
  expect(resultOf(await putnext(`${line} --strict`))).toMatchObject({ failed: 2, deviating: 0 })
  expect(cells()[1]).toEqual(['late', false, true])
})

it('gives no figure of a play in real time in which something was skipped', async () => {
  const output = await putnext('lab up @lab.yaml --mode inproc --set noted=skipped --play')
  expect(output).toMatchObject({ code: 1, stderr: expect.stringContaining('"expect: [skipped]"') })
  expect(output.stdout).not.toContain('ping a -> b:')
})

it('shows the verdict of a lab in real time, which lack of memory does not fail', async () => {
  const stop = new AbortController()
  let printed = ''
  const up = putnext('lab up @lab.yaml --mode inproc --set noted=memory --play', {
    signal: stop.signal,
    onOutput: text => (printed = text),
  })
  onTestFinished(() => stop.abort())
  const status = (): Promise<Said> => putnext('lab status judged --json')
  await until(() => printed.includes('ping a -> b:'), 'the end of the events')
  expect(await status()).toMatchObject({ code: 0, stderr: expect.stringMatching(WARNING) })
  expect(await putnext('lab status judged --strict')).toMatchObject({ code: 3 })
  expect(await putnext('node status judged/a')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('probe'),
  })
  expect(await putnext('node status judged/a --strict')).toMatchObject({ code: 3 })
  expect(await putnext('lab fault restart judged/a')).toMatchObject({ code: 0 })
  expect(placesOf(resultOf(await status()).labs[0].verdict)).toEqual(['memory a'])
  stop.abort()
  expect(await up).toMatchObject({ code: 0, stderr: expect.stringMatching(WARNING) })
})
