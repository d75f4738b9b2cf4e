// @module-tag long
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { simulateLab } from './lab.ts'

const SHORTEST = 'routing: { mode: shortest, delay: 2s }'
const RING = 'nodes: {a: , b: , c: , d: }\nlinks: [{endpoints: [a, d], cost: 5}, d -- c, a -- b, b -- c]'

/** @returns how many of a's pings to c, one a second, were lost */
async function lost(text: string, ...events: string[]): Promise<number> {
  const file = `version: 1\nname: x\n${text}\nevents: [${['at 2500ms: ping a c', ...events].join(', ')}]`
  const { traffic } = await simulateLab(FEATURES, parseLab('f', file, { mode: 'sim' }), {
    seconds: 30,
  })
  return traffic[0]!.sent - traffic[0]!.answered
}

describe.each([false, true])('routes in one process, with ethernet: %s', ethernet => {
  const ring = `ethernet: ${ethernet}\n${RING}`

  it.each(['cut b--c', 'cut b--c from=c', 'partition b', 'kill b'])(
    'go around "%s" after the delay, and back',
    async fault => {
      expect(await lost(`${SHORTEST}\n${ring}`, `at 5s: ${fault} for=10s`, 'at 20s: cut a--d')).toBe(2)
    },
  )

  it('follow costs, and stay without "routing"', async () => {
    expect(await lost(ring, 'at 20s: cut a--d')).toBe(0)
    expect(await lost(ring, 'at 20s: cut a--b')).toBe(10)
  })

  it('are current in a node that starts again', async () => {
    expect(await lost(`${SHORTEST}\n${ring}`, 'at 5s: cut b--c', 'at 10s: restart a')).toBe(2)
  })

  it('cross a segment, and go around it', async () => {
    const text = ring.replace('a -- b', '{segment: lan, members: [a, b, e]}').replace('{a:', '{e: , a:')
    expect(await lost(`${SHORTEST}\n${text}`, 'at 5s: cut lan for=5s', 'at 20s: partition b')).toBe(4)
  })

  it('are only those of the file with "routing: none", where a higher metric takes over', async () => {
    const start = `ethernet: ${ethernet}\nrouting: none\nlinks: [{name: one, endpoints: [a, c]}, a:two -- c:two]`
    const node = '{routes: [{to: default, link: two, metric: 5}, {to: default, link: one}]}'
    expect(await lost(`${start}\nnodes: {a: , c: }`)).toBe(28)
    expect(
      await lost(`${start}\nnodes: {a: ${node}, c: ${node}}`, 'at 5s: cut one', 'at 27s: cut a:two'),
    ).toBe(3)
    // A one-way cut withdraws no route. Only ARP finds that the next hop is dead.
    expect(await lost(`${start}\nnodes: {a: ${node}, c: ${node}}`, 'at 20s: cut one from=a')).toBe(
      ethernet ? 4 : 10,
    )
  })
})

it('reaches an address in the other half of a split subnet', async () => {
  const nodes = 'a: {addresses: [10.1.0.1/24]}, c: {addresses: [10.1.0.2/24]}, s1..2: {kind: switch}, r: '
  const text = `ethernet: true\n${SHORTEST}\nnodes: {${nodes}}\nlinks: [a -- s1, s1 -- s2, s2 -- c, a -- r, r -- c]`
  expect(await lost(text, 'at 5s: cut s1--s2 for=5s', 'at 20s: kill s2')).toBe(4)
})

it('counts the cost of a link to a switch in both directions', async () => {
  const links = 'a -- s, {endpoints: [s, c], cost: 3}, a -- r, r -- c'
  expect(
    await lost(
      `ethernet: true\nnodes: {a: , c: , r: , s: {kind: switch}}\nlinks: [${links}]`,
      'at 5s: kill s',
    ),
  ).toBe(0)
})
