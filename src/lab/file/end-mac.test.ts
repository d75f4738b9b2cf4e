import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { nodeOf, type Topology } from '../topology/topology.ts'
import { inprocConfigOf, wiresOf } from './inproc-wiring.ts'
import { namespaceConfigOf } from './namespace-wiring.ts'

const MAC = '02:00:00:00:00:0a'
const at = (node: string, mac = MAC): string => `at: {${node}: {mac: "${mac}"}}`
const lab = (keys: string, links: string, nodes = ''): Topology =>
  parseLab('f', `{version: 1, name: m, ${keys}, nodes: {a: {}, b: {}, ${nodes}}, links: [${links}]}`)

describe('the key "mac"', () => {
  it("reaches a stack's link, in namespaces and in one process", () => {
    const link = `{endpoints: [a, b], ${at('a', MAC.toUpperCase())}}`
    const [netns, sim] = [lab('ethernet: true', link), lab('ethernet: true, mode: sim', link)]
    const configs = [
      namespaceConfigOf(FEATURES, netns, nodeOf(netns, 'a'), {
        sockets: { control: false, ipc: '' },
        fabric: '/fabric',
      }),
      inprocConfigOf(FEATURES, sim, nodeOf(sim, 'a'), wiresOf(sim), null),
    ]
    for (const { links } of configs) expect(links![1]).toMatchObject({ name: 'eth0', mac: MAC })
  })

  const toSwitch = (node: string, end = node): string => `{endpoints: [${node}, s], ${at(end)}}`
  it.each([
    ['mode: sim', `{endpoints: [a, b], ${at('a')}}`, '', 'only with "ethernet: true"'],
    ['mode: inproc, ethernet: true', `{segment: lan, members: [a, b], ${at('a')}}`, '', 'use a switch'],
    ['mode: netns', `{endpoints: [a, b], ${at('a', '01:00:5e:00:00:01')}}`, '', 'address of one host'],
    ['ethernet: true', toSwitch('a', 's'), 's: {kind: switch}', 'port of a switch'],
    ['ethernet: true', `${toSwitch('a')}, ${toSwitch('b')}`, 's: {kind: switch}', `b has ${MAC} too`],
  ])('is refused with %s on %s', (keys, links, nodes, message) => {
    expect(() => lab(keys, links, nodes)).toThrow(message)
  })
})
