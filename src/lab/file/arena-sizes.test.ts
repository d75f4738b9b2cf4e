import { expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { checkNodeConfig } from '../../entry/node.ts'
import { arenaBytes } from './arena-sizes.ts'
import { inprocConfigOf, wiresOf } from './inproc-wiring.ts'
import { unlinkedConfigOf } from './namespace-wiring.ts'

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

it.each(['sim', 'netns'] as const)('large buffers raise the limits that follow from them (%s)', mode => {
  const text = `{version: 1, name: x, links: [a -- b, a -- c, a -- d, a -- e],
    events: [at 0s: flows a b for=1s window=48MiB], nodes: {
    a: , b: {tcp: {reassemblySegments: 100}}, c: {tcp: {receiveBytesMax: 1GiB}}, d: {tcp: {memoryBytes: 96MiB}}, e: }}`
  const topology = parseLab('f', text, { mode })
  const configs = topology.nodes.map(node =>
    checkNodeConfig(
      mode === 'sim'
        ? inprocConfigOf(FEATURES, topology, node, wiresOf(topology), null)
        : unlinkedConfigOf(FEATURES, topology, node, { control: false, ipc: 'x' }),
    ),
  )
  expect(configs.map(({ arena }) => arena.size / 2 ** 20)).toEqual([384, 384, 2_047, 128, 64])
  expect(configs.map(({ tcp }) => tcp)).toEqual([
    { memoryBytes: 288 * 2 ** 20, reassemblySegments: 49_152 },
    { memoryBytes: 288 * 2 ** 20, reassemblySegments: 100 },
    { receiveBytesMax: 2 ** 30 },
    { memoryBytes: 96 * 2 ** 20 },
    {},
  ])
})
