import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab } from '../../../entry/lab.ts'
import { contains, numberPrefix } from '../../topology/addressing.ts'
import { nodeOf, type Topology } from '../../topology/topology.ts'
import { namespaceConfigOf } from '../namespace-wiring.ts'
import { ShortestPaths } from './paths.ts'
import { routesOf } from './routes.ts'

function lab(rest: string): Topology {
  return parseLab('lab.yaml', `version: 1\nname: x\n${rest}`)
}

const ROW = lab('nodes: {a: , b: , c: {kind: linux}}\nlinks: [a -- b, b -- c]')

describe('lab/routes', () => {
  it('a path has the fewest links; between equals the first in the file wins', () => {
    const ring = lab('nodes: {a: , b: , c: , d: }\nlinks: [a -- b, b -- c, c -- d, d -- a]')
    const names = (to: string): string[] => new ShortestPaths(ring, 'a').hopsTo(to).map(hop => hop.node)
    expect(names('d')).toEqual(['d'])
    expect(names('c')).toEqual(['b', 'c'])
  })

  it('a namespace has routes to every other node and every link that is not its own, both families', () => {
    expect(routesOf(ROW, nodeOf(ROW, 'a'))).toEqual([
      { to: '10.77.2.0/24', via: '10.76.0.2', device: 'eth0' },
      { to: 'fd77:2::/64', via: 'fd76:1::2', device: 'eth0' },
      { to: '10.77.3.2/32', via: '10.76.0.2', device: 'eth0' },
      { to: 'fd77:3::2/128', via: 'fd76:1::2', device: 'eth0' },
      { to: '10.76.0.4/30', via: '10.76.0.2', device: 'eth0' },
      { to: 'fd76:2::/64', via: 'fd76:1::2', device: 'eth0' },
    ])
  })

  it('from 33 nodes on, a stack has few routes, which lead as the separate ones do', () => {
    const links = Array.from({ length: 32 }, (_, i) => `n${i + 1} -- n${i + 2}`)
    const text = `nodes: {n1..33: }\nlinks: [${links}]`
    const [plain, listed] = [lab(text), lab(`${text}\nrouting: shortest`)]
    for (const node of plain.nodes) {
      const [few, all] = [routesOf(plain, node), routesOf(listed, node)]
      expect(few.length).toBeLessThan(all.length / 3)
      for (const route of all)
        expect(few.filter(({ to }) => contains(numberPrefix(to), numberPrefix(route.to)))).toMatchObject([
          { via: route.via, device: route.device },
        ])
    }
  })

  it('routes of any two nodes lead to each other, hop by hop', () => {
    const star = lab(
      'nodes: {a: , b: , c: , d: {kind: linux}, e: }\nlinks: [a -- b, {segment: s, members: [b, c, d]}, d -- e]',
    )
    for (const from of star.nodes) {
      for (const to of star.nodes) {
        if (from === to) continue
        let here = from.name
        for (let hops = 0; here !== to.name; hops++) {
          expect(hops).toBeLessThan(5)
          const route = routesOf(star, nodeOf(star, here)).find(one =>
            one.to.startsWith(`10.77.${number(to.name)}.`),
          )!
          here = star.links
            .flatMap(link => link.ends)
            .find(end => end.addresses.some(address => address.startsWith(`${route.via}/`)))!.node
        }
      }
    }
    function number(name: string): number {
      return star.nodes.findIndex(node => node.name === name) + 1
    }
  })

  it('a stack that does not forward is reached, and no way for others', () => {
    const ring = (r: string): Topology =>
      lab(
        `ethernet: true\nnodes: {a: , r: ${r}, b: , c: , d: }\nlinks: [a -- r, r -- b, a -- c, c -- d, d -- b]`,
      )
    const hops = (topology: Topology, to: string): string[] =>
      new ShortestPaths(topology, 'a').hopsTo(to).map(hop => hop.node)
    expect(hops(ring(''), 'b')).toEqual(['r', 'b'])
    const closed = ring('{ forward: false }')
    expect(hops(closed, 'b')).toEqual(['c', 'd', 'b'])
    expect(hops(closed, 'r')).toEqual(['r'])
    const subnet = closed.links[1]!.subnets[0]!
    const [toC] = closed.links[2]!.ends.filter(({ node }) => node === 'c')
    expect(routesOf(closed, nodeOf(closed, 'a')).find(({ to }) => to === subnet)?.via).toBe(
      toC!.addresses[0]!.split('/')[0],
    )
    const sockets = { control: false as const, ipc: '' }
    const forwards = ['a', 'r'].map(
      name =>
        namespaceConfigOf(FEATURES, closed, nodeOf(closed, name), { sockets, fabric: '/fabric' }).forwarding,
    )
    expect(forwards).toEqual([true, false])
    expect(() => lab('nodes: {a: {kind: linux, forward: false}}')).toThrow('for nodes of kind stack')
  })

  it('a port of the host leads to one node', () => {
    const ports = (one: string, other: string) => () =>
      lab(`nodes: {a: {ports: ["${one}"]}, b: {ports: ["${other}"]}}`)
    expect(ports('8080:80', '8080:81')).toThrow('port 8080 of this host is already forwarded to a')
    expect(ports('0.0.0.0:8080:80', '8080:80')).toThrow('port 8080')
    expect(ports('127.0.0.2:8080:80', '127.0.0.3:8080:80')).not.toThrow()
  })

  it('nodes that no link joins have no route to each other', () => {
    const apart = lab('nodes: {a: , b: }')
    expect(routesOf(apart, nodeOf(apart, 'a'))).toEqual([])
  })
})
