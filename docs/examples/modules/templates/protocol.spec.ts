import { startLab } from 'putnext/sim'
import { protocolCompliance } from 'putnext/testing'
import { expect, it } from 'vitest'
import subject from './protocol.ts'

for (const { name, run } of protocolCompliance(subject)) it(name, run)

it('finds a neighbour, and loses it after a cut', async () => {
  const { world, lab } = await startLab({ nodes: { a: {}, b: {} }, links: ['a -- b'] })
  for (const name of ['a', 'b']) subject.install(lab.node(name).runtime)
  const shown = () => JSON.stringify(lab.node('a').plumbing())
  await world.run(2_000)
  expect(shown()).toContain('"neighbours":["10.76.0.2"]')
  await lab.happen('cut a--b')
  await world.run(3_000)
  expect(shown()).toContain('"neighbours":[]')
  // Throws if a block leaked.
  await world.end()
})
