/** Random labs with flows, each in two forms: with and without `ethernet`. */

import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { type SimulationReport, simulateLab } from '../../src/lab/sim/lab.ts'
import { Prng } from '../../src/stack/base/prng.ts'

const SHAPES = ['incast', 'switch', 'dumbbell', 'chain', 'segment'] as const

export interface DrawnLink {
  /** More than two make a segment. */
  readonly ends: readonly string[]
  readonly mbit: number
  readonly delayUs: number
  readonly mtu: number
  /** In packets. */
  readonly limit: number
  readonly lossPercent: number
}

export interface DrawnLab {
  readonly seed: number
  readonly shape: (typeof SHAPES)[number]
  readonly family: 4 | 6
  readonly hosts: readonly string[]
  /** Routers. In the shape `switch`, Ethernet makes a switch of the only one. */
  readonly hubs: readonly string[]
  readonly links: readonly DrawnLink[]
  /** The links that each flow crosses are like these. */
  readonly way: readonly DrawnLink[]
  readonly events: readonly string[]
}

const named = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`)

/** The shapes take turns, so that a few seeds have them all. So do labs whose links lose packets. */
export function drawLab(seed: number): DrawnLab {
  const random = new Prng(seed)
  const pick = <T>(...choices: T[]): T => choices[random.below(choices.length)]!
  const shape = SHAPES[seed % SHAPES.length]!
  const isLossy = seed % 3 === 0
  const senders = named('s', shape === 'incast' ? pick(4, 8, 12) : pick(2, 3, 4))
  const receivers = named('d', shape === 'incast' || shape === 'switch' ? 1 : pick(1, senders.length))
  const hubs = named('r', { incast: 1, switch: 1, dumbbell: 2, chain: pick(3, 4), segment: 1 }[shape])
  const roomy = { mtu: 1_500, limit: 20_000, lossPercent: 0 }
  const access = { ...roomy, mbit: pick(100, 1_000), delayUs: pick(20, 200, 1_000) }
  const narrow = {
    ...roomy,
    mbit: pick(10, 20, 40),
    delayUs: pick(100, 2_000, 10_000),
    // A switch cannot fragment, and reports no MTU.
    mtu: shape === 'switch' ? 1_500 : pick(1_500, 1_300),
    ...(isLossy && pick({ limit: pick(16, 40) }, { lossPercent: pick(1, 3) })),
  }
  const first = shape === 'segment' ? [[...senders, hubs[0]!]] : senders.map(name => [name, hubs[0]!])
  const between = hubs.slice(1).map((name, at) => ({ ...narrow, ends: [hubs[at]!, name] }))
  const stages = [
    first.map(ends => ({ ...access, ends })),
    ...between.map(link => [link]),
    receivers.map(name => ({ ...(hubs.length > 1 ? access : narrow), ends: [hubs.at(-1)!, name] })),
  ]

  const count = (): number => pick(senders.length, 4 * senders.length, 80)
  const workloads = [
    () => `size=${pick(100, 2_000, 8_000)} count=${count()}`,
    () => `size=${pick(60_000, 150_000)} congestion=${pick('cubic', 'newreno', 'bbr')}`,
    () => `size=${pick(500, 5_000)} arrivals=200/s count=20`,
    () => `for=${pick(300, 500)}ms`,
    () => `udp=yes for=200ms rate=300kbit datagram=${pick(100, 1_000)} spacing=${pick('even', 'poisson')}`,
    () => `udp=yes for=200ms rate=600kbit datagram=${pick(3_000, 9_000)} spacing=poisson`,
  ]
  // Only the first workload waits for ARP. Each has the network for itself, so that its figures are its own.
  const start = random.below(workloads.length)
  // The broadcasts with which nodes start would meet the flows in a switch's queue, and the verdict would say so.
  const firstSecond = shape === 'switch' ? 1 : 0
  const events = [0, 1, 2].map(at => {
    const options = workloads[(start + at * pick(1, 1, 2)) % workloads.length]!()
    return `at ${firstSecond + at * 3}s: flows ${senders.join()} ${receivers.join()} ${options} name=w${at}`
  })
  const [links, way] = [stages.flat(), stages.map(([link]) => link!)]
  return { seed, shape, family: pick(4, 6), hosts: [...senders, ...receivers], hubs, links, way, events }
}

export function labText(lab: DrawnLab, ethernet: boolean): string {
  // Flows go to a host's first address. With Ethernet, a subnet would have to fit the host's link.
  const host = (at: number) =>
    lab.family === 4 ? {} : { addresses: [`fd99:${at + 1}::2/${ethernet ? 128 : 64}`] }
  const hub = ethernet && lab.shape === 'switch' ? { kind: 'switch' } : {}
  return JSON.stringify({
    version: 1,
    name: lab.shape,
    seed: lab.seed,
    ethernet,
    nodes: Object.fromEntries([
      ...lab.hosts.map((name, at) => [name, host(at)]),
      ...lab.hubs.map(name => [name, hub]),
    ]),
    links: lab.links.map(({ ends, mbit, delayUs, mtu, limit, lossPercent }) => ({
      ...(ends.length > 2 ? { segment: 'lan', members: ends } : { endpoints: ends }),
      mtu,
      impair: { rate: `${mbit}mbit`, delay: `${delayUs}us`, limit, loss: `${lossPercent}%` },
    })),
    events: lab.events.map(event => Object.fromEntries([event.split(': ')])),
  })
}

/** Accepts the limits, so that the results can be compared with the verdict. */
export const playLab = (text: string): Promise<SimulationReport> =>
  simulateLab(FEATURES, {
    ...parseLab('drawn.yaml', text, { mode: 'sim' }),
    expect: ['cap', 'overrun', 'memory'],
  })

const FILTER = 'table inet t { chain c { type filter hook forward priority 0; ct state invalid drop; }; }'

const filtered = (impair: string, ...events: string[]): string =>
  `{version: 1, name: filtered, ethernet: true, nodes: {a: {}, r: {filter: "${FILTER}"}, b: {}},
    links: [{endpoints: [a, r], impair: {${impair}}}, r -- b],
    events: [${events.map(event => `{${event}}`).join()}]}`

/** What the random labs lack: packets that arrive in one instant, packets that overtake each other, and a filter. */
export const CORNER_LABS: readonly string[] = [
  filtered(
    'delay: 1ms',
    'at 0s: flows a b size=3000 count=20',
    'at 1s: flows a b udp=yes for=5ms rate=200mbit datagram=9000',
    'at 2s: flows a b size=300KB count=4',
  ),
  filtered(
    'delay: 5ms, jitter: 4ms, jitterReorder: true, loss: 2%, rate: 50mbit',
    'at 0s: flows a b size=200KB count=2',
    'at 3s: flows a b udp=yes for=20ms rate=20mbit datagram=4000',
  ),
]

export const LONG_FLOW = filtered('delay: 40ms, rate: 10mbit', 'at 0s: flows a b for=4s')

/** All flows start at once, and meet at a router that does not know the sink yet. A router has at most 509 links. */
export function incastText(senders: number, flows: number, family: 4 | 6): string {
  const links = named('s', senders).map((name, at) => `${name} -- leaf${1 + (at % 4)}`)
  return `{version: 1, name: incast, ethernet: true,
    nodes: {s1..${senders}: {}, leaf1..4: {}, r: {}, sink: {${family === 4 ? '' : 'addresses: ["fd99::2/64"]'}}},
    links: [${links.join()}, leaf1..4 -- r, {endpoints: [r, sink], impair: {delay: 2ms}}],
    events: [{at 0s: flows s1..${senders} sink size=2KiB count=${flows}}]}`
}
