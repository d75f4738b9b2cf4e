/** The events `flows` and `iperf` under `lab up --play`, on stacks and kernel hosts. Only counts are asserted. */

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { type PlayedReports, playableEvents } from '../../src/lab/play/play.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const pathOf = (file: string): string => fileURLToPath(new URL(`../../${file}`, import.meta.url))
const reason = missing('shim', 'namespaces')

const LAB = `version: 1
name: pnflows
modules: [${pathOf('docs/examples/modules/selective-repeat.ts')}]
nodes:
  a: {}
  b:
    services: [iperf]
    filter: |
      table inet marks { chain input { type filter hook input priority 0;
        th dport { 7001, 7002 } ip dscp != ef reject
      }; }
  c: {}
  k1: { kind: linux }
  k2: { kind: linux }
  k3: { kind: linux }
  k4: { kind: linux }
links:
  - a -- b
  - k4 -- b
  - c -- b
  - k1 -- b
  - k2 -- b
  - { endpoints: [k3, b], impair: { loss: 5% } }
events:
  - at 0s: ping a b for=10ms
  - at 0s: iperf a b rate=1mbit for=500ms
  - at 0s: flows a,k1..2 b size=64KiB count=6 name=incast
  - at 0s: flows a,b,k1 k2 size=8 count=30 every=5ms name=tiny
  - at 0s: flows k1 k2 size=3MiB congestion=reno window=64KiB name=large
  - at 0s: flows k3 b size=400KiB name=lossy
  - at 0s: flows a b size=20KiB transport=sr name=own
  - at 0s: flows a,k1 b size=1KiB port=7001 dscp=ef name=marked
  - at 0s: flows k1 b size=1KiB port=7002 name=unmarked
  - at 0s: flows a,k1 b udp=yes rate=80kbit datagram=100 for=3s port=7001 dscp=ef name=udp
  - at 0s: flows a,k1 k2 udp=yes rate=80kbit datagram=100 for=3s spacing=poisson name=poisson
  - at 0s: flows k1 k2 rate=1mbit for=3s congestion=reno name=paced
  - at 0s: flows k2 k1 size=1KiB port=7003 name=first
  - at 0s: flows k2 k1 size=1KiB port=7003 name=second
  - at 0s: flows c b udp=yes rate=8kbit for=1h name=killed
  - at 0s: flows k4 b rate=8kbit for=1h name=host
  - at 200ms: kill k4
  - at 200ms: flows b k4 size=1KiB name=stopped
  - at 200ms: kill c
  - at 200ms: start c
  - at 200ms: flows c,b b,c size=1KiB count=16 name=restarted
`

const ENDLESS = `version: 1
name: pnflows
nodes: { a: {}, b: {} }
links: [a -- b]
events:
  - at 0s: iperf a b rate=8kbit for=1h
  - at 0s: flows b a udp=yes rate=8kbit for=1h
`

let state = NO_STATE
const wordsOf = (line: string): string[] => [
  ...['-C', state.path, `PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, pathOf('dist/cli/main.js')],
  ...line.split(' '),
]
const putnext = (line: string) => spawnSync('env', wordsOf(line), { encoding: 'utf8' })

beforeAll(() => {
  state = temporaryState()
})
afterAll(() => {
  putnext('lab prune --all')
  state.remove()
})

describe.skipIf(reason !== '')(titleWithSkipReason('flows in namespaces', reason), () => {
  let run: ReturnType<typeof putnext>
  let result: Required<PlayedReports>
  const report = (name: string) => result.flows.find(one => one.name === name)!
  beforeAll(() => {
    writeFileSync(`${state.path}/lab.yaml`, LAB)
    run = putnext('lab up --play --json lab.yaml')
    result = JSON.parse(run.stdout).result
    expect(result, run.stdout + run.stderr).toBeDefined()
  })
  afterAll(() => void putnext('lab down pnflows'))

  it.each([
    ['incast', 6, 65_536],
    ['tiny', 30, 8],
    ['large', 1, 3 * 2 ** 20],
    ['lossy', 1, 409_600],
    ['own', 1, 20_480],
    ['marked', 2, 1_024],
    ['first', 1, 1_024],
    ['restarted', 16, 1_024],
  ])('%s: delivers %d flows of %d bytes', (name, flows, bytes) => {
    const all = flows * bytes
    expect(report(name)).toMatchObject({ failed: null, flows, unfinished: 0, sent: all, received: all })
    for (const flow of report(name).each!) expect(flow.completionMs).toBeGreaterThan(0)
  })

  it('starts no flow before its time', () => {
    for (const { id, startMs } of report('tiny').each!) expect(startMs).toBeGreaterThanOrEqual(5 * id)
  })

  it("counts a kernel host's retransmissions", () => {
    expect(report('lossy').retransmits).toBeGreaterThan(0)
  })

  it.each(['udp', 'poisson'])('%s: delivers the datagrams of stacks and kernel hosts', name => {
    const { sent, received, each } = report(name)
    expect(report(name)).toMatchObject({ failed: null, unfinished: 0 })
    expect(received).toBeLessThanOrEqual(sent!)
    for (const flow of each!) expect([flow.received > 0, flow.received % 100]).toEqual([true, 0])
  })

  it('keeps a flow with a duration to its rate', () => {
    expect(report('paced')).toMatchObject({ failed: null, unfinished: 0, seconds: 3 })
    expect(report('paced').received).toBeLessThanOrEqual(377_508)
  })

  it('plays iperf between stacks for a fraction of a second, and names it after the ping before it', () => {
    expect(result.iperf).toMatchObject([{ name: 'a->b#2', failed: null }])
    expect(result.iperf[0]!.seconds).toBeCloseTo(0.5)
  })

  it.each([
    ['killed', /^c (has gone|does not run)/],
    ['host', /^k4 (has gone|does not run)/],
    ['stopped', /^k4 does not run/],
  ])('%s: names the node that a fault has ended', (name, message) => {
    const { failed, each } = report(name)
    expect(failed ?? each[0]!.unfinished).toMatch(message)
  })

  it('fails for a flow that a filter rejects, and for a port in use', () => {
    expect(report('unmarked').failed).toBe('cannot connect: ECONNREFUSED')
    expect(report('second').failed).toMatch(/port 7003: it is in use.*another port=/)
    expect([run.status, result.total]).toEqual([1, null])
  })
})

it('ends the workloads of a lab in one process at Ctrl-C, and reports them', async () => {
  writeFileSync(`${state.path}/endless.yaml`, ENDLESS)
  const child = spawn('env', wordsOf('lab up --play --json --mode inproc endless.yaml'))
  const ended = once(child, 'close')
  let [json, said] = ['', '']
  child.stdout.on('data', chunk => (json += chunk))
  child.stderr.on('data', chunk => (said += chunk))
  try {
    await until(() => said.includes('flows b a') || child.exitCode !== null, 'the last event')
  } finally {
    child.kill('SIGINT')
    await ended
  }
  const interrupted = [{ failed: 'it was interrupted' }]
  expect(JSON.parse(json).result).toMatchObject({ iperf: interrupted, flows: interrupted, total: null })
})

it.each([
  ['flows a k size=1KiB transport=sr', /k is a kernel host, and only a stack runs the transport/],
  ['flows k a size=1KiB congestion=cubic:beta=0.5', /take no options: make it a stack/],
  ['flows a,k a2 size=1KiB congestion=cubik', /kernel has no congestion control named "cubik"; known: /],
  ['flows k a for=1s', /whose flows cannot pause: cut its link/],
  ['iperf a k for=500ms', /whole seconds: change "for=", or use the event flows/],
])('refuses "%s" before the start', (event, message) => {
  const text = `{version: 1, name: x, nodes: {a: {}, a2: {}, k: {kind: linux}}, links: [a -- k, a -- a2], events: [{at 0s: "${event}"}, {at 1s: pause k}]}`
  expect(() => playableEvents(FEATURES, parseLab('lab.yaml', text, { mode: 'netns' }))).toThrow(message)
})
