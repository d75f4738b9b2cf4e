/** Odd packets. Most are legal; the others are near misses. Every case runs against a host and against a router. */
import { type ExtensionHeader, fragmentHeader, paddingHeader, pattern } from '../../support/inet/packets.ts'
import { bytesOf, CLOSED_PORT, type Fields, Sender } from './sender.ts'

/** A packet, or a function that makes one from the first packet that the step before it caused. */
export type Step = Buffer | ((last: Buffer) => Buffer)
type Table = Record<string, (s: Sender) => Step | Step[]>

export interface Case {
  readonly name: string
  readonly steps: readonly Step[]
}

const CLOSED = { ports: [4_000, CLOSED_PORT] } as const
const flip = (at: number): Fields => ({ edit: message => message.writeUInt8(message[at]! ^ 1, at) })
const set16 = (at: number, value: number): Fields => ({ edit: message => message.writeUInt16BE(value, at) })

function each<T>(
  values: readonly T[],
  name: (value: T) => string,
  make: (s: Sender, value: T) => Step | Step[],
): Table {
  return Object.fromEntries(values.map(value => [name(value), (s: Sender) => make(s, value)]))
}

/** Sends each variant of the IP header in a ping to the node, and in a datagram through it. */
function toAndThrough(variants: Record<string, Fields>): Table {
  const all = Object.entries(variants)
  return {
    ...each(
      all,
      ([name]) => `ping with ${name}`,
      (s, [, fields]) => s.ping(16, fields),
    ),
    ...each(
      all,
      ([name]) => `transit with ${name}`,
      (s, [, fields]) => s.udp(16, { ...fields, to: s.far }),
    ),
  }
}

function addresses(sources: readonly string[], destinations: readonly string[]): Table {
  return {
    ...toAndThrough(Object.fromEntries(sources.map(from => [`the source ${from}`, { from }]))),
    ...each(
      destinations,
      to => `ping to ${to}`,
      (s, to) => s.ping(16, { to }),
    ),
    ...each(
      destinations,
      to => `udp to ${to}`,
      (s, to) => s.udp(16, { to }),
    ),
    ...each(
      destinations,
      to => `udp to a closed port of ${to}`,
      (s, to) => s.udp(16, { ...CLOSED, to }),
    ),
    ...each(
      destinations,
      to => `syn to ${to}`,
      (s, to) => s.tcp('S', 0, { to }),
    ),
  }
}

const BOTH: Table = {
  ...each(
    [0, 1, 1_452],
    size => `ping of ${size}`,
    (s, size) => s.ping(size),
  ),
  ...each(
    [0, 1, 1_452],
    size => `udp of ${size}`,
    (s, size) => s.udp(size),
  ),
  ...each(
    [0, 1, 1_452],
    size => `udp of ${size} to a closed port`,
    (s, size) => s.udp(size, CLOSED),
  ),
  ...toAndThrough({
    'hop limit 0': { hopLimit: 0 },
    'hop limit 1': { hopLimit: 1 },
    'hop limit 2': { hopLimit: 2 },
    'hop limit 255': { hopLimit: 255 },
    'a DSCP': { trafficClass: 0xb8 },
    'ECT(1)': { trafficClass: 1 },
    CE: { trafficClass: 3 },
    'a wrong checksum': flip(9),
    'a length beyond its end': { totalLength: 200, payloadLength: 200 },
  }),
  'ping with padding': s => Buffer.concat([s.ping(3), pattern(9)]),
  'transit with padding': s => Buffer.concat([s.udp(3, { to: s.far }), pattern(9)]),
  'ping with a code': s => s.icmp(s.pick(8, 128), 5, pattern(12)),
  'ping without identifier': s => s.icmp(s.pick(8, 128), 0, pattern(0)),
  'echo reply': s => s.icmp(s.pick(0, 129), 0, pattern(12)),
  'unknown icmp': s => [s.icmp(99, 0, pattern(60)), s.icmp(200, 0, pattern(60))],
  'udp with a wrong checksum': s => [s.udp(9, flip(9)), s.udp(9, { ...CLOSED, ...flip(9) })],
  'udp without a checksum': s => s.udp(9, set16(6, 0)),
  'udp shorter than its packet': s => s.ip(17, Buffer.concat([s.udp(5).subarray(-13), pattern(4)])),
  'udp longer than its packet': s => s.udp(9, set16(4, 40)),
  'udp of length 7': s => s.udp(9, set16(4, 7)),
  'udp from port 0': s => s.udp(9, { ports: [0, 7] }),
  'udp to port 0': s => s.udp(9, { ports: [4_000, 0] }),
  'udp with a DSCP to a closed port': s => s.udp(9, { ...CLOSED, trafficClass: 0x2a }),
  ...each(
    ['S', 'SA', 'A', 'F', 'R', 'RA', 'SF', 'FPU', 'SEC', ''],
    flags => `tcp [${flags}]`,
    (s, flags) => s.tcp(flags, 0),
  ),
  'syn with data': s => s.tcp('S', 300),
  'syn with a DSCP': s => s.tcp('S', 0, { trafficClass: 0x2a }),
  'syn with a wrong checksum': s => s.tcp('S', 0, flip(5)),
  ...each(
    [59, 253],
    protocol => `protocol ${protocol}`,
    (s, protocol) => s.ip(protocol, pattern(12)),
  ),
  'protocol 253 without data': s => s.ip(253, pattern(0)),
  "the other family's icmp": s => s.ip(s.pick(58, 1), pattern(12)),

  // A router's errors
  'transit of protocol 253': s => s.ip(253, pattern(12), { to: s.far }),
  'transit without a route': s => s.udp(9, { to: s.pick('192.0.2.1', '2001:db8::1') }),
  'transit without a route or hops': s => s.udp(9, { to: s.pick('192.0.2.1', '2001:db8::1'), hopLimit: 1 }),
  'transit back by the same link': s => s.udp(9, { to: s.pick('10.1.0.8', 'fd00:1::8') }),
  'transit of a large packet without hops': s => s.udp(1_400, { to: s.far, hopLimit: 1, dontFragment: true }),
  'transit of a ping without hops': s => s.ping(9, { to: s.far, hopLimit: 1 }),
  'transit of an error without hops': s => s.icmp(s.pick(3, 1), 0, pattern(60), { to: s.far, hopLimit: 1 }),
  ...each(
    [0, 1],
    i => `transit of fragment ${i} without hops`,
    (s, i) => s.fragments(s.udp(100), 64, { to: s.far, hopLimit: 1 })[i]!,
  ),
  ...each(
    [1_300, 1_301, 1_500],
    size => `transit of ${size} bytes`,
    (s, size) => s.udp(size - s.headerBytes - 8, { to: s.far }),
  ),
  'transit of small fragments': s => s.fragments(s.udp(900), 400, { to: s.far }),
  'transit of large fragments': s => s.fragments(s.udp(3_000), 1_400, { to: s.far }),

  // Reassembly
  'fragments in order': s => s.fragments(s.ping(100), 40),
  'fragments in reverse': s => s.fragments(s.udp(100), 40).reverse(),
  'fragments of a large ping': s => s.fragments(s.ping(4_000), 1_232),
  'fragments of the largest ping': s => s.fragments(s.ping(s.pick(65_507, 65_527)), 1_448),
  'fragments of a large datagram': s => s.fragments(s.udp(9_000), 1_448),
  'fragments of 8 bytes': s => s.fragments(s.udp(100), 8),
  '200 fragments': s => s.fragments(s.udp(1_592), 8),
  'fragments for a closed port': s => s.fragments(s.udp(2_000, CLOSED), 1_000),
  'fragments of a syn': s => s.fragments(s.tcp('S', 40), 24),
  'fragments that split the header of a syn': s => s.fragments(s.tcp('S', 40), 8),
  'a fragment twice': s => [0, 0, 1, 2].map(i => s.fragments(s.ping(100), 40)[i]!),
  'fragments that overlap': s => [s.fragment(s.ping(100), 0, 48), s.fragment(s.ping(100), 40)],
  'a fragment within another': s => [
    s.fragment(s.ping(100), 0, 48),
    s.fragment(s.ping(100), 8, 16),
    s.fragment(s.ping(100), 48),
  ],
  'a first fragment of odd size': s => [s.fragment(s.ping(100), 0, 43), s.fragment(s.ping(100), 40)],
  'a fragment beyond 65,535 bytes': s =>
    s.ip(17, pattern(64), { offset: 65_528, headers: [fragmentHeader(65_528, false)] }),
  'fragments with CE and ECT': s => [
    s.fragment(s.ping(100), 0, 48, { trafficClass: 2 }),
    s.fragment(s.ping(100), 48, undefined, { trafficClass: 3 }),
  ],
  'fragments with CE and without ECN': s => [
    s.fragment(s.ping(100), 0, 48),
    s.fragment(s.ping(100), 48, undefined, { trafficClass: 3 }),
  ],

  // The path MTU of what the node sends
  'too big: an echo reply': s => [s.ping(1_400), last => s.tooBig(last, 1_300), s.ping(1_400), s.udp(1_400)],
  'too big: a fragment of an echo reply': s => {
    const ping = s.fragments(s.ping(3_000), 1_448)
    return [...ping, last => s.tooBig(last, 1_300), ...ping]
  },
  'too big: a datagram': s => [s.udp(1_400), last => s.tooBig(last, 1_300), s.udp(1_400), s.ping(1_400)],
  'too big: twice': s => [
    s.udp(1_400),
    last => s.tooBig(last, 1_400),
    s.udp(1_400),
    last => s.tooBig(last, 1_280),
    s.udp(1_400),
  ],
  'too big: the shortest quote': s => [
    s.udp(1_400),
    last => s.tooBig(last, 1_300, s.headerBytes + 8),
    s.udp(1_400),
  ],
  'too big: below the least MTU': s => [s.udp(1_400), last => s.tooBig(last, 400), s.udp(1_400), s.udp(9)],
  'too big: a packet that fits': s => [s.udp(100), last => s.tooBig(last, 1_300), s.udp(1_400)],
  'too big: an MTU of 0': s => [s.udp(1_452), last => s.tooBig(last, 0), s.udp(1_452)],
  'ping from behind the narrow link': s => s.ping(1_400, { from: s.far }),

  // Offload
  'udp with an unfinished checksum': s => [s.udp(100, { offload: 'checksum' })],
  'udp with an unfinished checksum to a closed port': s => s.udp(100, { ...CLOSED, offload: 'checksum' }),
  'syn with an unfinished checksum': s => s.tcp('S', 0, { offload: 'checksum' }),
  'a super-datagram': s => s.udp(2_500, { offload: 1_000 }),
  'a super-segment': s => s.tcp('A', 2_500, { offload: 1_000 }),
  ...each(
    [100, 1_400],
    size => `transit of ${size} bytes with an unfinished checksum`,
    (s, size) => [
      s.udp(size, { to: s.far, offload: 'checksum' }),
      s.tcp('A', size, { to: s.far, offload: 'checksum' }),
    ],
  ),
  ...each(
    [1_000, 1_400],
    size => `transit of a super-datagram of ${size}`,
    (s, offload) => s.udp(3_500, { to: s.far, offload, dontFragment: true }),
  ),
  ...each(
    [1_000, 1_400],
    size => `transit of a super-segment of ${size}`,
    (s, offload) => s.tcp('APF', 3_500, { to: s.far, offload, dontFragment: true }),
  ),
  'transit of a super-segment with CWR': s =>
    s.tcp('AC', 3_000, { to: s.far, offload: 1_000, dontFragment: true }),
  'transit of a super-segment of one segment': s => s.tcp('A', 1_000, { to: s.far, offload: 1_000 }),
  'transit of a super-segment without hops': s =>
    s.tcp('A', 3_000, { to: s.far, offload: 1_000, hopLimit: 1 }),
}

const ROUTER_ALERT = [148, 4, 0, 0]
const RECORD_ROUTE = [7, 7, 4, 0, 0, 0, 0, 0]
/** One option that later fragments repeat, and one that they do not. */
const MIXED_OPTIONS = [0x9e, 4, 1, 2, 0x1e, 4, 3, 4]

const IPV4: Table = {
  ...addresses(
    [
      '0.0.0.0',
      '0.1.2.3',
      '127.0.0.1',
      '10.1.0.1',
      '10.1.0.0',
      '10.1.255.255',
      '169.254.1.1',
      '224.0.0.5',
      '240.1.0.2',
      '255.255.255.255',
    ],
    [
      '0.1.2.3',
      '127.0.0.1',
      '10.2.0.1',
      '10.2.0.0',
      '10.1.255.255',
      '10.2.255.255',
      '169.254.1.1',
      '224.0.0.1',
      '239.1.1.1',
      '240.1.0.1',
      '250.0.0.1',
      '255.255.255.255',
    ],
  ),
  ...toAndThrough({
    DF: { dontFragment: true },
    'identification 0': { identification: 0 },
    'padding options': { options: [1, 1, 1, 0] },
    '40 bytes of options': { options: new Array<number>(40).fill(1) },
    'unknown options': { options: MIXED_OPTIONS },
    'router alert': { options: ROUTER_ALERT },
    'record route': { options: RECORD_ROUTE },
    'a timestamp option that is full': { options: [68, 8, 9, 0, 0, 0, 0, 1] },
    'an option of a wrong length': { options: [0x1e, 9, 0, 0] },
  }),
  'udp with options to a closed port': s => s.udp(9, { ...CLOSED, options: MIXED_OPTIONS }),
  'a wrong header checksum': s => s.ping(9).fill(0, 20, 22),
  'address mask request': s => s.icmp(17, 0, pattern(8)),
  'transit of 1301 bytes with DF': s => s.udp(1_273, { to: s.far, dontFragment: true }),
  'transit with options that is cut': s => s.udp(1_400, { to: s.far, options: MIXED_OPTIONS }),
  'transit of fragments with DF': s => s.fragments(s.udp(2_000), 1_400, { to: s.far, dontFragment: true }),
  'transit to the tiny link': s => s.udp(1_400, { to: '10.3.0.2' }),
  'an error for the tiny link': s => s.udp(1_000, { ...CLOSED, from: '10.3.0.2' }),
  'fragments with options': s => s.fragments(s.ping(100), 40, { options: [1, 1, 1, 0] }),
  'transit of a super-datagram of 1400 without DF': s => s.udp(3_500, { to: s.far, offload: 1_400 }),
  'transit of a super-segment of 1400 without DF': s => s.tcp('A', 3_500, { to: s.far, offload: 1_400 }),
  'transit of a super-segment with options': s =>
    s.tcp('A', 3_000, { to: s.far, offload: 1_000, options: [1, 1, 1, 0] }),
}

const option = (header: 0 | 60, type: number): ExtensionHeader => ({
  type: header,
  body: [0, type, 4, 0, 0, 0, 0],
})
const routing = (type: number, left: number): ExtensionHeader => ({
  type: 43,
  body: [2, type, left, 0, 0, 0, 0, ...bytesOf('fd00:2::7')],
})
const HEADERS: Record<string, ExtensionHeader[]> = {
  'hop-by-hop padding': [paddingHeader(0)],
  'destination padding': [paddingHeader(60)],
  'long padding': [paddingHeader(60, 3)],
  'single bytes of padding': [{ type: 0, body: [0, 0, 0, 0, 0, 0, 0] }],
  'router alert': [{ type: 0, body: [0, 5, 2, 0, 9, 1, 0] }],
  'every header': [
    paddingHeader(0),
    paddingHeader(60),
    routing(253, 0),
    fragmentHeader(0, false),
    paddingHeader(60),
  ],
  'hop-by-hop options in second place': [paddingHeader(60), paddingHeader(0)],
  'nine headers': new Array<ExtensionHeader>(9).fill(paddingHeader(60)),
  'an atomic fragment': [fragmentHeader(0, false)],
  'an option of a wrong length': [{ type: 60, body: [0, 0x1e, 9, 0, 0, 0, 0] }],
}
for (const type of [0x1e, 0x5e, 0x9e, 0xde]) {
  HEADERS[`hop-by-hop option ${type}`] = [option(0, type)]
  HEADERS[`destination option ${type}`] = [option(60, type)]
}
for (const type of [0, 253])
  for (const left of [0, 1]) HEADERS[`routing type ${type} and ${left} left`] = [routing(type, left)]

const IPV6: Table = {
  ...addresses(
    ['::', '::1', 'fd00:1::1', 'fe80::2', 'ff02::1', '2001:db8::1'],
    [
      '::1',
      'fd00:2::1',
      'fe80::1',
      'fe80::7',
      'ff02::1',
      'ff02::2',
      'ff05::9',
      'fd00:1::',
      'fd00:2::',
      'fd00:3::',
      'fd00:4::',
    ],
  ),
  ...toAndThrough(Object.fromEntries(Object.entries(HEADERS).map(([name, headers]) => [name, { headers }]))),
  ...each(
    ['fe80::1', 'fe80::'],
    to => `link-local ping to ${to}`,
    (s, to) => s.ping(16, { from: 'fe80::2', to }),
  ),
  'link-local udp to a closed port': s => s.udp(9, { ...CLOSED, from: 'fe80::2', to: 'fe80::1' }),
  'ping with a flow label': s => s.ping(9).fill(7, 12, 14),
  'transit with a flow label': s => s.udp(9, { to: s.far }).fill(7, 12, 14),
  ...each(
    [0x9e, 0xde],
    type => `option ${type} to all nodes`,
    (s, type) => s.udp(9, { to: 'ff02::1', headers: [option(60, type)] }),
  ),
  'udp with a header to a closed port': s => s.udp(9, { ...CLOSED, headers: [paddingHeader(60)] }),
  'protocol 253 behind a header': s => s.ip(253, pattern(12), { headers: [paddingHeader(60)] }),
  'fragments behind a header': s => s.fragments(s.ping(100), 40, { headers: [paddingHeader(0)] }),
  'transit of a large error': s => s.icmp(1, 0, pattern(1_400), { to: s.far }),
  'transit with a header and an unfinished checksum': s =>
    s.udp(100, { to: s.far, offload: 'checksum', headers: [paddingHeader(60)] }),
  'transit of a super-segment with a header': s =>
    s.tcp('A', 3_000, { to: s.far, offload: 1_000, headers: [paddingHeader(60)] }),
}

export const CASES: readonly Case[] = ([4, 6] as const).flatMap(family =>
  Object.entries({ ...BOTH, ...(family === 4 ? IPV4 : IPV6) }).map(([name, make], i) => ({
    name: `v${family} ${name}`,
    steps: [make(new Sender(family, i + 1))].flat(),
  })),
)
