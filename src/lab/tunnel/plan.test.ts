import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { refuseAcrossMachines } from '../file/across-machines.ts'
import type { Partition } from '../file/events/partition.ts'
import type { Topology } from '../topology/topology.ts'
import { plannedTunnels } from './plan.ts'

const share = (here: number, mtu = 1_500): Topology => ({
  ...parseLab(
    'f',
    `{version: 1, name: t, nodes: {a: {}, b: {}, c: {}, d: {}, e: {}, f: {}},
      links: [a -- b, b -- c, {segment: lan, members: [a, c, d, e], mtu: ${mtu}}, e -- f]}`,
  ),
  machines: { names: ['m1', 'm2', 'm3'], here },
})

const planned = (partition: Partition | null): string[][] =>
  [0, 1, 2].map(here =>
    plannedTunnels(share(here), partition).map(
      ({ id, link, machine }) => `${link.name} #${id} to ${machine}`,
    ),
  )

it('a link has a tunnel between each two of its machines', () => {
  expect(planned(null)).toEqual([
    ['b--c #1 to 1', 'lan #2 to 1', 'lan #2 to 2'],
    ['b--c #1 to 0', 'lan #2 to 0', 'lan #2 to 2'],
    ['lan #2 to 0', 'lan #2 to 1'],
  ])
})

it('each group of a partitioned segment has tunnels of its own, and a pair keeps its tunnel', () => {
  expect(planned([['a', 'c']])).toEqual([
    ['b--c #1 to 1', 'lan #2 to 1'],
    ['b--c #1 to 0', 'lan #2 to 0', 'lan #6 to 2'],
    ['lan #6 to 1'],
  ])
})

it('a segment between machines is refused if a TAP device cannot have its MTU', () => {
  refuseAcrossMachines(share(0, 65_521))
  expect(() => refuseAcrossMachines(share(0, 65_522))).toThrow('lower its "mtu" to 65521 or less')
})
