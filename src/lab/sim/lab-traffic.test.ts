import { expect, it } from 'vitest'
import { parseLab } from '../file/lab-file.ts'
import { Simulation } from './lab.ts'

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
  const simulation = await Simulation.start(parseLab('far.yaml', text), { say() {} })
  await simulation.runTo(700)
  const [first] = (await simulation.end()).traffic
  expect(first!.answered).toBeGreaterThan(0)
  expect(first!.answered).toBeLessThan(first!.sent)
})
