import { expect, it } from 'vitest'
import { arenaBytes } from './arena-sizes.ts'
import { parseLab } from './lab-file.ts'

it("a node's memory depends only on the number of nodes that it is connected with", () => {
  const chain = Array.from({ length: 63 }, (_, i) => `n${i + 1} -- n${i + 2}`)
  const text = `{version: 1, name: x, nodes: {a: , b: , alone: , n1..64: }, links: [a -- b, ${chain.toReversed()}]}`
  const topology = parseLab('f', text, { mode: 'sim' })
  const mebibytes = ['a', 'alone', 'n1', 'n64'].map(name => arenaBytes(topology, name) / 2 ** 20)
  expect(mebibytes).toEqual([64, 64, 32, 32])
})
