import { describe, expect, it } from 'vitest'
import { InprocLab, parseLab } from '../../../entry/lab.ts'
import { nodeOf, type Topology } from '../../topology/topology.ts'
import { routesOf } from '../routes/routes.ts'
import { addressesOf } from './own-addresses.ts'

const lab = (nodes: string, links: string, mode = 'netns'): Topology =>
  parseLab('f', `version: 1\nname: x\nethernet: true\nnodes: ${nodes}\nlinks: ${links}`, { mode })

/** By node, what is on its links. */
const onLinks = ({ links }: Topology): Record<string, string[]> => {
  const found: Record<string, string[]> = {}
  for (const { node, addresses } of links.flatMap(({ ends }) => ends))
    found[node] = [...(found[node] ?? []), ...addresses.filter(address => address.includes('.'))]
  return found
}

describe('lab/chosen-addresses', () => {
  it('nodes on switches have the addresses of the file in one subnet, and others get theirs there', () => {
    const topology = lab(
      `{ s1: { kind: switch }, s2: { kind: switch }, a: { addresses: [10.5.0.1/24] }, b: { addresses: [10.5.0.2/24] },
         r: { addresses: [10.6.0.1/24, 10.5.0.254/24] }, far: { kind: linux, addresses: [10.6.0.2/24] }, c: }`,
      '[s1 -- s2, r -- s1, a -- s1, b -- s2, r -- far, c -- s1]',
    )
    expect(onLinks(topology)).toEqual({
      ...{ s1: [], s2: [], a: ['10.5.0.1/24'], b: ['10.5.0.2/24'], c: ['10.5.0.3/24'] },
      ...{ r: ['10.5.0.254/24', '10.6.0.1/24'], far: ['10.6.0.2/24'] },
    })
    const routes = routesOf(topology, nodeOf(topology, 'a')).filter(({ to }) => to.includes('.'))
    expect(routes).toEqual([
      { to: '10.77.7.0/24', via: '10.5.0.3', device: 'eth0' },
      { to: '10.6.0.0/24', via: '10.5.0.254', device: 'eth0' },
    ])
    expect(addressesOf(topology, nodeOf(topology, 'r'))).toEqual(['eth0 10.5.0.254', 'eth1 10.6.0.1'])
  })

  it('a node may have an address on no link', () => {
    const topology = lab('{ a: { addresses: [10.9.0.1/32] }, b: }', '[a -- b]')
    expect(onLinks(topology)).toEqual({ a: ['10.76.0.1/30'], b: ['10.76.0.2/30'] })
    expect(routesOf(topology, nodeOf(topology, 'b'))[0]).toMatchObject({ to: '10.9.0.1/32' })
  })

  it.each([
    ['another subnet', '10.7.0.2/24', '10.7.0.2/24 of b fits none of its links: they have 10.5.0.0/30'],
    ['the same address', '10.5.0.1/30', 'a has the address 10.5.0.1 already'],
    ['a subnet that is full', '10.5.0.2/30', '10.5.0.0/30 has no address left for c'],
  ])('refused: %s', (_, address, message) => {
    const nodes = `{ a: { addresses: [10.5.0.1/30] }, b: { addresses: [${address}] }, c: }`
    expect(() => lab(nodes, '[{ segment: lan, members: [a, b, c] }]')).toThrow(message)
  })

  it('refused: one subnet on two links', () => {
    const nodes = '{ a: { addresses: [10.5.0.1/24] }, b: , c: { addresses: [10.5.0.3/24] }, d: }'
    expect(() => lab(nodes, '[a -- b, c -- d]')).toThrow('nodes in one subnet are joined by')
  })

  it('in one process they reach each other there', async () => {
    const nodes = `{ a: { addresses: [10.5.0.1/24] }, r: { addresses: [10.5.0.2/24, 10.6.0.1/24] }, b: { addresses: [10.6.0.9/24] } }`
    await using running = await InprocLab.start(lab(nodes, '[a -- r, r -- b]', 'inproc'))
    for (const address of ['10.5.0.2', '10.6.0.1', '10.6.0.9']) {
      const asked = { address, sequence: 1, bytes: 56, timeoutMs: 5_000 }
      expect(await running.node('a').network.ping(asked)).toMatchObject({ kind: 'reply' })
    }
  })

  it('nodes and links that are added at the end change nothing before them', () => {
    const nodes = 's1: { kind: switch }, a: , b: { kind: linux }'
    const links = 'a -- s1, b -- s1, { segment: lan, members: [a, b] }'
    const before = lab(`{ ${nodes} }`, `[${links}]`)
    const after = lab(
      `{ ${nodes}, c: , s2: { kind: switch } }`,
      `[${links}, c -- s1, { segment: more, members: [a, c] }, c -- s2]`,
    )
    expect(after.nodes.slice(0, 3)).toEqual(before.nodes)
    expect(after.links.slice(0, 3)).toEqual(before.links)
  })
})
