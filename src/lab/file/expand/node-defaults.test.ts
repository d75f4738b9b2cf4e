import { expect, it } from 'vitest'
import { parseLab } from '../../../entry/lab.ts'
import type { Topology } from '../../topology/topology.ts'

const lab = (text: string): Topology => parseLab('f', `version: 1\nname: x\nethernet: true\n${text}`)

it('defaults give the same lab as the keys written at each node that they suit', () => {
  const short = lab(`defaults:
  node:
    kind: linux
    sysctls: { net.a: 1, net.b: 1 }
    exec: [ls]
    tcp: { congestion: reno }
    services: [echo]
    forward: false
    depends_on: { s: started }
nodes: { h: , i: { sysctls: { net.b: 2 }, exec: [pwd] }, n1..2: { kind: stack }, s: { kind: switch } }`)
  const long = lab(`nodes:
  h: { kind: linux, sysctls: { net.a: 1, net.b: 1 }, exec: [ls], depends_on: { s: started } }
  i: { kind: linux, sysctls: { net.a: 1, net.b: 2 }, exec: [pwd], depends_on: { s: started } }
  n1..2: { tcp: { congestion: reno }, services: [echo], forward: false, depends_on: { s: started } }
  s: { kind: switch }`)
  expect(short).toEqual(long)
})

it("congestion on a stack is the default of the stack's own TCP", () => {
  const { nodes } = lab(`defaults: { node: { congestion: reno } }
nodes:
  a: { tcp: { ecn: 2 } }
  b: { congestion: bbr }
  c: { tcp: { congestion: cubic } }
  d: { congestion: bbr, tcp: { congestion: cubic }, exec: [ls] }
  h: { kind: linux }`)
  expect(nodes.map(({ congestion, tcp }) => [congestion, tcp])).toEqual([
    ['reno', { ecn: 2, congestion: 'reno' }],
    ['bbr', { congestion: 'bbr' }],
    ['reno', { congestion: 'cubic' }],
    ['bbr', { congestion: 'cubic' }],
    ['reno', undefined],
  ])
  expect(() =>
    lab('defaults: { node: { tcp: { congestion: cubic } } }\nnodes: { a: { congestion: bbr } }'),
  ).toThrow('nodes.a.congestion: tcp.congestion chooses cubic')
})

it('a wrong default is reported once, where it stands', () => {
  expect(() => lab('defaults: { node: { depends_on: { c: started } } }\nnodes: { a: , b: }')).toThrow(
    /^f:4:38: defaults\.node\.depends_on\.c: there is no node c[^\n]*$/,
  )
})
