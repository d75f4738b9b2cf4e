// @module-tag long
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { equalPathsNote } from '../file/routes/equal-paths.ts'
import { routesOf } from '../file/routes/routes.ts'
import { nodeOf, type Topology } from '../topology/topology.ts'
import { simulateLab } from './lab.ts'
import { pathRate } from './path-rate.ts'

const lab = (text: string, seed = 1): Topology =>
  parseLab('f', `version: 1\nname: x\n${text}`, { mode: 'sim', seed })

const SPINES = `nodes: {a: , l: , s1..4: , r: , b: }
links: [a -- l, {endpoints: [l, s1..4], impair: {rate: 1mbit}}, {endpoints: [s1..4, r], impair: {rate: 1mbit}}, r -- b]`
const SHARED = `multipath: true\n${SPINES}`

/** @returns the rate of 64 flows, as a share of what four paths carry */
async function share(text: string, pair = 'a b', seed = 1, ...events: string[]): Promise<number> {
  const all = [...events, `at 1s: flows ${pair} count=64 for=3s`]
  const { flows } = await simulateLab(FEATURES, lab(`${text}\nevents: [${all}]`, seed), { seconds: 5 })
  return flows[0]!.bitsPerSecond! / 4e6
}

describe('a lab with multipath', () => {
  it('fills four spines, and only one without the key', async () => {
    expect(await share(SHARED)).toBeGreaterThan(0.85)
    expect(await share(`ethernet: true\n${SHARED}`, 'l r', 2)).toBeGreaterThan(0.85)
    expect(await share(SPINES)).toBeLessThan(0.25)
  })

  it.each([
    ['', 'l--s1'],
    ['routing: shortest', 's1--r'],
  ])('with "%s", goes around a cut of %s', async (routing, link) => {
    const text = `${routing}\n${SHARED}`
    const cut = { ...lab(text), outage: { down: [link], partition: null, dead: [] } }
    const devices = routesOf(cut, nodeOf(cut, 'l')).flatMap(({ to, device }) =>
      to === '10.77.8.0/24' ? device : [],
    )
    expect(devices).toEqual(['eth2', 'eth3', 'eth4'])
  })

  it('counts parallel links, but no dearer one', () => {
    const two = lab(
      'multipath: true\nnodes: {a: , b: }\nlinks: [a:x -- b:x, a:y -- b:y, {endpoints: [a, b], cost: 2}]',
    )
    expect(routesOf(two, nodeOf(two, 'a')).map(({ device }) => device)).toEqual(['x', 'y', 'x', 'y'])
  })

  it('takes static routes of one metric, which it refuses without the key', () => {
    const text = SPINES.replace('l: ,', 'l: {routes: [{to: default, via: s1}, {to: default, via: s2}]},')
    expect(lab(`multipath: true\n${text}`).routes).toHaveLength(4)
    expect(() => lab(text)).toThrow('give this one another metric')
  })

  it('sizes datagrams for the narrowest path, wherever on it the narrow link is', async () => {
    const text = `multipath: true
nodes: {a: , s1..2: , r: , b: }
links: [a -- s1..2, s1 -- r, {endpoints: [s2, r], mtu: 1300}, r -- b]
events: [at 0s: flows a b udp=yes rate=${1248 * 8}bit for=1s]`
    expect((await simulateLab(FEATURES, lab(text))).flows[0]).toMatchObject({
      received: 1248,
      lostPercent: 0,
    })
  })

  it.each(['size=100', 'size=100 connections=16', 'udp=yes rate=8kbit datagram=100 for=1s'])(
    'takes the paths of flows with %s from the seed, whatever ports their host would choose',
    async options => {
      const packetsAfter = async (count: number): Promise<number[]> => {
        // These flows cross no spine, but they draw on the host's choice of ports.
        const before = `at 0s: flows a l count=${count} udp=yes rate=8kbit for=10ms, at 0s: flows a l count=${count} size=8`
        const { links } = await simulateLab(
          FEATURES,
          lab(`${SHARED}\nevents: [${before}, at 3s: flows a b count=16 ${options}]`),
        )
        return links.flatMap(({ from, to, packets }) => (from === 'l' && to !== 'a' ? packets : []))
      }
      const packets = await packetsAfter(1)
      expect(packets.filter(Boolean)).toHaveLength(4)
      expect(await packetsAfter(4)).toEqual(packets)
    },
  )

  it('lets a simulated sender fill all paths', () => {
    const rateOf = (topology: Topology): number => pathRate(topology, [], 'a', 'b')
    expect([rateOf(lab(SHARED)), rateOf(lab(SPINES))]).toEqual([4e6, 1e6])
  })
})

it('a lab gets a note only if it has equal paths and does not mention the key', () => {
  expect(equalPathsNote(lab(SPINES))).toContain('l has paths of equal cost to r')
  for (const key of ['multipath: true', 'multipath: false', 'routing: none'])
    expect(equalPathsNote(lab(`${key}\n${SPINES}`))).toBeNull()
  expect(equalPathsNote(lab('nodes: {a: , b: , c: }\nlinks: [a -- b, b -- c, c -- a]'))).toBeNull()
})
