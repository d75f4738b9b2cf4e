/** The results of links and the names of flows in real time. Only counts are asserted. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { runInForeground } from '../../src/lab/inproc/inproc-foreground.ts'
import type { InprocLab } from '../../src/lab/inproc/inproc-lab.ts'
import { type PlayedReports, playEvents } from '../../src/lab/play/play.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun')

/** The last flow passes the same queue as the datagrams, so that none of them is left in it at the end. */
const labOf = (head: string, ...events: string[]): string => `version: 1
name: pnlinks
${head}
links: [{ endpoints: [a, b], impair: { rate: 400kbit, limit: 10 } }]
events:
  - at 0s: flows a b udp=yes rate=1600kbit datagram=1000 for=1s
${events.map(event => `  - ${event}\n`).join('')}  - at 1500ms: flows a b size=8
`

let state = NO_STATE
const wordsOf = (line: string): string[] => [
  ...['-C', state.path, `PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, MAIN],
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

function expectEveryDatagram({ links, flows }: Required<PlayedReports>): void {
  const { packets, drops, usePercent, queueDelay } = links[0]!
  const [sent, received] = [flows[0]!.sent! / 1_000, flows[0]!.received! / 1_000]
  expect(links.map(({ name, from, to }) => [name, from, to])).toEqual([
    ['a--b', 'a', 'b'],
    ['a--b', 'b', 'a'],
  ])
  // The other packets are those of the last flow, and of the kernels' own protocols.
  expect(packets + drops - sent).toSatisfy((others: number) => others >= 2 && others < 30)
  expect(packets).toBeGreaterThan(received)
  expect([drops > 0, usePercent > 0, usePercent <= 100]).toEqual([true, true, true])
  // Nine packets of 21 ms are ahead at most.
  expect(queueDelay.maxMs).toSatisfy((ms: number) => ms > 20 && ms < 190)
}

it('keeps the figures of a sender that restarts, in one process', async () => {
  vi.stubEnv('PUTNEXT_STATE_DIR', `${state.path}/s`)
  onTestFinished(() => void vi.unstubAllEnvs())
  const topology = parseLab('f', labOf('mode: inproc\nnodes: { a: , b: }', 'at 1500ms: restart a'))
  const over = new AbortController()
  const [say, { signal }] = [() => {}, over]
  let reports!: PlayedReports
  const onUp = async (lab: InprocLab): Promise<void> => {
    reports = await playEvents(
      FEATURES,
      topology,
      { running: null, apply: event => lab.perform(event) },
      say,
      signal,
    )
    over.abort()
  }
  await runInForeground(FEATURES, topology, { say, signal, onUp })
  expectEveryDatagram(reports as Required<PlayedReports>)
  const [forth, back] = reports.links!
  expect(forth!.seconds).toBeGreaterThan(back!.seconds / 2)
  expect(reports.verdict.deviations.filter(({ unit }) => unit === 'reading')).toEqual([])
})

it.skipIf(reason !== '')(
  titleWithSkipReason('measures in the cable, and names the flows of kernel hosts', reason),
  async () => {
    const head = 'nodes: { a: { kind: linux }, b: { kind: linux } }'
    writeFileSync(`${state.path}/lab.yaml`, labOf(head))
    const played = putnext('lab up --play --json lab.yaml')
    expect(played.status, played.stderr).toBe(0)
    expectEveryDatagram(JSON.parse(played.stdout).result)

    const endless = '  - at 0s: flows a b count=2 rate=8kbit for=1h name=slow\n'
    writeFileSync(`${state.path}/lab.yaml`, labOf(head).replace(/(?<=events:\n).*/s, endless))
    const started: (readonly [ChildProcess, ended: Promise<unknown>])[] = []
    const start = (line: string): ChildProcess => {
      const child = spawn('env', wordsOf(line), { stdio: ['ignore', 'pipe', 'ignore'] })
      started.push([child, once(child, 'close')])
      return child
    }
    const rows = (): string =>
      existsSync(`${state.path}/s.csv`) ? readFileSync(`${state.path}/s.csv`, 'utf8') : ''
    const isNamed = (end: string): boolean =>
      [0, 1].every(id => new RegExp(`,${end},acked_bytes,\\d+,slow\\[${id}]`).test(rows()))
    try {
      let said = ''
      start('lab up --reconfigure --play lab.yaml').stdout!.on('data', chunk => (said += chunk))
      await until(() => said.includes('flows a b'), 'the start of the flows')
      start('lab record pnlinks -o s.csv').stdout!.resume()
      await until(() => isNamed('a') && isNamed('b'), 'the names of both flows')
    } finally {
      for (const [child] of started) child.kill('SIGINT')
      await Promise.all(started.map(([, ended]) => ended))
    }
  },
)
