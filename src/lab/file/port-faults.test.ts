import { describe, expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { CLEAR_DIRECTION } from '../../node/process/port-faults.ts'
import type { FaultState } from './events/differences.ts'
import { portFaultsOf } from './port-faults.ts'

const labOf = (nodes: string, links = '') =>
  parseLab('lab.yaml', `{version: 1, name: x, nodes: {${nodes}}, links: [${links}]}`)

function faultsOf(links: string, state: Partial<FaultState> = {}) {
  const topology = labOf('a: {}, b: {}, db: {}', links)
  const whole = { links: topology.links, cuts: [], partition: null, nodes: {}, ...state }
  return portFaultsOf(topology, whole, 'db', 80)
}

const CUT = { isCut: true, impair: null }
const OPEN = { isCut: false, impair: null }
const LAN = '{segment: lan, members: [a, b, db]}'

describe('the faults of a published port', () => {
  it.each<[string, Partial<FaultState>, string]>([
    ['a -- db', { cuts: [{ link: 'a--db' }] }, '1 1'],
    ['a -- db', { cuts: [{ link: 'a--db', from: 'db' }] }, '0 1'],
    ['a -- db, b -- db', { cuts: [{ link: 'a--db' }] }, '0 0'],
    ['a -- b, b -- db', { cuts: [{ link: 'a--b' }] }, '0 0'],
    ['a -- db', { partition: [['db']] }, '1 1'],
    ['a -- db', { partition: [['a']] }, '0 0'],
    ['a -- b', { partition: [['db']] }, '1 1'],
    [LAN, { partition: [['db']] }, '1 1'],
    [LAN, { partition: [['a', 'db'], ['b']] }, '0 0'],
    [LAN, { traffic: [{ node: 'db', port: 80, in: CUT, out: OPEN }] }, '1 0'],
    [LAN, { traffic: [{ node: 'db', port: 81, in: CUT, out: CUT }] }, '0 0'],
    [LAN, { traffic: [{ node: 'db', peer: 'a', in: CUT, out: CUT }] }, '0 0'],
    ['a -- db', { traffic: [{ node: 'db', peer: 'a', port: 80, in: CUT, out: CUT }] }, '1 1'],
    ['a -- db', { nodes: { pause: ['db'] } }, '1 1'],
  ])('with the links %s and %j, the losses in and out are %s', (links, state, losses) => {
    const faults = faultsOf(links, state)
    expect(`${faults.in.loss} ${faults.out.loss}`).toBe(losses)
  })

  it('are the impairments of the best link', () => {
    const slow = '{endpoints: [a, db], impair: {delay: 50ms, rate: 1mbit}}'
    const way = { ...CLEAR_DIRECTION, delayMs: 50, bitsPerSecond: 1e6 }
    expect(faultsOf(`${slow}, {endpoints: [b, db], impair: {loss: 5%}}`)).toEqual({ in: way, out: way })
  })
})

describe('the key ports', () => {
  it('takes free ports, and one number for both protocols', () => {
    const { nodes } = labOf('a: {ports: ["0:80", "0:81", "53:53/tcp", "53:53/udp"]}, b: {ports: ["0:80"]}')
    expect(nodes[0]!.ports!.map(({ port, protocol }) => [port, protocol])).toEqual([
      [0, undefined],
      [0, undefined],
      [53, undefined],
      [53, 'udp'],
    ])
  })

  it.each([
    ['ports: ["80:0"]', 'must be HOST_PORT:NODE_PORT'],
    ['ports: ["80:80/sctp"]', 'must be HOST_PORT:NODE_PORT'],
    ['ports: ["0:80", "0:80"]', 'has a free port already'],
    ['ports: ["0:7/udp"], services: {store: {directory: data}}', 'call the store of a'],
  ])('refuses %s', (keys, message) => expect(() => labOf(`a: {${keys}}`)).toThrow(message))
})
