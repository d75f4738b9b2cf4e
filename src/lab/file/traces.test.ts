import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { checkNodeConfig, readNodeConfig } from '../../entry/node.ts'
import { titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { packTrace } from '../../stack/module/impair/impair-options.ts'
import { eventText, readEvent } from './events/events.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-traces-'))
afterAll(() => rmSync(directory, { recursive: true }))
const trace = join(directory, 'x.trace')

const labWith = (impair: string, more = '', warn = (_: string): void => {}) =>
  parseLab(
    'lab.yaml',
    `version: 1\nname: t\nnodes: { a: {}, b: {} }\nlinks:\n  - endpoints: [a, b]\n    impair: { ${impair} }\n${more}`,
    { directory, mode: 'sim', warn },
  )

it('reads the traces of links and events beside the lab file, also with BOM and CRLF', () => {
  writeFileSync(trace, '\ufeff# generated\r\n0\r\n3\r\n3\r\n\r\n')
  const { links, events } = labWith(
    'trace: x.trace',
    'events:\n  - at 1s: impair a--b trace=x.trace delay=2 ms',
  )
  const loaded = { trace: 'x.trace', traceData: packTrace([0, 3, 3]) }
  expect([links[0]!.impair, events![0]!.options]).toEqual([loaded, { ...loaded, delay: '2ms' }])
  expect(eventText(events![0]!)).toBe('at 1000ms: impair a--b trace=x.trace delay=2ms')
})

it.skipIf(process.platform === 'win32')(
  titleWithSkipReason('refuses a pipe as a trace', process.platform === 'win32' ? 'not Linux' : ''),
  () => {
    execFileSync('mkfifo', [`${trace}.pipe`])
    expect(() => labWith('trace: x.trace.pipe')).toThrow('is a pipe')
  },
)

it.each([
  ['', '1:1: the trace is empty'],
  ['5\n 4\n', '2:2: the trace goes back in time'],
  ['1\n2.5\n', '2:2: not a time'],
  ['0\n0\n', '2:1: the trace takes no time'],
  ['1700000000000\n', '1:1: lines and milliseconds'],
])('refuses the trace %j, with its place in both files', (text, message) => {
  writeFileSync(trace, text)
  expect(() => labWith('trace: x.trace')).toThrow(new RegExp(`lab.yaml:6:22: .*x.trace:${message}`))
})

it("reads a trace for a node's own file, and not for a configuration or an event that was sent", () => {
  writeFileSync(trace, '1\n')
  const node = (trace: string) => ({
    version: 1,
    name: 'n',
    links: [{ name: 'w0', driver: 'wire', wire: 'w', modules: [{ impair: { out: { trace } } }] }],
  })
  writeFileSync(join(directory, 'n.yaml'), JSON.stringify(node('x.trace')))
  expect(JSON.stringify(readNodeConfig(join(directory, 'n.yaml')))).toContain(packTrace([1]))
  expect(() => checkNodeConfig(node(trace))).toThrow('a trace is read only for')
  for (const keep of ['', 'keep=yes'])
    expect(() => readEvent(FEATURES, 'at 0s', `impair a--b trace=${trace} ${keep}`, labWith(''))).toThrow(
      'a trace is read only for',
    )
})

it('reads released keys that do nothing, and lists them as ignored', () => {
  const { ignored } = labWith('jitterReorder: true, gap: 2, burst: 1kb, rate: 1 Mbit/s')
  expect(ignored!.map(({ position, text }) => `${position}: ${text}`)).toEqual([
    expect.stringMatching(/:6:30: .*jitterReorder does nothing without jitter/),
    expect.stringContaining('gap does nothing without reorder'),
  ])
})

it('warns of a bare number in an event', () => {
  const warnings: string[] = []
  labWith(
    'delay: 1ms',
    'events:\n  - at 1s: impair a--b keep=yes loss=0.50',
    text => void warnings.push(text),
  )
  expect(warnings).toEqual([expect.stringMatching(/:8:\d+: .*loss: 0.50 is 50%; write 50%/)])
})
