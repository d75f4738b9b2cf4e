import { fold, sumBytes } from '../../src/stack/base/checksum.ts'
import { assert } from '../../src/stack/base/errors.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { seconds } from '../../src/stack/base/time.ts'
import { ETHERNET_HEADER_SIZE, IPV6_HEADER_SIZE } from '../../src/stack/base/wire.ts'
import { ARP_SIZE, emitArp } from '../../src/stack/inet/wire/arp.ts'
import { emitDhcp, readDhcp } from '../../src/stack/inet/wire/dhcp.ts'
import { isDomain } from '../../src/stack/inet/wire/domain-names.ts'
import { emitEthernet } from '../../src/stack/inet/wire/ethernet.ts'
import { emitNdp, NDP_OPTION_SIZE, NDP_SIZE } from '../../src/stack/inet/wire/ndp.ts'
import { EtherFixture } from '../support/inet/ether-fixture.ts'
import { icmpMessage, ipv4Packet, ipv6Packet, pattern } from '../support/inet/packets.ts'
import type { FuzzTarget } from './target.ts'

const OURS = [192, 0, 2, 2]
const PEER = [192, 0, 2, 1]
const OURS6 = [0x20, 1, 0xd, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2]
const PEER6 = [...OURS6.slice(0, 15), 1]
const OURS6_WORDS = [0x20010db8, 0, 0, 2] as const
const PEER6_WORDS = [0x20010db8, 0, 0, 1] as const
const word = ([a = 0, b = 0, c = 0, d = 0]: readonly number[]): number => (a << 24) | (b << 16) | (c << 8) | d

/** A frame from the peer to us. */
function frame(type: number, payload: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(ETHERNET_HEADER_SIZE + payload.length)
  emitEthernet(bytes, 0, 0x0200, 2, 0x0200, 1, type)
  bytes.set(payload, ETHERNET_HEADER_SIZE)
  return bytes
}

function arp(operation: number, sender: number, target: number): Uint8Array {
  const bytes = new Uint8Array(ARP_SIZE)
  emitArp(bytes, 0, operation, 0x0200, 1, sender, 0, 0, target)
  return frame(0x0806, bytes)
}

function ndp(type: number, target: typeof OURS6_WORDS | typeof PEER6_WORDS, option: number): Uint8Array {
  const message = new Uint8Array(NDP_SIZE + NDP_OPTION_SIZE)
  emitNdp(message, 0, type, 0x60000000, target, option, 0x0200, 1)
  const whole = icmpMessage(6, type, 0, message.subarray(4), PEER6, OURS6)
  return frame(
    0x86dd,
    ipv6Packet(whole, { source: PEER6, destination: OURS6, nextHeader: 58, hopLimit: 255 }),
  )
}

/** A router's advertisement with a prefix and an MTU. */
function advertisement(): Uint8Array {
  const body = Uint8Array.of(
    64,
    0,
    7,
    8,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    ...[5, 1, 0, 0, 0, 0, 5, 20],
    ...[3, 4, 64, 0xc0],
  )
  const prefix = Uint8Array.of(0, 0, 14, 16, 0, 0, 14, 16, 0, 0, 0, 0, ...PEER6)
  const router = [0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]
  const message = icmpMessage(6, 134, 0, Uint8Array.of(...body, ...prefix), router, OURS6)
  const packet = ipv6Packet(message, { source: router, destination: OURS6, nextHeader: 58, hopLimit: 255 })
  return frame(0x86dd, packet)
}

const SEEDS = [
  advertisement(),
  arp(1, word(PEER), word(OURS)),
  arp(1, 0, word(OURS)),
  arp(2, word(PEER), word(OURS)),
  ndp(135, OURS6_WORDS, 1),
  ndp(136, PEER6_WORDS, 2),
  frame(0x0800, ipv4Packet(pattern(20), { source: PEER, destination: OURS, protocol: 17 })),
  frame(0x86dd, ipv6Packet(pattern(20), { source: PEER6, destination: OURS6, nextHeader: 17 })),
  frame(0x8100, pattern(40)),
]

/** Makes the sum of an ICMPv6 message right again, so that mutations get further than the check of it. */
function repair(input: Uint8Array): void {
  const at = ETHERNET_HEADER_SIZE + IPV6_HEADER_SIZE
  if (input.length < at + 4 || input[ETHERNET_HEADER_SIZE + 6] !== 58) return
  const length = (input[ETHERNET_HEADER_SIZE + 4]! << 8) | input[ETHERNET_HEADER_SIZE + 5]!
  if (length < 4 || at + length > input.length) return
  input.fill(0, at + 2, at + 4)
  const pseudo = fold(sumBytes(input, ETHERNET_HEADER_SIZE + 8, at) + 58 + length)
  const sum = ~fold(sumBytes(input, at, at + length, pseudo))
  input[at + 2] = sum >> 8
  input[at + 3] = sum
}

let fixture: EtherFixture | null = null
let frames = 0

/** @returns the counters that rose, as one line */
function run(input: Uint8Array, random: Random): string {
  fixture ??= new EtherFixture(undefined, { slaac: true })
  const { ether, eth, test } = fixture
  const before = { ...ether.counters }
  if (random.below(4) > 0) repair(input)
  const places = [random.below(input.length + 1), random.below(input.length + 1)].sort((a, b) => a - b)
  eth.bring(input, random.below(2) === 0 ? [] : places)
  test.settle()
  for (const { length } of eth.take()) assert(length >= ETHERNET_HEADER_SIZE, `a frame of ${length} bytes`)
  const fault = test.events.find(({ name }) => name === 'stream.module-fault')
  assert(fault === undefined, `a module failed: ${fault?.text}`)
  if (++frames % 256 === 0) {
    fixture.finish()
    fixture = null
  } else if (random.below(16) === 0) test.advance(seconds(random.below(40)))
  return Object.entries(ether.counters)
    .filter(([name, value]) => before[name as keyof typeof before] !== value)
    .map(([name]) => name)
    .join(' ')
}

const MAC = { high: 0x0200, low: 2 }
const DHCP_REPLY = new Uint8Array(300)
emitDhcp(DHCP_REPLY, 0, { type: 5, xid: 7, seconds: 0, client: 0, requested: 1, server: 1 }, MAC, 'n1')
DHCP_REPLY[0] = 2
const ROUTED = DHCP_REPLY.slice()
ROUTED.set([53, 1, 5, 1, 4, 255, 255, 0, 0, 121, 12, 16, 172, 16, 10, 0, 0, 9, 0, 10, 0, 0, 1, 255], 240)
/** Options go on in `file` and `sname`, with a list of domains in two parts whose second name points into the first. */
const OVERLOADED = DHCP_REPLY.slice()
OVERLOADED.set([53, 1, 5, 52, 1, 3, 6, 8, 0, 0, 0, 0, 10, 0, 0, 53, 119, 4, 1, 97, 3, 108, 255], 240)
OVERLOADED.set([119, 7, 97, 110, 0, 1, 98, 0xc0, 2, 121, 3, 8, 10, 10, 255], 108)
OVERLOADED.set([121, 3, 0, 0, 1, 15, 3, 108, 97, 110, 255], 44)

function dhcp(input: Uint8Array): string {
  const told = readDhcp(input, 0, input.length, MAC)
  if (told === null) return 'nothing'
  assert(told.prefixLength <= 32 && told.routes.every(({ length }) => length <= 32), 'a prefix is too long')
  assert(told.search.every(isDomain), 'a search domain is not a name')
  assert(!told.dns.includes(0), '0.0.0.0 counts as a name server')
  return `${told.routes.length} ${told.dns.length} ${told.search.length}`
}

export const targets: readonly FuzzTarget[] = [
  { name: 'ether', seeds: SEEDS, run },
  { name: 'dhcp', seeds: [DHCP_REPLY, ROUTED, OVERLOADED], run: dhcp },
]
