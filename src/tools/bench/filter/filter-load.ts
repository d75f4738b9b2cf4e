/** The rules and packets of `putnext bench filter`. */
import { putI32, putU16 } from '../../../stack/base/bytes.ts'
import { Prng } from '../../../stack/base/prng.ts'
import {
  ACK,
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
  SYN,
  TCP_HEADER_SIZE,
  UDP_LENGTH,
} from '../../../stack/base/wire.ts'
import { ACCEPT, PATH_INPUT, PATH_OUTPUT } from '../../../stack/inet/filter/compile.ts'
import { filteredLink, NO_LINK, RuleFilter } from '../../../stack/inet/filter/filter.ts'
import { emitIpv4 } from '../../../stack/inet/wire/ipv4.ts'
import { emitIpv6, putIpv6Destination, putIpv6Source } from '../../../stack/inet/wire/ipv6.ts'
import { emitTcp } from '../../../stack/inet/wire/tcp.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { UniqueMblk } from '../../../stack/streams/mblk/mblk.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'

export const BENCH_RULES = 1_000
/** Known connections, whose packets take turns. A power of two. */
const CONNECTIONS = 256
const SERVER = 0x0a000001
const PREFIX6 = 0xfd000000 | 0
const LINK = filteredLink(1, 'eth0')

/** Rules of a dozen shapes. None decides about a packet of the load, so each of these meets the last rule. */
function variedRules(count: number): string[] {
  const random = new Prng(1)
  const byte = (): number => random.below(256)
  const port = (): number => 1_024 + random.below(60_000)
  const net = (): string => `172.${16 + random.below(16)}.${byte()}`
  const net6 = (): string => `2001:db8:${random.below(65_536).toString(16)}:`
  const shapes = [
    () => `ip saddr ${net()}.${byte()} counter drop`,
    () => `ip saddr ${net()}.0/24 tcp dport { 22, 443, ${port()} } accept`,
    () => `tcp dport ${port()} ct state new counter accept`,
    () => `udp dport ${port()}-65000 ip daddr 10.0.${byte()}.0/24 accept`,
    () => `ip6 saddr ${net6()}:/48 tcp dport 443 reject`,
    () => `iifname "vlan${byte()}" ip saddr != ${net()}.0/24 drop`,
    () => `ip saddr . tcp dport { ${net()}.${byte()} . 443, ${net()}.${byte()} . ${port()} } accept`,
    () => `ip saddr ${net()}.10-172.32.0.0 icmp type echo-request limit rate 5/second accept`,
    () => `tcp flags syn / syn,ack tcp dport ${port()} limit rate over 100/second log drop`,
    () => `ip daddr 10.1.${byte()}.${byte()} meta l4proto { tcp, udp } th dport 443 jump checks`,
    () => `ip6 daddr ${net6()}:1 udp sport ${port()} accept`,
    () => `tcp sport ${random.below(1_024)} ip saddr @partners accept`,
  ]
  return Array.from({ length: count }, (_, i) => shapes[i % shapes.length]!())
}

/** @param isStateful - accept known connections in the first rule. Otherwise their packets meet all rules too */
export function benchRules(isStateful: boolean): string {
  const first = isStateful ? 'ct state established,related counter accept' : 'ct state invalid drop'
  return `table inet filter {
    set partners { type ipv4_addr; flags interval; elements = { 11.0.0.0/8, 192.0.2.0/24 } }
    chain checks { counter drop; }
    chain input {
      type filter hook input priority filter; policy drop;
      ${[first, ...variedRules(BENCH_RULES - 3), 'meta l4proto { tcp, udp } th dport 443 counter accept'].join('\n')}
    }
  }`
}

/** TCP segments or UDP datagrams from many clients to one server, which a filter judges. */
export class FilterLoad {
  readonly filter: RuleFilter
  private readonly family: 4 | 6
  private readonly protocol: number
  private readonly known: UniqueMblk[] = []
  private readonly replies: UniqueMblk[] = []
  private readonly fresh: UniqueMblk
  private client = CONNECTIONS
  /** New connections may have replaced the known ones, which happens to those of UDP. */
  private isFlooded = false

  constructor(runtime: Runtime, rules: string, family: 4 | 6, transport: 'tcp' | 'udp') {
    this.filter = new RuleFilter(runtime)
    this.filter.change(rules, 'rules')
    this.family = family
    this.protocol = transport === 'tcp' ? IPPROTO_TCP : IPPROTO_UDP
    const block = (): UniqueMblk => allocb(runtime.arena, IPV6_HEADER_SIZE + TCP_HEADER_SIZE)!
    this.fresh = this.write(block(), 0, SYN)
    for (let client = 0; client < CONNECTIONS; client++) {
      const [mp, reply] = [block(), block()]
      this.evaluate(this.write(mp, client, SYN), PATH_INPUT)
      this.evaluate(this.write(reply, client, SYN | ACK), PATH_OUTPUT)
      this.evaluate(this.write(mp, client, ACK), PATH_INPUT)
      this.known.push(mp)
      this.replies.push(reply)
    }
  }

  sendKnown(count: number): void {
    if (this.isFlooded && this.protocol === IPPROTO_UDP) this.reconnect()
    for (let i = 0; i < count; i++) this.evaluate(this.known[i & (CONNECTIONS - 1)]!, PATH_INPUT)
  }

  /** Sends first packets from new addresses and ports. Once the table is full, each replaces an earlier one. */
  sendNew(count: number): void {
    const { fresh } = this
    const { bytes } = fresh.dblk
    const address = fresh.rptr + (this.family === 4 ? 12 : 20)
    this.isFlooded = true
    for (let i = 0; i < count; i++) {
      this.client = (this.client + 1) | 0
      const scattered = Math.imul(this.client, 0x2c1b3c6d)
      putI32(bytes, address, 0x0b000000 + (scattered >>> 6))
      putU16(bytes, fresh.wptr - TCP_HEADER_SIZE, 0x8000 | (scattered & 0x7fff))
      this.evaluate(fresh, PATH_INPUT)
    }
  }

  close(): void {
    this.filter.close()
    for (const mp of [this.fresh, ...this.known, ...this.replies]) freemsg(mp)
  }

  private reconnect(): void {
    this.isFlooded = false
    for (let client = 0; client < CONNECTIONS; client++) {
      this.evaluate(this.known[client]!, PATH_INPUT)
      this.evaluate(this.replies[client]!, PATH_OUTPUT)
    }
  }

  private evaluate(mp: UniqueMblk, path: number): void {
    const isIn = path === PATH_INPUT
    const verdict = this.filter.judge(
      mp,
      0,
      mp.wptr - mp.rptr,
      path,
      isIn ? LINK : NO_LINK,
      isIn ? NO_LINK : LINK,
      false,
    )
    if (verdict !== ACCEPT) throw new Error('the filter has refused a packet of the load')
  }

  /** A datagram is as long as a segment, and has the same ports. */
  private write(mp: UniqueMblk, client: number, flags: number): UniqueMblk {
    const { bytes } = mp.dblk
    const ends = [
      { address: 0x0a020000 + client, port: 40_000 + client },
      { address: SERVER, port: 443 },
    ]
    const [from, to] = (flags === (SYN | ACK) ? ends.reverse() : ends) as [(typeof ends)[0], (typeof ends)[0]]
    const tcp = mp.rptr + (this.family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE)
    mp.wptr = tcp + TCP_HEADER_SIZE
    if (this.family === 4)
      emitIpv4(bytes, mp.rptr, 0, mp.wptr - mp.rptr, 0, 0, 64, this.protocol, from.address, to.address)
    else {
      emitIpv6(bytes, mp.rptr, 0, TCP_HEADER_SIZE, this.protocol, 64)
      putIpv6Source(bytes, mp.rptr, PREFIX6, 0, 0, from.address)
      putIpv6Destination(bytes, mp.rptr, PREFIX6, 0, 0, to.address)
    }
    emitTcp(bytes, tcp, from.port, to.port, flags === ACK ? 1 : 0, 1, TCP_HEADER_SIZE, flags, 65_535)
    if (this.protocol === IPPROTO_UDP) putU16(bytes, tcp + UDP_LENGTH, TCP_HEADER_SIZE)
    return mp
  }
}
