// @module-tag long
import { describe, expect, it } from 'vitest'
import { parseLab } from '../../../entry/lab.ts'
import { asHostRoute, cidrAddress, contains, findOverlap, numberPrefix } from '../../topology/addressing.ts'
import { nodeOf, type PlannedRoute, type Topology } from '../../topology/topology.ts'
import { macOfEnd } from '../end-mac.ts'
import { ShortestPaths } from './paths.ts'
import { routesOf } from './routes.ts'

/** A ring of 20 routers. Each has 29 hosts on links of their own, and 20 more on a segment. */
function thousand(more = '', firstHost = '{}'): Topology {
  const links = Array.from({ length: 20 }, (_, i) => [
    `r${i + 1} -- r${((i + 1) % 20) + 1}`,
    `r${i + 1} -- h${i * 49 + 1}..${i * 49 + 29}`,
    `{segment: lan${i}, members: [r${i + 1}, h${i * 49 + 30}..${i * 49 + 49}]}`,
  ])
  return lab(`${more}
defaults: {node: {kind: linux}}
nodes: {r1..20: {kind: stack}, h1: ${firstHost}, h2..980: }
links: [${links.flat().join(', ')}]`)
}

const lab = (rest: string): Topology => parseLab('lab.yaml', `version: 1\nname: x\n${rest}`)

function longestMatch(topology: Topology, node: string, address: string): PlannedRoute | undefined {
  const wanted = numberPrefix(asHostRoute(address))
  const matches = routesOf(topology, nodeOf(topology, node)).filter(({ to }) =>
    contains(numberPrefix(to), wanted),
  )
  return matches.sort((a, b) => numberPrefix(b.to).length - numberPrefix(a.to).length)[0]
}

/** @returns the nodes that a packet passes after the first, up to the node that has no route for it */
function walk(topology: Topology, from: string, address: string): string[] {
  const ends = topology.links.flatMap(link => link.ends)
  const passed: string[] = []
  for (let route = longestMatch(topology, from, address); route && passed.length < 30;) {
    const next = `${route.via}/`
    passed.push(ends.find(end => end.addresses.some(one => one.startsWith(next)))!.node)
    route = longestMatch(topology, passed.at(-1)!, address)
  }
  return passed
}

describe('a lab of 1,000 nodes', () => {
  const big = thousand()

  it('has distinct addresses, and its first 256 nodes have those of a small lab', () => {
    const ends = big.links.flatMap(link => link.ends)
    const addresses = [...big.nodes, ...ends].flatMap(one => one.addresses.map(cidrAddress))
    expect(new Set(addresses).size).toBe(2 * (1_000 + ends.length))
    expect(new Set(ends.map(macOfEnd)).size).toBe(ends.length)
    expect([0, 254, 255, 256, 999].map(i => big.nodes[i]!.addresses.join(' '))).toEqual([
      '10.77.1.2/24 fd77:1::2/64',
      '10.77.255.2/24 fd77:ff::2/64',
      '10.77.0.2/24 fd77::2/64',
      '10.80.1.2/24 fd77:101::2/64',
      '10.82.232.2/24 fd77:3e8::2/64',
    ])
  })

  it('has routes along the shortest paths, to nodes and to links', () => {
    for (let i = 0; i < 12; i++) {
      const [from, to] = [big.nodes[(i * 83) % 1_000]!, big.nodes[(255 + i * 331) % 1_000]!]
      const shortest = new ShortestPaths(big, from.name).hopsTo(to.name).map(({ node }) => node)
      expect(shortest.at(-1)).toBe(to.name)
      for (const address of to.addresses) expect(walk(big, from.name, address)).toEqual(shortest)
    }
    for (const address of big.links.at(-1)!.ends.at(-1)!.addresses)
      expect(walk(big, 'h1', address)).toEqual(['r1', 'r20'])
  })

  it('has short tables, in which no route covers another or an address outside the pools', () => {
    for (const name of ['h1', 'h980', 'r7']) {
      const routes = routesOf(big, nodeOf(big, name))
      expect(routes.length).toBeLessThan(250)
      expect(findOverlap(routes.map(({ to }) => ({ range: numberPrefix(to) })))).toBeNull()
      expect(longestMatch(big, name, '10.79.0.1')).toBeUndefined()
    }
  })

  it('leads around a cut, and ranks a written route as a small lab does', () => {
    const routes = '[{to: 10.81.0.0/17, via: r1, metric: 1}, {to: 10.82.9.2/32, via: r1, metric: 2}]'
    const routed = thousand('routing: shortest', `{routes: ${routes}}`)
    expect(longestMatch(routed, 'h1', '10.81.9.2')).toEqual(expect.not.objectContaining({ metric: 1 }))
    expect(longestMatch(routed, 'h1', '10.81.9.2')).toBeDefined()
    expect(longestMatch(routed, 'h1', '10.82.9.2')).toMatchObject({ metric: 2 })
    const cut = { ...routed, outage: { down: ['r1--r2'], partition: null, dead: [] } }
    const address = nodeOf(routed, 'h50').addresses[0]!
    expect(walk(routed, 'r1', address)).toEqual(['r2', 'h50'])
    expect(walk(cut, 'r1', address)).toEqual([...Array.from({ length: 19 }, (_, i) => `r${20 - i}`), 'h50'])
  })

  it('continues the pool of segments, and refuses pools that overlap', () => {
    const segments = Array.from({ length: 299 }, (_, i) => `{segment: s${i}, members: [n1, n${i + 2}]}`)
    const text = `nodes: {n1..300: {kind: linux}}\nlinks: [${segments.join(', ')}]`
    const { links } = lab(text)
    expect([254, 255, 298].map(i => links[i]!.subnets[0])).toEqual([
      '10.78.255.0/24',
      '10.112.0.0/24',
      '10.112.43.0/24',
    ])
    expect(() => thousand('addressing: {links: {ipv4: 10.78.0.0/16}}')).toThrow(
      'overlap: choose separate pools',
    )
  })
})
