import { expect, it } from 'vitest'
import { arenaBytes } from './arena-sizes.ts'
import { parseLab } from './lab-file.ts'

it("a node's memory depends on the number of nodes that it is connected with", () => {
  const chain = Array.from({ length: 63 }, (_, i) => `n${i + 1} -- n${i + 2}`)
  const text = `{version: 1, name: x, nodes: {a: , b: , alone: , n1..64: }, links: [a -- b, ${chain.toReversed()}]}`
  const topology = parseLab('f', text, { mode: 'sim' })
  const mebibytes = ['a', 'alone', 'n1', 'n64'].map(name => arenaBytes(topology, name) / 2 ** 20)
  expect(mebibytes).toEqual([64, 64, 32, 32])
})

it('the receiver of many senders has as much memory as in a small lab', () => {
  const events = 'events: [at 0s: flows n2..64 n1 size=1MB]'
  const text = `{version: 1, name: x, nodes: {n1..64: }, links: [n1 -- n2..64], ${events}}`
  const topology = parseLab('f', text, { mode: 'sim' })
  expect(['n1', 'n2'].map(name => arenaBytes(topology, name) / 2 ** 20)).toEqual([64, 32])
})
