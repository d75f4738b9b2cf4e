import { expect, it } from 'vitest'
import { startSimulation } from '../../../test/support/sim/simulation.ts'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { simulateLab } from './lab.ts'
import { trafficLine } from './lab-traffic.ts'

it('pings beyond what a node lets wait count as unanswered, and the lab goes on', async () => {
  const text = `version: 1
name: far
mode: sim
nodes: { a: , b: }
links: [{ endpoints: [a, b], impair: { delay: 300ms } }]
events:
  - at 0s: ping a b every=1ms
  - at 0s: ping a b every=1ms
`
  const simulation = await startSimulation(parseLab('far.yaml', text), { log() {} })
  await simulation.runTo(700)
  const [first] = (await simulation.end()).traffic
  expect(first!.answered).toBeGreaterThan(0)
  expect(first!.answered).toBeLessThan(first!.sent)
})

it('pings give percentiles, with late replies, and no times at all if no reply comes', async () => {
  const text = `version: 1
name: steps
mode: sim
nodes: { a: , b: , c: }
links: [{ endpoints: [a, b], impair: { delay: 1ms } }]
events:
  - at 0s: ping a b every=100ms for=9950ms name=steps
  - at 4950ms: impair a--b delay=2ms
  - at 8950ms: impair a--b delay=3ms
  - at 9850ms: impair a--b delay=4ms
  - at 11s: impair a--b delay=600ms
  - at 11s: ping a b
  - at 11s: ping a b timeout=2s
  - at 11s: ping a c
`
  const [steps, hasty, patient, lost] = (await simulateLab(FEATURES, parseLab('steps.yaml', text))).traffic
  expect(steps).toMatchObject({ name: 'steps', sent: 100, minMs: 2, p50Ms: 2, p90Ms: 4, p99Ms: 6, maxMs: 8 })
  expect(hasty).toMatchObject({ answered: 0, late: hasty!.sent, p50Ms: 1_200, failed: null })
  expect(lost).toMatchObject({ answered: 0, late: 0, meanMs: null, p50Ms: null, maxMs: null, failed: null })
  expect(patient).toMatchObject({ name: 'a->b#2', p50Ms: 1_200, failed: null })
})

it('a run waits for the answers to its pings, and pings that were never sent are a failure', async () => {
  const text = `version: 1
name: late
mode: sim
nodes: { a: , b: , c: }
links: [{ endpoints: [a, b], impair: { delay: 4s } }, a -- c]
events:
  - at 0s: kill c
  - at 0s: ping c a for=1s
  - at 0s: ping a b timeout=10s for=1500ms
`
  const { seconds, traffic } = await simulateLab(FEATURES, parseLab('late.yaml', text))
  expect(seconds).toBe(9.5)
  expect(traffic).toMatchObject([
    { sent: 0, failed: expect.stringContaining('c did not run') },
    { sent: 2, answered: 2, meanMs: 8_000, failed: null },
  ])
})

it('late replies are in the times, also those that are on their way at the end; an outage has none', async () => {
  const text = `version: 1
name: bloat
mode: sim
nodes: { a: , b: , c: }
links: [a -- b, a -- c]
events:
  - at 0s: ping a b every=100ms for=3950ms
  - at 0s: ping a c every=100ms for=3950ms
  - at 950ms: impair a--b delay=1500ms
  - at 1950ms: cut a--c
`
  const [slow, cut] = (await simulateLab(FEATURES, parseLab('bloat.yaml', text), { seconds: 4 })).traffic
  expect(slow).toMatchObject({ sent: 40, answered: 10, late: 30, p50Ms: 3_000 })
  expect(trafficLine(slow!).text).toContain('10 of 40 answered in time, and 30 after the timeout of 1 s')
  expect(cut).toMatchObject({ sent: 40, answered: 20, late: 0 })
})
