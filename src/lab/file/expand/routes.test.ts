import { describe, expect, it } from 'vitest'
import { InprocLab, parseLab } from '../../../entry/lab.ts'
import { findLink, type Topology } from '../../topology/topology.ts'
import { routesOf } from '../routes/routes.ts'

const lab = (a: string, more = ''): Topology =>
  parseLab(
    'f',
    `version: 1
name: x
nodes:
  a: ${a}
  b:
  c:
links:
  - { name: main, endpoints: [a, b], cost: 2 }
  - { name: second, endpoints: ["a:lte", b], cost: 3 }
  - { name: far, endpoints: [b, c] }
${more}`,
    { mode: 'inproc' },
  )

describe('routes in a lab file', () => {
  it('finds a link by its name, an interface, or its ends if they have no other', () => {
    const names = ['main', 'a:lte', 'c--b', 'a--b', 'b--a'].map(word => findLink(lab(''), word)?.name)
    expect(names).toEqual(['main', 'second', 'far', undefined, undefined])
  })

  it("replaces the lab's own route to the same prefix", () => {
    const topology = lab('{routes: [{to: 10.77.3.9/24, via: b, link: second, metric: 7}]}')
    expect(routesOf(topology, topology.nodes[0]!).filter(({ to }) => to.startsWith('10.77.'))).toEqual([
      { to: '10.77.2.0/24', via: '10.76.0.2', device: 'eth0' },
      { to: '10.77.3.0/24', via: '10.76.0.6', device: 'lte', metric: 7 },
    ])
  })

  it('passes tcp on to the stack', async () => {
    const running = await InprocLab.start(lab('{tcp: {finWait2Ms: 2s}}'))
    const { tcp } = running.node('a').config
    await running.close()
    expect(tcp).toEqual({ finWait2Ms: 2_000 })
  })

  it.each([
    ['{routes: [{to: default, via: c}]}', '', /f:4:16: .*no neighbour of a.*b \(10.76.0.2 on eth0\)/],
    ['{routes: [{to: default, via: 10.77.2.2}]}', '', /f:4:16: .*no neighbour/],
    ['{routes: [{to: "fd09::/64", via: 10.76.0.2}]}', '', /no neighbour/],
    ['{routes: [{to: default, via: b}]}', '', /to choose among/],
    ['{routes: [{to: default, link: far}]}', '', /a has no link far; it has main, second/],
    ['{routes: [{to: default, link: main}, {to: "::/0", link: lte}]}', '', /another metric/],
    ['{kind: linux, tcp: {}}', '', /f:4:\d+: .*sysctls/],
    ['', '  - { name: main, endpoints: [a, c] }', /f:11:\d+: .*another link is called main/],
    ['', '  - { name: a--c, endpoints: [a, b] }\n  - a -- c', /f:12:\d+: .*another link is called a--c/],
    ['', 'routing: none', /f:8:\d+: .*routing daemon/],
    ['', 'routing: { mode: shortest, delay: soon }', /f:11:\d+: .*must be a time/],
  ])('refuses %s%s', (a, more, message) => {
    expect(() => lab(a, more)).toThrow(message)
  })
})
