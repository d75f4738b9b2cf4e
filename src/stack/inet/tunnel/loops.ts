/**
 * Finds the routes that lead a tunnel's packets back into it (RFC 2473 §4). {@link routedLoop} reads the routes of
 * tunnels that have declared their remote address. {@link LoopGuard} watches what any driver sends through IP.
 */
import {
  formatAddress,
  formatPrefix,
  fromV4Word,
  fromWords,
  type IpAddress,
  prefixContains,
} from '../../base/address/address.ts'
import { hostedDrivers } from '../../checks/hosted-driver.ts'
import type { ModuleKeeper } from '../../checks/keeper.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { putnext } from '../../streams/putnext.ts'
import type { Stream } from '../../streams/stream.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { isOwnAddress } from '../ip/control.ts'
import type { Ip, OutputGuard } from '../ip/ip.ts'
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

export class LoopGuard implements OutputGuard {
  /** The link whose driver is transmitting a packet. */
  sender: Stream | null = null
  private readonly ip: Ip
  /** True while IP hands a packet to a link. */
  private isInLink = false
  /** Whether the packets of a driver loop if they leave by a link. All holds until the routes change. */
  private readonly verdicts = new Map<Stream, Map<IpInterface, boolean>>()
  private readonly hops: OuterHop[] = []

  constructor(ip: Ip) {
    this.ip = ip
  }

  forget(): void {
    this.verdicts.clear()
    this.hops.length = 0
  }

  send(out: IpInterface, mp: Mblk): void {
    const { sender, isInLink } = this
    const from = sender ?? (isInLink ? this.runningDriver() : null)
    if (from !== null && (this.verdicts.get(from)?.get(out) ?? this.judge(from, out, mp))) {
      this.ip.counters['tunnel-loop']++
      return freemsg(mp)
    }
    // What the link sends in answer is no part of this packet.
    this.sender = null
    this.isInLink = true
    putnext(out.out, mp)
    this.sender = sender
    this.isInLink = isInLink
  }

  /** A plain `DriverInfo` does not say that it transmits. */
  private runningDriver(): Stream | null {
    const queue = (this.ip.arena.running as ModuleKeeper | null)?.queue
    if (queue === undefined || queue !== queue.stream.bottom || queue.stream.linked.size > 0) return null
    return hostedDrivers.has(queue.stream) ? queue.stream : null
  }

  private judge(from: Stream, out: IpInterface, mp: Mblk): boolean {
    const hop = { from, to: destinationOf(mp), out }
    const loop = routedLoop(this.ip, hop, this.hops)
    this.hops.push(hop)
    this.verdicts.set(from, (this.verdicts.get(from) ?? new Map()).set(out, loop !== null))
    if (loop !== null) this.ip.runtime.event('warn', 'tunnel.loop', `${from.name}: ${loop}`)
    return loop !== null
  }
}
