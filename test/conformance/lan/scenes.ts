/**
 * What happens to one Ethernet host, step by step. Each step lasts long enough for every random delay of either host.
 * After a change here, run `record.ts`.
 */
import { createHash } from 'node:crypto'
import {
  advertisement,
  arp,
  EVERYONE,
  HOST,
  HOST_LINK_LOCAL,
  icmp6,
  ip,
  isV4,
  mac,
  mtu,
  ping,
  prefix,
  query,
  type RouterForm,
  redirect,
  routerAdvertisement,
  type Station,
  solicitation,
  sourceMac,
  targetMac,
} from '../../support/inet/lan-frames.ts'

export type Action =
  /** A frame arrives, in hexadecimal. */
  | { readonly frame: string }
  /** From now on, each request for this address gets this frame as its answer, or none. */
  | { readonly asked: string; readonly answer: string | null }
  /** A program sends a datagram with so many bytes of data. */
  | { readonly send: string; readonly bytes: number }
  | { readonly group: string; readonly source: string | null; readonly isMember: boolean }
  | { readonly cable: boolean }

export interface Step {
  readonly name: string
  readonly seconds: number
  readonly actions: readonly Action[]
}

export interface Scene {
  readonly name: string
  readonly addresses: readonly string[]
  readonly gateway?: string
  readonly slaac?: boolean
  /** The host starts without a cable, and the first step does not wait for it to settle. */
  readonly isUnplugged?: boolean
  /** The kinds of frames that are compared: first words of `describeFrame`. */
  readonly kinds: string
  /** Repeats of a frame within a step are not compared, because their number is random. */
  readonly ignoresRepeats?: boolean
  readonly steps: readonly Step[]
}

/** The time from a host's start to the first step. */
export const SETTLE_SECONDS = 12
/** An address that the host has on another link. */
export const ELSEWHERE = '203.0.113.2'

/** Identifies what a host sees of a scene. */
export function digestOf({ addresses, gateway, slaac, isUnplugged, steps }: Scene): string {
  const seen = [
    addresses,
    gateway,
    slaac,
    isUnplugged,
    steps.map(({ seconds, actions }) => [seconds, actions]),
  ]
  return createHash('sha256').update(JSON.stringify(seen)).digest('hex').slice(0, 16)
}

const step = (name: string, seconds: number, ...actions: (Action | Buffer)[]): Step => ({
  name,
  seconds,
  actions: actions.map(one => (Buffer.isBuffer(one) ? { frame: one.toString('hex') } : one)),
})
const send = (to: string, bytes = 8): Action => ({ send: to, bytes })
const member = (group: string, isMember: boolean, source: string | null = null): Action => ({
  group,
  source,
  isMember,
})

const V4 = {
  name: 'IPv4',
  us: '192.0.2.2',
  length: 24,
  peer: '192.0.2.1',
  third: '192.0.2.3',
  far: '198.51.100.1',
  second: '192.0.2.130',
  group: '239.1.2.3',
  any: '0.0.0.0',
}
const V6 = {
  name: 'IPv6',
  us: '2001:db8::2',
  length: 64,
  peer: '2001:db8::1',
  third: '2001:db8::3',
  far: '2001:db8:ffff::1',
  second: '2001:db8::82',
  group: 'ff05::1234',
  any: '::',
}
const OUR_GROUP = 'ff02::1:ff00:2'
const NEIGHBOURLY = 'ask tell probe data pong icmp'

export const asks = (from: Station, address: string): Buffer =>
  isV4(address)
    ? arp(1, from, address, V4.us)
    : icmp6(from, address, OUR_GROUP, solicitation(V6.us, sourceMac(mac(from))))
export const advertises = (from: Station, address: string, flags: string, hasMac = true): Buffer =>
  icmp6(
    from,
    address,
    flags.includes('S') ? HOST_LINK_LOCAL : 'ff02::1',
    advertisement(address, flags, hasMac ? targetMac(mac(from)) : []),
  )
export const replies = (from: Station, address: string): Buffer =>
  isV4(address)
    ? arp(2, from, address, V4.us, { to: mac(HOST), targetMac: mac(HOST) })
    : advertises(from, address, address.startsWith('fe80') ? 'RSO' : 'SO')
export const announces = (from: Station, address: string): Buffer =>
  isV4(address) ? arp(1, from, address, address) : advertises(from, address, 'O')
const probes = (from: Station, address: string): Buffer =>
  isV4(address) ? arp(1, from, '0.0.0.0', address) : icmp6(from, '::', OUR_GROUP, solicitation(address))
/** The neighbour answers from now on, or no longer does. */
export const lives = (at: Station | null, address: string): Action => ({
  asked: ip(address).toString('hex'),
  answer: at === null ? null : replies(at, address).toString('hex'),
})

/** Another host has this address, and says so to whoever probes it. */
const holds = (at: Station, address: string): Action => ({
  asked: ip(address).toString('hex'),
  answer: announces(at, address).toString('hex'),
})

function inBothFamilies({
  name: family,
  us,
  length,
  peer,
  third,
  far,
  second,
  group,
  any,
}: typeof V4): Scene[] {
  const scene = (name: string, steps: Step[], more: Partial<Scene> = {}): Scene => ({
    name: `${family}, ${name}`,
    addresses: [`${us}/${length}`],
    kinds: NEIGHBOURLY,
    steps,
    ...more,
  })
  const known = step('first datagram', 2, lives(1, peer), send(peer))
  const querier = isV4(us) ? peer : 'fe80::1'
  const [router, better] = isV4(us) ? [peer, third] : ['fe80::1', 'fe80::3']
  return [
    scene('nobody answers', [
      step('one datagram', 1.5, send(peer)),
      step('more datagrams', 3, send(peer), send(peer)),
      step('too late an answer', 2, replies(1, peer)),
      step('another address', 5, send(third)),
    ]),
    scene('a late answer', [
      step('three datagrams', 1.5, send(peer), send(peer), send(peer)),
      step('the answer', 3, replies(1, peer)),
    ]),
    scene('the neighbour asks in place of an answer', [
      step('a datagram', 0.5, send(peer)),
      step('its request', 3, asks(1, peer)),
    ]),
    scene('the neighbour announces in place of an answer', [
      step('a datagram', 0.5, send(peer)),
      step('its announcement', 3, announces(1, peer)),
    ]),
    scene('an idle neighbour', [
      known,
      step('soon after', 50, send(peer)),
      step('much later', 4, send(peer)),
      step('the check', 5),
    ]),
    scene('a neighbour that is replaced in silence', [
      step('its request', 1, asks(1, peer), send(peer)),
      step('the check', 9, lives(null, peer)),
      step('the next datagram', 2, lives(11, peer), send(peer)),
    ]),
    scene('a neighbour that only asks', [step('its request', 10, asks(1, peer))]),
    scene('a neighbour that moves', [
      known,
      step('it announces', 2, lives(11, peer), announces(11, peer), send(peer)),
      step('the check', 5),
      step('it asks', 2, asks(12, peer), send(peer)),
      step('it answers unasked', 2, replies(13, peer), send(peer)),
    ]),
    scene('strangers', [
      step('an announcement', 0.5, lives(11, peer), announces(1, peer), send(peer)),
      step('an answer', 0.5, lives(13, third), replies(3, third), send(third)),
    ]),
    scene('a ping to a second address', [step('the ping', 2, lives(1, peer), ping(1, peer, second))], {
      addresses: [`${us}/${length}`, `${second}/${length}`],
    }),
    scene('a ping to the first address', [step('the ping', 2, lives(1, peer), ping(1, peer, us))], {
      addresses: [`${us}/${length}`, `${second}/${length}`],
    }),
    scene('a rival', [
      step('it probes', 1, probes(9, us)),
      step('it announces', 1, announces(9, us)),
      step('and again', 1, announces(9, us)),
      step('the address stays', 1, asks(1, peer)),
    ]),
    scene(
      'the address is taken',
      [
        step('the cable', 12, holds(9, us), { cable: true }),
        step('a ping', 2, lives(1, peer), ping(1, peer, us)),
      ],
      { isUnplugged: true, kinds: 'pong' },
    ),
    scene(
      'a redirect',
      [
        step('first datagrams', 2, lives(1, router), lives(3, better), send(far)),
        step('the redirect', 2, redirect(1, router, us, far, better)),
        step('once more', 2, redirect(1, router, us, far, better)),
        step('the next datagram', 1, send(far)),
      ],
      { gateway: router, kinds: 'data' },
    ),
    scene(
      'the cable comes back',
      [
        known,
        step('out', 3, { cable: false }),
        step('in', 12, lives(11, peer), { cable: true }),
        step('the neighbour is another', 2, send(peer)),
      ],
      { ignoresRepeats: true },
    ),
    scene(
      'groups after the cable comes back',
      [
        step('join', 3, member(group, true)),
        step('out', 3, { cable: false }),
        step('in', 5, { cable: true }),
      ],
      { kinds: 'report', ignoresRepeats: true },
    ),
    scene(
      'queries',
      [
        step('join', 3, member(group, true)),
        step('general', 2, query(querier, any, false)),
        step('for the group', 2, query(querier, group, false)),
        step('for another group', 2, query(querier, `${group.slice(0, -1)}9`, false)),
        step('for a source', 2, query(querier, group, false, [far])),
        step('from no address', 2, query(any, any, false)),
        step('by unicast', 2, query(querier, group, false, [], isV4(us) ? us : HOST_LINK_LOCAL)),
        step('leave', 3, member(group, false)),
        step('after leaving', 2, query(querier, group, false)),
      ],
      { kinds: 'report' },
    ),
    scene(
      'queries for one source',
      [
        step('join', 3, member(group, true, far)),
        step('general', 2, query(querier, any, false)),
        step('for another source', 2, query(querier, group, false, [third])),
        step('leave', 3, member(group, false, far)),
      ],
      { kinds: 'report' },
    ),
    scene(
      'an old querier',
      [
        step('join', 3, member(group, true)),
        step('general', 2, query(querier, any, true)),
        step('a new querier too', 2, query(querier, any, false)),
        step('leave', 3, member(group, false)),
      ],
      { kinds: 'report', ignoresRepeats: true },
    ),
  ]
}

const odd4 = (name: string, frame: Buffer): Step => step(name, 0.5, frame)
const odd6 = (name: string, from: Station, options: Buffer[], to = OUR_GROUP, form = {}): Step =>
  step(
    name,
    0.5,
    lives(from, `2001:db8::${from}`),
    icmp6(from, `2001:db8::${from}`, to, solicitation(V6.us, ...options), form),
  )

const ONE_FAMILY: Scene[] = [
  {
    name: 'odd ARP',
    addresses: ['192.0.2.2/24'],
    gateway: V4.peer,
    kinds: NEIGHBOURLY,
    steps: [
      odd4('by unicast', arp(1, 1, V4.peer, V4.us, { to: mac(HOST) })),
      odd4('for another host', arp(1, 1, V4.peer, V4.third)),
      odd4('for the broadcast address', arp(1, 1, V4.peer, '192.0.2.255')),
      odd4('for an address of another link', arp(1, 1, V4.peer, ELSEWHERE)),
      odd4('from another subnet', arp(1, 4, V4.far, V4.us)),
      odd4('from a group', arp(1, 5, '224.0.0.5', V4.us)),
      odd4('from loopback', arp(1, 5, '127.0.0.1', V4.us)),
      odd4('from the broadcast address', arp(1, 5, '255.255.255.255', V4.us)),
      odd4('on behalf of another station', arp(1, 6, '192.0.2.6', V4.us, { named: mac(7) })),
      odd4('hardware type IEEE 802', arp(1, 8, '192.0.2.8', V4.us, { hardware: 6 })),
      odd4('an unknown operation', arp(3, 9, '192.0.2.9', V4.us)),
      odd4('cut short', arp(1, 9, '192.0.2.9', V4.us).subarray(0, 41)),
    ],
  },
  {
    name: 'ARP that moves a neighbour',
    addresses: ['192.0.2.2/24'],
    kinds: 'data',
    steps: [
      step('first datagram', 2, lives(1, V4.peer), send(V4.peer)),
      step(
        'a reply to all',
        2,
        lives(null, V4.peer),
        arp(2, 11, V4.peer, V4.peer, { targetMac: mac(11) }),
        send(V4.peer),
      ),
      step('a request for another host', 2, arp(1, 12, V4.peer, V4.third), send(V4.peer)),
      step('two replies', 2, replies(13, V4.peer), replies(14, V4.peer), send(V4.peer)),
      step(
        'a reply that names a group',
        2,
        arp(2, 15, V4.peer, V4.us, { to: mac(HOST), named: Buffer.of(3, 0xbf, 0, 0, 0, 1) }),
        send(V4.peer),
      ),
    ],
  },
  {
    name: 'odd solicitations',
    addresses: ['2001:db8::2/64'],
    kinds: 'tell',
    steps: [
      odd6('by unicast', 11, [sourceMac(mac(11))], V6.us),
      odd6('by unicast, without an option', 12, [], V6.us),
      odd6('to the group, without an option', 13, []),
      odd6('to all nodes', 14, [sourceMac(mac(14))], 'ff02::1'),
      odd6('to another group', 15, [sourceMac(mac(15))], 'ff02::1:ff00:77'),
      odd6('to another host', 22, [sourceMac(mac(22))], V6.third),
      odd6('through a router', 16, [sourceMac(mac(16))], OUR_GROUP, { hops: 254 }),
      odd6('an unknown option', 17, [Buffer.of(200, 1, 0, 0, 0, 0, 0, 0), sourceMac(mac(17))]),
      odd6('an empty option', 18, [sourceMac(mac(18)), Buffer.alloc(8)]),
      odd6('on behalf of another station', 19, [sourceMac(mac(29))]),
      odd6('behind an extension header', 20, [sourceMac(mac(20))], OUR_GROUP, {
        extension: [60, [1, 4, 0, 0, 0, 0]],
      }),
      odd6('as a fragment', 21, [sourceMac(mac(21))], OUR_GROUP, { extension: [44, [0, 0, 0, 0, 0, 1]] }),
      step('a probe with an option', 0.5, icmp6(9, '::', OUR_GROUP, solicitation(V6.us, sourceMac(mac(9))))),
      step('a probe to all nodes', 0.5, icmp6(9, '::', 'ff02::1', solicitation(V6.us))),
    ],
  },
  {
    name: 'advertisements that move a neighbour',
    addresses: ['2001:db8::2/64'],
    kinds: 'data',
    steps: [
      step('a datagram', 0.5, send(V6.peer)),
      step('no option', 0.5, advertises(1, V6.peer, 'SO', false)),
      step('no override, while unknown', 0.5, advertises(1, V6.peer, 'S')),
      step('no override', 0.5, advertises(11, V6.peer, 'S'), send(V6.peer)),
      step(
        'solicited, but to all',
        0.5,
        icmp6(12, V6.peer, 'ff02::1', advertisement(V6.peer, 'SO', targetMac(mac(12)))),
        send(V6.peer),
      ),
      step(
        'by a proxy',
        0.5,
        icmp6(3, V6.third, 'ff02::1', advertisement(V6.peer, 'O', targetMac(mac(13)))),
        send(V6.peer),
      ),
      step(
        'one that names everyone',
        0.5,
        icmp6(3, V6.peer, 'ff02::1', advertisement(V6.peer, 'O', targetMac(EVERYONE))),
        send(V6.peer),
      ),
    ],
  },
  {
    name: 'the first cable',
    addresses: ['192.0.2.2/24', '2001:db8::2/64'],
    slaac: true,
    isUnplugged: true,
    kinds: 'probe tell routers? report',
    ignoresRepeats: true,
    steps: [step('none yet', 15), step('in', 12, { cable: true })],
  },
]

const [P1, P2] = ['2001:db8:1::', '2001:db8:2::']
const router = (from: Station, form: RouterForm, ...options: Buffer[]): Buffer =>
  icmp6(from, `fe80::${from}`, 'ff02::1', routerAdvertisement(form, sourceMac(mac(from)), ...options))
const out = send(V6.far)
const routed = (name: string, steps: Step[], more: Partial<Scene> = {}): Scene => ({
  name: `routers, ${name}`,
  addresses: ['192.0.2.2/24'],
  slaac: true,
  kinds: 'data pong',
  steps: [
    step('two routers', 0, lives(1, 'fe80::1'), lives(3, 'fe80::3'), lives(5, `${P1}5`), lives(1, V4.peer)),
    ...steps,
  ],
  ...more,
})
/** An advertisement, time to check a new address, and then traffic. */
const says = (name: string, frame: Buffer, ...traffic: (Action | Buffer)[]): Step[] => [
  step(`${name}, heard`, 3, frame),
  step(name, 1, ...traffic),
]
const pingAt = (network: string): Buffer => ping(1, 'fe80::1', `${network}ff:fe00:2`)
const usual = says('a prefix', router(1, {}, prefix(P1, 'LA')), out)

const ROUTED: Scene[] = [
  routed('flags that are set later', [
    ...says('on-link only', router(1, {}, prefix(P1, 'L')), pingAt(P1), send(`${P1}5`)),
    ...says('autonomous too', router(1, {}, prefix(P1, 'LA')), pingAt(P1), send(`${P1}5`)),
    ...says('neither', router(1, {}, prefix(P1, '')), pingAt(P1), send(`${P1}5`)),
  ]),
  routed('on-link later', [
    ...says('autonomous only', router(1, {}, prefix(P1, 'A')), send(`${P1}5`)),
    ...says('on-link too', router(1, {}, prefix(P1, 'LA')), send(`${P1}5`)),
    ...says('withdrawn', router(1, {}, prefix(P1, 'LA', 0)), send(`${P1}5`), pingAt(P1)),
  ]),
  routed('renumbering', [
    ...usual,
    ...says(
      'the old prefix is deprecated',
      router(1, {}, prefix(P1, 'LA', 86_400, 0), prefix(P2, 'LA')),
      out,
      pingAt(P1),
    ),
    ...says('and back', router(1, {}, prefix(P1, 'LA'), prefix(P2, 'LA', 86_400, 0)), out, pingAt(P2)),
  ]),
  routed('lifetimes', [
    ...says('short ones', router(1, { seconds: 30 }, prefix(P1, 'LA', 18, 8), prefix('fd00:1::', 'LA')), out),
    step('wait', 8),
    step('deprecated', 10, out, pingAt(P1)),
    step('invalid', 12, out, pingAt(P1)),
    step('no router', 1, out),
  ]),
  routed('a lifetime is cut', [
    ...usual,
    ...says('to a second', router(1, {}, prefix(P1, 'A', 1)), pingAt(P1)),
  ]),
  routed('odd prefixes', [
    ...says('preferred beyond valid', router(1, {}, prefix(P1, 'LA', 100, 200)), pingAt(P1)),
    ...says('of 56 bits', router(1, {}, prefix(P2, 'LA', 100, 100, 56)), pingAt(P2)),
    ...says('with host bits', router(1, {}, prefix('2001:db8:3::99', 'LA')), pingAt('2001:db8:3::')),
    ...says('for ever', router(1, {}, prefix('2001:db8:4::', 'LA', 0xffffffff)), pingAt('2001:db8:4::')),
  ]),
  routed(
    'the MTU',
    [1_300, 1_400, 1_000, 9_000, 1_500].flatMap(bytes =>
      says(
        `${bytes}`,
        router(1, {}, prefix(P1, 'LA'), mtu(bytes)),
        send(V6.far, 1_452),
        send(V4.peer, 1_472),
      ),
    ),
  ),
  routed('the hop limit', [
    ...says('of 33', router(1, { hops: 33 }, prefix(P1, 'LA')), out),
    ...says('unspecified', router(1, {}), out),
  ]),
  routed(
    'timers',
    [
      ...says('ask every 3 s', router(1, { retransmitMs: 3_000 }, prefix(P1, 'L')), lives(null, `${P1}5`)),
      step('nobody answers', 4.5, send(`${P1}5`)),
    ],
    { kinds: 'ask' },
  ),
  routed('two of them', [
    ...usual,
    ...says('a better one', router(3, { preference: 1 }, prefix(P1, 'LA')), out),
    ...says('it becomes worse', router(3, { preference: -1 }), out),
    ...says('the first resigns', router(1, { seconds: 0 }), out),
    ...says('the second becomes a host', advertises(3, 'fe80::3', 'O'), out),
  ]),
  routed('the hardware address', [
    ...says(
      'of another station',
      icmp6(1, 'fe80::1', 'ff02::1', routerAdvertisement({}, sourceMac(mac(21)), prefix(P1, 'LA'))),
      lives(null, 'fe80::1'),
      out,
    ),
    ...says('not given', icmp6(22, 'fe80::1', 'ff02::1', routerAdvertisement({})), out),
  ]),
  routed('invalid advertisements', [
    ...says(
      'from a global address',
      icmp6(1, V6.peer, 'ff02::1', routerAdvertisement({}, prefix(P1, 'LA'))),
      pingAt(P1),
    ),
    ...says(
      'through a router',
      icmp6(1, 'fe80::1', 'ff02::1', routerAdvertisement({}, prefix(P1, 'LA')), { hops: 64 }),
      pingAt(P1),
    ),
    ...says('with an empty option', router(1, {}, prefix(P1, 'LA'), Buffer.alloc(8)), pingAt(P1)),
    ...says(
      'by unicast',
      icmp6(1, 'fe80::1', HOST_LINK_LOCAL, routerAdvertisement({}, prefix(P1, 'LA'))),
      pingAt(P1),
    ),
  ]),
  routed('a derived address is taken', [
    step('the rival', 0, holds(9, `${P1}ff:fe00:2`)),
    ...says('a prefix', router(1, {}, prefix(P1, 'LA')), pingAt(P1)),
    ...says('the prefix again', router(1, {}, prefix(P1, 'LA')), pingAt(P1), send(`${P1}5`)),
  ]),
  routed('the cable moves', [
    ...usual,
    step('out', 3, { cable: false }),
    step('in', 5, lives(null, 'fe80::1'), { cable: true }),
    step('another router', 15, router(3, {}, prefix(P2, 'LA'))),
    step('a datagram', 5, out),
    step('another datagram', 2, out),
  ]),
  routed('the cable comes back', [
    ...usual,
    step('out', 3, { cable: false }),
    step('in', 3, { cable: true }),
    step('a datagram', 1, out),
  ]),
]

export const SCENES: readonly Scene[] = [...[V4, V6].flatMap(inBothFamilies), ...ONE_FAMILY, ...ROUTED]
