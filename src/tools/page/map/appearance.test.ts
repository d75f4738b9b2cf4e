import { expect, it } from 'vitest'
import type { OutlineLink } from '../../../node/watch/entries.ts'
import type { Moment } from '../../timeline/api-types.ts'
import { groupText, isParted } from './appearance.ts'

const NODES = ['a', 'b', 'c', 'd', 'e']
const LAN: OutlineLink = {
  name: 'lan',
  kind: 'segment',
  impair: null,
  ends: NODES.map(node => ({ node, interfaces: [] })),
}
const RATES = { packetsPerSecond: 0, bitsPerSecond: 0, lostPerSecond: 0, queuedBytes: 0 }

it.each([
  [null, ['', '', '', '', ''], []],
  [[['b']], ['', 'cut off', '', '', ''], ['b']],
  [[['a', 'b'], ['c']], ['group 1', 'group 1', 'cut off', 'group 3', 'group 3'], ['c']],
])(
  'names the groups of the partition %j, and breaks the cables of nodes that are alone',
  (partition, texts, parted) => {
    const nodes = Object.fromEntries(
      NODES.map(node => [node, { ...RATES, state: 'runs', roles: {} } as const]),
    )
    const moment: Moment = { seconds: 0, nodes, links: {}, partition }
    expect(NODES.map(node => groupText(moment, node))).toEqual(texts)
    expect(NODES.map(node => groupText(moment, node, true))).toEqual(
      texts.map(text => text.split(' ').at(-1)),
    )
    expect(NODES.filter(node => isParted({ link: LAN, nodes: [node, null] }, moment))).toEqual(parted)
  },
)
