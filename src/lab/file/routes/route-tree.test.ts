import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab } from '../../../entry/lab.ts'
import { nodeOf, type Topology } from '../../topology/topology.ts'
import { inprocConfigOf, wiresOf } from '../inproc-wiring.ts'
import { RouteTree } from './route-tree.ts'

const tree = (ways: Record<string, string | null>) =>
  new RouteTree(Object.keys(ways).map(prefix => ({ prefix }))).routes(({ prefix }) => ways[prefix] ?? null)

describe('lab/route-tree', () => {
  it('neighbours that are reached by the same link share a route; families stay apart', () => {
    expect(tree({ '10.0.2.0/24': 'a', '10.0.3.0/24': 'a', 'fd77:2::/64': 'a', 'fd77:3::/64': 'a' })).toEqual([
      { to: '10.0.2.0/23', link: 'a' },
      { to: 'fd77:2::/31', link: 'a' },
    ])
  })

  it('a destination by another link has a route of its own, the longer prefix', () => {
    expect(tree({ '10.0.0.0/24': 'a', '10.0.1.0/24': 'b', '10.0.2.0/24': 'a', '10.0.3.0/24': 'a' })).toEqual([
      { to: '10.0.0.0/22', link: 'a' },
      { to: '10.0.1.0/24', link: 'b' },
    ])
  })

  it('no route covers what is ours, nor what is not reached', () => {
    expect(tree({ '10.0.0.0/24': 'a', '10.0.1.0/24': null, '10.0.2.0/24': 'a', '10.0.3.0/24': 'a' })).toEqual(
      [
        { to: '10.0.0.0/24', link: 'a' },
        { to: '10.0.2.0/23', link: 'a' },
      ],
    )
    expect(tree({})).toEqual([])
  })
})

/** Follows the routes of a lab in one process to an address. @returns the nodes on the way */
function follow(topology: Topology, from: string, address: number): string[] {
  const wires = wiresOf(topology)
  const way = [from]
  while (way.length <= topology.nodes.length) {
    const here = way.at(-1)!
    const { routes = [] } = inprocConfigOf(FEATURES, topology, nodeOf(topology, here), wires, null)
    const covering = routes
      .map(({ to, link }) => ({ link, length: Number(to.split('/')[1]), start: numberOf(to) }))
      .filter(
        ({ start, length }) =>
          start >= 0 && Math.floor(address / 2 ** (32 - length)) * 2 ** (32 - length) === start,
      )
      .sort((a, b) => b.length - a.length)
    if (covering[0] === undefined) return way
    const wire = wires.find(
      one =>
        one.nodes.includes(here) &&
        one.link.ends.some(end => end.node === here && end.interface === covering[0]!.link),
    )!
    way.push(wire.nodes.find(name => name !== here)!)
  }
  throw new Error(`in circles: ${way.join(' ')}`)
}

/** -1 for IPv6. */
function numberOf(prefix: string): number {
  const host = prefix.split('/')[0]!
  return host.includes(':') ? -1 : host.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)
}

describe('lab/route-tree in a lab with rings', () => {
  const names = Array.from({ length: 12 }, (_, i) => `n${i}`)
  const links = [...names.map((name, i) => `${name} -- ${names[(i + 1) % 12]}`), 'n0 -- n5', 'n3 -- n9']
  const topology = parseLab(
    'f',
    `version: 1\nname: x\nnodes: {${names.map(name => `${name}: `).join(', ')}}\nlinks: [${links.join(', ')}]`,
    { mode: 'inproc' },
  )

  it('each node is reached from each; packets to addresses that nobody has come to an end, too', () => {
    for (const from of names) {
      for (const [i, to] of names.entries())
        expect(follow(topology, from, numberOf(`10.77.${i + 1}.2`)).at(-1)).toBe(to)
      for (const nobody of ['10.77.0.1', '10.77.3.99', '10.77.13.2', '10.77.15.2', '10.76.0.3', '10.99.0.1'])
        follow(topology, from, numberOf(nobody))
    }
  })
})
