import { expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab } from '../../../entry/lab.ts'
import { simulateLab } from '../../../lab/sim/lab.ts'

it('an iperf event opens a server only on a node without trust', async () => {
  const text = `version: 1
name: x
trust: true
nodes: { a: , b: { trust: false } }
links: [a -- b]
events: [at 0s: iperf b a rate=1mbit, at 0s: iperf a b rate=1mbit]`
  const { iperf } = await simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }))
  expect(iperf.map(({ failed }) => failed)).toEqual([expect.stringContaining('a has trust'), null])
})

it('a sink on a node with trust needs the service iperf, and its rule for anyone', async () => {
  const text = `version: 1
name: x
trust: true
nodes: { a: , b: { services: [iperf] }, c: { services: [iperf], trust: { allow: { iperf: [anyone] } } } }
links: [a -- b, a -- c]
events: [at 0s: flows a b size=1000, at 0s: flows a c size=1000]`
  const { flows } = await simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }))
  expect(flows.map(({ failed }) => failed)).toEqual([expect.stringContaining('b has trust'), null])
})
