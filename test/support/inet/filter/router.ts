/** A router with the links a0 and b0 and a filter. Its own transports see nothing, and so answer nothing. */
import { milliseconds } from '../../../../src/stack/base/time.ts'
import { chainOf } from '../../../../src/stack/checks/testing/messages.ts'
import type { RuleFilter } from '../../../../src/stack/inet/filter/filter.ts'
import { IpFilter } from '../../../../src/stack/inet/filter/ip-hooks.ts'
import { setForwarding } from '../../../../src/stack/inet/ip/control.ts'
import { transmit } from '../../../../src/stack/inet/ip/output/transmit.ts'
import { freemsg } from '../../../../src/stack/streams/mblk/alloc.ts'
import { IpFixture } from '../ip-fixture.ts'
import type { TestLink } from '../test-link.ts'

export const ROUTER_ADDRESSES = {
  a0: ['10.1.0.1/16', 'fd00:a::1/32'],
  b0: ['10.2.0.1/16', 'fd00:b::1/32'],
} as const

/** The link on which a packet arrives, or `out` for one that the router sends; `lo` if it does both. */
export type PacketEntry = 'a0' | 'b0' | 'out' | 'lo'

/** `reset`, or `icmp CODE`, for an answer of `reject`. */
export function answerOf(packet: Uint8Array): string {
  const isV4 = packet[0]! >> 4 === 4
  return packet[isV4 ? 9 : 6] === 6 ? 'reset' : `icmp ${packet[isV4 ? 21 : 41]}`
}

export class FilteringRouter extends IpFixture {
  readonly filter: RuleFilter
  readonly links: Readonly<Record<'a0' | 'b0', TestLink>>
  /** The packets that left on both links because of the last one. */
  sent: Uint8Array[] = []
  private isAccepted = false

  constructor(rules: string, connections?: number) {
    super({ addresses: [] })
    this.links = { a0: this.addLink('a0', ROUTER_ADDRESSES.a0), b0: this.addLink('b0', ROUTER_ADDRESSES.b0) }
    setForwarding(this.ip, true)
    const hooks = new IpFilter(this.ip, connections)
    const noted = (isAccepted: boolean): boolean => {
      this.isAccepted ||= isAccepted
      return isAccepted
    }
    this.ip.filter = {
      input: (mp, size, from, notUnicast) => {
        if (hooks.input(mp, size, from, notUnicast) && noted(true)) freemsg(mp)
        return false
      },
      superDatagram: (...given) => hooks.superDatagram(...given),
      forward: (...given) => noted(hooks.forward(...given)),
      error: (...given) => hooks.error(...given),
      output: (mp, size, out) =>
        out.loopback ? hooks.output(mp, size, out) : noted(hooks.output(mp, size, out)),
    }
    this.filter = hooks.filter
    this.filter.change(rules, 'rules')
  }

  /** @returns `accept`, `drop`, or the answer of `reject` */
  offer(entry: PacketEntry, packet: Uint8Array, places: readonly number[] = []): string {
    const { a0, b0 } = this.links
    const family = packet[0]! >> 4
    this.isAccepted = false
    if (entry === 'lo') this.loopBack(packet)
    else if (entry !== 'out') this.links[entry].bring(packet, places)
    else {
      const name = (family === 4 ? packet[17] === 1 : packet[27] === 0x0a) ? 'a0' : 'b0'
      const out = this.ip.interfaces.find(one => one?.name === name)!
      transmit(this.ip, out, chainOf(this.test.arena, packet, places, 64), family, packet.length, out.mtu)
    }
    const { isAccepted } = this
    this.sent = [...a0.take(), ...b0.take()]
    // The answer to a packet of the router itself waits on the loopback. It is not to be counted.
    const hooks = this.ip.filter
    this.ip.filter = null
    this.test.settle()
    this.ip.filter = hooks
    a0.take()
    b0.take()
    return isAccepted ? 'accept' : this.sent.length > 0 ? answerOf(this.sent[0]!) : 'drop'
  }

  private loopBack(packet: Uint8Array): void {
    const { ip } = this
    const { counters } = this.filter
    const { accepted } = counters
    transmit(
      ip,
      ip.loopback!,
      chainOf(this.test.arena, packet, [], 64),
      packet[0]! >> 4,
      packet.length,
      65_535,
    )
    if (counters.accepted === accepted) return
    // Only the packet itself is judged on its way in, and no answer to it.
    const hooks = ip.filter!
    ip.filter = {
      ...hooks,
      input: (...given) => {
        ip.filter = null
        return hooks.input(...given)
      },
    }
    this.test.settle()
    ip.filter = hooks
  }

  wait(ms: number): void {
    this.test.advance(milliseconds(ms))
  }

  override finish(): void {
    this.filter.close()
    super.finish()
  }
}
