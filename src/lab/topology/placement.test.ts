import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import {
  endsHere,
  isSpread,
  machineOf,
  needsFabric,
  nodesHere,
  remoteDevice,
  remoteMachines,
} from './placement.ts'
import type { Topology } from './topology.ts'

const read = (text: string): Topology => parseLab('f', `{version: 1, name: x, ${text}}`)
const on = (lab: Topology, names: string, here: number | null = null): Topology => ({
  ...lab,
  machines: { names: [...names], here },
})
const places = (lab: Topology): string => lab.nodes.map(({ name }) => machineOf(lab, name)).join('')

it.each([
  ['n1..6: ', 'abc', '001122'],
  ['n1..7: ', 'abc', '0001122'],
  ['n1..2: ', 'abc', '01'],
  ['n1..3: ', 'a', '000'],
  ['s: {machine: 2}, n1..4: , t: {machine: 1}', 'ab', '100110'],
  ['n1..2: {machine: c}, t: {machine: 2}', 'abc', '221'],
])('places {%s} on the machines %s as %s', (nodes, names, expected) => {
  expect(places(on(read(`nodes: {${nodes}}`), names))).toBe(expected)
})

it('places the same nodes anew for other machines', () => {
  const lab = read('nodes: {n: {machine: a}, m1..2: }')
  expect([lab, on(lab, 'ab'), on(lab, 'ba')].map(places)).toEqual(['000', '001', '101'])
  expect(() => places(on(lab, 'bc'))).toThrow('n asks for the machine a')
})

it.each(['0', '1.5', '""', '[1]'])('refuses machine: %s', value => {
  expect(() => read(`nodes: {n: {machine: ${value}}}`)).toThrow('nodes.n.machine')
})

it('ignores the key only on one machine', () => {
  const ignored = (onMachines: boolean) =>
    parseLab('f', '{version: 1, name: x, nodes: {n: {machine: 2}}}', { onMachines }).ignored
  expect(ignored(true)).toBeUndefined()
  expect(ignored(false)).toMatchObject([{ text: 'has no effect on one machine; it needs "lab up --on"' }])
})

it('gives each machine its nodes and ends, and the launcher none', () => {
  const lab = read('nodes: {n1..6: }, links: [n2 -- n3, n5 -- n6, {segment: far, members: [n1, n2, n4]}]')
  const shares = [0, 1, 2, null].map(here => on(lab, 'abc', here))
  const each = (show: (share: Topology) => unknown): unknown[] => shares.map(show)
  expect(
    each(share =>
      nodesHere(share)
        .map(({ name }) => name)
        .join(),
    ),
  ).toEqual(['n1,n2', 'n3,n4', 'n5,n6', ''])
  expect(each(share => lab.links.map(link => endsHere(share, link).length).join())).toEqual([
    '1,0,2',
    '1,0,1',
    '0,2,0',
    '0,0,0',
  ])
  expect(each(share => lab.links.flatMap(link => remoteMachines(share, link)))).toEqual([
    [1, 1],
    [0, 0],
    [],
    [],
  ])
  expect(each(needsFabric)).toEqual([true, true, true, false])
  const hosts = read('defaults: {node: {kind: linux}}, nodes: {n1..4: }, links: [n1 -- n2, n3 -- n4]')
  expect(needsFabric(on(hosts, 'ab', 0))).toBe(false)
  expect(each(isSpread)).toEqual([false, false, false, true])
  expect(remoteDevice(lab, { ...lab.links[1]! })).toBe('far_1')
})
