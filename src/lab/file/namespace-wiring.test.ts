import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import type { LabMode } from '../topology/mode.ts'
import { nodeOf } from '../topology/topology.ts'
import { inprocConfigOf, wiresOf } from './inproc-wiring.ts'
import { namespaceConfigOf } from './namespace-wiring.ts'

const TEXT = `version: 1
name: f
ethernet: true
nodes:
  a: { modules: ['null', { impair: { delay: 1ms } }] }
  b:
  c:
links:
  - { endpoints: [a, b], modules: [capture, ether, 'null'], impair: { loss: 1% } }
  - a -- c
`

describe('lab/ethernet', () => {
  it.each<LabMode>(['netns', 'inproc', 'sim'])(
    "%s: a node's modules are on each of its links, nearest to IP",
    mode => {
      const topology = parseLab('f', TEXT, { mode })
      const node = nodeOf(topology, 'a')
      const { links = [] } =
        mode === 'netns'
          ? namespaceConfigOf(FEATURES, topology, node, {
              sockets: { control: false, ipc: '' },
              fabric: '/fabric',
            })
          : inprocConfigOf(FEATURES, topology, node, wiresOf(topology), null)
      const own = ['null', { impair: { delay: '1ms' } }]
      const below = [
        'ether',
        'null',
        { impair: { loss: '1%', direction: 'out', randomStream: '1 a--b from a' } },
      ]
      expect(links.map(({ name, modules = [] }) => [name, modules])).toEqual([
        ['self', []],
        ['eth0', [...own, 'capture', ...below]],
        ['eth1', own],
      ])
    },
  )
})
