/** Labs that name a congestion control with options, or one that needs ECN. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { readLab } from '../../src/entry/lab.ts'
import { checkOwnOptions } from '../../src/lab/inspect/own-options.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-controls-'))
afterAll(() => rmSync(directory, { recursive: true }))
const [DCTCP, RED] = ['dctcp', 'red'].map(name =>
  join(import.meta.dirname, `../../docs/examples/modules/${name}.ts`),
)

async function labWith(a: string, b: string, event: string, mode: 'sim' | 'netns' = 'sim') {
  const file = join(directory, 'lab.yaml')
  const lines = [
    `version: 1\nname: t\nmodules: [${DCTCP}, ${RED}]\nnodes:\n  a: { ${a} }\n  b: { ${b} }`,
    'links: [{ endpoints: [a, b], impair: { rate: 4mbit, delay: 5ms, limit: 200ms, queue: "red:k=5" } }]',
    `events:\n  - at 0s: ${event} for=3s\n  - at 1s: ping a b every=100ms for=2s`,
  ]
  writeFileSync(file, lines.join('\n'))
  const topology = readLab(file, { mode })
  await checkOwnOptions(FEATURES, file, topology)
  return topology
}

const NODE_DCTCP = 'tcp: { congestion: "dctcp:g=0.25" }'

it.each([
  ['', 'iperf a b congestion=dctcp'],
  ['', 'iperf a b congestion=dctcp:g=0.25'],
  [NODE_DCTCP, 'iperf a b'],
])('DCTCP keeps the queue short without a setting for ECN: {%s} %s', async (node, event) => {
  const { traffic, iperf, verdict } = await simulateLab(FEATURES, await labWith(node, node, event))
  expect(verdict.deviations).toEqual([])
  expect(traffic[0]!.p50Ms).toBeLessThan(40)
  expect(iperf[0]).toMatchObject({ failed: null, retransmits: 0 })
  expect(iperf[0]!.bitsPerSecond).toBeGreaterThan(3.6e6)
})

it.each([
  ['', '', 'iperf a b congestion=dctcp:gain=1', /:9:\d+: .*iperf: .*no option "gain"; known: g/],
  ['', '', 'flows a b congestion=dctcp:g=2', /flows: .*g has to be above 0 and at most 1/],
  ['', '', 'flows a b congestion=cubic:beta=x', /needs a number for beta/],
  ['', '', 'flows a b congestion=dctpc:g=1', /a has no congestion control named "dctpc"; known: .*dctcp/],
  ['tcp: { congestion: "dctcp:g=0" }', '', 'ping b a', /:5:\d+: .*g has to be above 0/],
  ['tcp: { congestion: "cubic:b=1" }', '', 'ping b a', /no option "b"; known: beta, c, fastConvergence/],
  ['tcp: { congestion: dctcp, ecn: 0 }', '', 'ping b a', /dctcp needs ECN; remove "ecn: 0"/],
  ['', 'tcp: { ecn: 0 }', 'flows a b congestion=dctcp', /dctcp needs ECN; remove "ecn: 0" from b/],
  [NODE_DCTCP, '', 'flows a b', /echoes each ECN mark, and b would not; .*congestion=dctcp/],
])('refuses {%s} {%s} %s before it starts', (a, b, event, message) =>
  expect(labWith(a, b, event)).rejects.toThrow(message),
)

it.each([
  ['kind: linux', '', 'iperf a b congestion=cubic:beta=0.5', /a is a kernel host, .* no options/],
  [NODE_DCTCP, 'kind: linux', 'iperf a b', /b would not; a kernel host does that only with its own dctcp/],
  ['kind: linux, congestion: dctcp', '', 'iperf a b', /b would not/],
])('refuses {%s} {%s} %s in namespaces', (a, b, event, message) =>
  expect(labWith(a, b, event, 'netns')).rejects.toThrow(message),
)
