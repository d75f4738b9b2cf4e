/**
 * Finds the routes that lead a tunnel's packets back into it (RFC 2473 §4). {@link routedLoop} reads the routes of
 * tunnels that have declared their remote address. {@link LoopGuard} watches what any driver sends through IP.
 * If it cannot tell who sent a packet, it looks for one that has been wrapped in its own header again and again.
 */
import {
  formatAddress,
  formatPrefix,
  fromV4Word,
  fromWords,
  type IpAddress,
  prefixContains,
} from '../../base/address/address.ts'
import { IPV4_HEADER_SIZE, IPV6_HEADER_SIZE } from '../../base/wire.ts'
import { hostedDrivers } from '../../checks/hosted-driver.ts'
import type { ModuleSupervisor } from '../../checks/module-supervisor.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { AnyDriver } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import type { Stream } from '../../streams/stream.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { isOwnAddress } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import type { IpRoute } from '../ip/routing/routes.ts'
import { ipv4Destination } from '../wire/ipv4.ts'
import { ipv6DestinationWord } from '../wire/ipv6.ts'

/** The packets that the driver of `from` sends to `to` leave by `out`. */
export interface OuterHop {
  readonly from: Stream
  readonly to: IpAddress
  readonly out: IpInterface
}

/** A link's stream, and those of its lower links at any depth. */
const withLower = (stream: Stream): Stream[] => [
  stream,
  ...[...(hostedDrivers.get(stream)?.lower.values() ?? [])].flatMap(withLower),
]

/** The route in use, or else the one that would be if its link were up. A tunnel that waits for itself never is. */
export function routeTo(ip: Ip, remote: IpAddress): IpRoute | undefined {
  if (isOwnAddress(ip, remote)) return undefined
  return (
    ip.routes.find(remote.family, remote.words, null) ??
    ip.routes.all.find(({ prefix }) => prefixContains(prefix, remote))
  )
}

function hopText(ip: Ip, { to, out }: OuterHop): string {
  const route = routeTo(ip, to)
  if (route?.interface !== out) return `packets to ${formatAddress(to)} leave by ${out.name}`
  const via = route.gateway === null ? '' : ` via ${formatAddress(route.gateway)}`
  return `the route ${formatPrefix(route.prefix)}${via} leads ${formatAddress(to)} into ${out.name}`
}

/** @returns the message for the log, or null if no chain of `hops` leads from `first` back into its link */
export function routedLoop(ip: Ip, first: OuterHop, hops: readonly OuterHop[]): string | null {
  const seen = new Set<OuterHop>()
  const follow = (hop: OuterHop): OuterHop[] | null => {
    seen.add(hop)
    const entered = withLower(hop.out.out.stream)
    if (entered.includes(first.from)) return [hop]
    for (const next of hops) {
      const rest = entered.includes(next.from) && !seen.has(next) ? follow(next) : null
      if (rest !== null) return [hop, ...rest]
    }
    return null
  }
  const steps = follow(first)?.map(hop => hopText(ip, hop))
  if (steps === undefined) return null
  const remedy = `Add a route to ${formatAddress(first.to)} over another link`
  return `its own packets would enter it again, and are dropped: ${steps.join(', and ')}. ${remedy}`
}

function destinationOf({ bytes, rptr }: Mblk): IpAddress {
  if (bytes[rptr]! >> 4 === 4) return fromV4Word(ipv4Destination(bytes, rptr))
  const word = (i: number): number => ipv6DestinationWord(bytes, rptr, i)
  return fromWords(6, word(0), word(1), word(2), word(3))
}

/** Most bytes that one round of a loop may add in front of a packet. */
const ROUND_BYTES_MAX = 256
/** Until a loop is found, one packet in this many is searched. A packet that loops comes by often enough. */
const SEARCH_EVERY = 16

/** @returns -1 past the end */
function byteAt(mp: Mblk, at: number): number {
  let offset = at
  for (let bp: Mblk | null = mp; bp !== null; offset -= bp.wptr - bp.rptr, bp = bp.cont)
    if (offset < bp.wptr - bp.rptr) return bp.bytes[bp.rptr + offset]!
  return -1
}

/** True if an IP header at `offset` has the packet's own addresses, which end the fixed header of both families. */
function repeatsHeader(mp: Mblk, offset: number): boolean {
  const family = byteAt(mp, 0) >> 4
  if (byteAt(mp, offset) >> 4 !== family) return false
  const end = family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
  for (let at = end - (family === 4 ? 8 : 32); at < end; at++)
    if (byteAt(mp, offset + at) !== byteAt(mp, at)) return false
  return true
}

/** True if a packet's own addresses follow in two more IP headers, at equal distances. */
function isSelfEncapsulated(mp: Mblk): boolean {
  for (let round = IPV4_HEADER_SIZE; round <= ROUND_BYTES_MAX; round++)
    if (repeatsHeader(mp, round) && repeatsHeader(mp, 2 * round)) return true
  return false
}

export class LoopGuard {
  /** The link whose driver is transmitting a packet. */
  sender: Stream | null = null
  /** Tunnels are searched only while they are here. A loop through another node lowers their path MTU. */
  readonly narrowed = new Set<Stream>()
  private readonly ip: Ip
  private untilSearch = SEARCH_EVERY
  /** The links on which a packet was wrapped in itself. */
  private readonly selfEncapsulating = new Set<IpInterface>()
  /** Whether the packets of a driver loop if they leave by a link. All holds until the routes change. */
  private readonly verdicts = new Map<Stream, Map<IpInterface, boolean>>()
  private readonly hops: OuterHop[] = []

  constructor(ip: Ip) {
    this.ip = ip
  }

  clear(): void {
    this.verdicts.clear()
    this.selfEncapsulating.clear()
    this.hops.length = 0
  }

  send(out: IpInterface, mp: Mblk): void {
    const { sender } = this
    const from = sender ?? this.runningDriver()
    const isKnown = from !== null && (this.verdicts.get(from)?.get(out) ?? this.detectLoop(from, out, mp))
    if (isKnown || this.search(out, mp)) {
      this.ip.counters['tunnel-loop']++
      return freemsg(mp)
    }
    // What the link sends in answer is no part of this packet.
    this.sender = null
    putnext(out.out, mp)
    this.sender = sender
  }

  /** A driver may also send from a timer or a callback, and a plain `DriverInfo` never says that it transmits. */
  private runningDriver(): Stream | null {
    const queue = (this.ip.arena.running as ModuleSupervisor | null)?.queue
    if (queue === undefined || queue !== queue.stream.bottom || queue.stream.linked.size > 0) return null
    return hostedDrivers.has(queue.stream) ? queue.stream : null
  }

  private search(out: IpInterface, mp: Mblk): boolean {
    const { stream } = out.out
    const { isTunnel } = stream.bottom.info as AnyDriver
    if (!(isTunnel ? this.narrowed : hostedDrivers).has(stream)) return false
    if (this.selfEncapsulating.has(out)) return isSelfEncapsulated(mp)
    if (--this.untilSearch > 0) return false
    // The intervals vary, so that other traffic cannot take all turns.
    this.untilSearch = SEARCH_EVERY - (out.packetsOut % 5)
    if (!isSelfEncapsulated(mp)) return false
    this.selfEncapsulating.add(out)
    const loop = routedLoop(this.ip, { from: stream, to: destinationOf(mp), out }, [])
    this.ip.runtime.event('warn', 'tunnel.loop', `${stream.name}: ${loop}`)
    return true
  }

  private detectLoop(from: Stream, out: IpInterface, mp: Mblk): boolean {
    const hop = { from, to: destinationOf(mp), out }
    const loop = routedLoop(this.ip, hop, this.hops)
    this.hops.push(hop)
    this.verdicts.set(from, (this.verdicts.get(from) ?? new Map()).set(out, loop !== null))
    if (loop !== null) this.ip.runtime.event('warn', 'tunnel.loop', `${from.name}: ${loop}`)
    return loop !== null
  }
}
