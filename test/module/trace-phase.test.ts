// @module-tag short
/** The events that start a link's trace anew, and those that let it play on. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { playEvents } from '../../src/lab/play/play.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import type { LabEvent, Topology } from '../../src/lab/topology/topology.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-phase-'))
afterAll(() => rmSync(directory, { recursive: true }))
// Packets pass for one second, and then none for a minute.
writeFileSync(join(directory, 't'), [...Array.from({ length: 1_000 }, (_, ms) => ms + 1), 60_000].join('\n'))

function labWith(event: string): Topology {
  const lines = [
    'version: 1\nname: t\nnodes: { a: {}, b: {} }',
    'links: [{ endpoints: [a, b], impair: { trace: t } }]',
    'events:\n  - at 1500ms: ping b a for=10ms',
    `  - at 2s: ${event}`,
    '  - at 2100ms: ping a b every=100ms for=450ms',
  ]
  return parseLab('lab.yaml', lines.join('\n'), { directory, mode: 'sim' })
}

async function answered(topology: Topology): Promise<number> {
  const { traffic } = await simulateLab(FEATURES, topology)
  return traffic.find(({ from }) => from === 'a')!.answered
}

it.each([
  ['impair a--b trace=t', 5],
  ['impair a--b keep=yes trace=t', 5],
  ['impair a--b keep=yes delay=1ms', 0],
  ['impair a--b from=a trace=t', 0],
])('after "%s" in an outage, %d pings are answered', async (event, count) => {
  expect(await answered(labWith(event))).toBe(count)
})

it('the events that --play begins with start the trace anew', async () => {
  const topology = labWith('join a--b')
  const restarts: LabEvent[] = []
  const apply = async (event: LabEvent): Promise<void> => void restarts.push({ ...event, atMs: 2_000 })
  await playEvents(
    FEATURES,
    { ...topology, events: [] },
    { running: null, apply },
    () => {},
    new AbortController().signal,
  )
  expect(await answered({ ...topology, events: [...topology.events!, ...restarts] })).toBe(5)
})
