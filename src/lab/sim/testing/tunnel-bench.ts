/** Two nodes with a user's tunnel between them, and a tap right above each end's driver. */
import type { NodeLink } from '../../../node/links/link.ts'
import { openTrialLink, type TrialEnds } from '../../../node/links/trial-link.ts'
import { type Duration, milliseconds, seconds } from '../../../stack/base/time.ts'
import { ModuleMistake } from '../../../stack/checks/testing/compliance-error.ts'
import type { CustomProtocol } from '../../../stack/inet/custom/define.ts'
import { takeSnapshot } from '../../../stack/packet/verify/snapshot.ts'
import { destination, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { readLinkInfo } from '../../../stack/streams/link-info.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { M_CTL, M_DATA } from '../../../stack/streams/mblk/types.ts'
import { type AnyDriver, type AnyQueue, builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { NodePair } from './node-pair.ts'
import { parseHeaders, randomBytes } from './raw-packets.ts'
import { OUTER_MTU, type TrialNode } from './trial-node.ts'

const LINK = 'tunnel0'
const PORT = 40_007

/** The options of the rules for a tunnel. */
export interface TunnelTrial extends TrialEnds {
  /** True if the link and its lower links carry Ethernet frames. */
  readonly ethernet?: boolean
  /** Longest time for which it holds a packet, in µs. */
  readonly patience?: Duration
  /** False for a multiplexor that changes, reorders, repeats or drops packets on purpose. */
  readonly transparent?: boolean
  /** Options that put a tunnel's sender into another network, such as `[{ vni: 43 }]`. */
  readonly foreign?: readonly object[]
  /** Offsets of the bytes in a tunnel's header that are not zero, but that a receiver may ignore. */
  readonly ignored?: readonly number[]
  /** Protocols that the driver needs. `module check` takes those that its file exports. */
  readonly protocols?: readonly CustomProtocol[]
}

function tapPut(q: AnyQueue, mp: Mblk): void {
  const end: TunnelBenchSide = q.state
  if (mp.type === M_DATA) (q.isRead ? end.delivered : end.transmitted).push(takeSnapshot(mp).bytes)
  else if (mp.type === M_CTL && q.isRead) end.mtu = readLinkInfo(mp)?.mtu ?? end.mtu
  putnext(q, mp)
}

const tap: ModuleInfo<unknown> = builtIn({
  name: 'tap',
  hiwat: 2,
  lowat: 1,
  open: (_q, end) => end,
  close() {},
  read: { put: tapPut },
  write: { put: tapPut },
})

export class TunnelBenchSide {
  readonly node: TrialNode
  /** The addresses inside the tunnel, by family. */
  readonly inner: Readonly<Record<4 | 6, string>>
  /** The packets that the driver was given, and those that it has passed up. */
  readonly transmitted: Buffer[] = []
  readonly delivered: Buffer[] = []
  /** The datagrams that its socket has received. */
  readonly datagrams: Buffer[] = []
  readonly socket: UdpEndpoint
  mtu = 0
  link: NodeLink | null = null

  constructor(node: TrialNode, number: number) {
    this.node = node
    this.inner = { 4: `203.0.113.${number}`, 6: `fd00:7e57::${number}` }
    this.socket = UdpEndpoint.open(node.runtime, { bind: { port: PORT } })
    this.socket.onMessage = mp => {
      this.datagrams.push(mp.cont === null ? Buffer.alloc(0) : takeSnapshot(mp.cont).bytes)
      freemsg(mp)
    }
  }

  /** Gives the driver a packet. @param mp - consumed */
  transmit(mp: Mblk): void {
    putnext(this.link!.stream.find(tap.name).other, mp)
  }

  close(): void {
    if (this.link !== null) this.node.stack.detachLink(LINK)
    this.link?.close()
    this.link = null
  }
}

export class TunnelBench {
  readonly pair: NodePair
  readonly sides: readonly [TunnelBenchSide, TunnelBenchSide]
  readonly options: TunnelTrial
  readonly info: AnyDriver
  /** Size of the largest outer packet so far. */
  largestBytes = 0

  constructor(info: AnyDriver, options: TunnelTrial) {
    const pair = new NodePair(options, options.ends === undefined)
    this.info = info
    this.options = options
    this.pair = pair
    this.sides = [new TunnelBenchSide(pair.nodes[0], 1), new TunnelBenchSide(pair.nodes[1], 2)]
    pair.onPacket = packet => {
      this.largestBytes = Math.max(this.largestBytes, packet.length)
      if (parseHeaders(packet).isFragment)
        pair.recordViolation(
          `an outer packet does not fit the outer MTU of ${OUTER_MTU} bytes, and left in fragments: ` +
            `the driver's "mtu", ${this.sides[0].mtu}, must leave room for all outer headers`,
        )
    }
    pair.start(({ runtime }) => {
      for (const protocol of options.protocols ?? []) protocol.install(runtime)
    })
    for (const [i, side] of this.sides.entries()) {
      this.open(side, pair.options[i])
      pair.closers.push(() => side.close())
    }
    this.waitForAddresses()
  }

  /** Duplicate address detection takes a while. */
  waitForAddresses(): void {
    this.pair.advance(seconds(4))
  }

  open(side: TunnelBenchSide, options: unknown): void {
    const { node, inner } = side
    const addresses = [`${inner[4]}/24`, `${inner[6]}/64`]
    const link = { name: LINK, options, ethernet: this.options.ethernet ?? false, addresses }
    side.link = this.pair.open(node, () => openTrialLink(node.runtime, this.info, link))
    const { stream } = side.link
    stream.insert(tap, side, stream.bottom.next!)
    node.stack.attachLink(stream, { name: LINK, addresses })
  }

  /** Lets the packets under way arrive. */
  wait(): void {
    this.pair.advance(this.options.patience ?? milliseconds(1))
  }

  clearCaptured(): void {
    for (const side of this.sides) side.transmitted.length = side.delivered.length = side.datagrams.length = 0
    for (const sent of this.pair.sent) sent.length = 0
  }

  /** Sends a datagram from one end's socket to the other's. */
  send(from: TunnelBenchSide, family: 4 | 6, payload: Buffer): void {
    const { inner } = this.sides.find(side => side !== from)!
    from.socket.sendTo(
      payload.length === 0 ? null : from.node.toMessage(payload),
      destination(inner[family], PORT),
    )
  }

  /** Sends a random datagram. @throws ModuleMistake unless it arrives unchanged */
  carry(from: TunnelBenchSide, family: 4 | 6, payloadBytes: number): void {
    const to = this.sides.find(side => side !== from)!
    const payload = randomBytes(from.node.runtime.random, payloadBytes)
    this.clearCaptured()
    this.pair.activity = `it carried an IPv${family} packet with ${payloadBytes} bytes of UDP payload`
    this.send(from, family, payload)
    this.wait()
    const hasArrived = to.datagrams.some(one => one.equals(payload))
    const isSame =
      from.transmitted.length === to.delivered.length &&
      from.transmitted.every((one, i) => one.equals(to.delivered[i]!))
    if (hasArrived && (isSame || this.options.transparent === false)) return
    throw new ModuleMistake(this.explainLoss(from, to), { details: `while ${this.pair.activity}` })
  }

  private explainLoss(from: TunnelBenchSide, to: TunnelBenchSide): string {
    const [sent, got] = [from.transmitted[0], to.delivered[0]]
    if (sent !== undefined && got !== undefined && !sent.equals(got)) {
      const growth = got.length - sent.length
      if (growth === 0)
        return `a packet arrived changed, first at offset ${sent.findIndex((byte, i) => byte !== got[i])}`
      const change = `${Math.abs(growth)} bytes ${growth > 0 ? 'longer' : 'shorter'}`
      return `a packet arrived ${change} than it was sent: the receiver must remove exactly the header that "send" adds`
    }
    if (to.delivered.length > from.transmitted.length) return 'a packet arrived more than once'
    const drops = this.sides.flatMap(({ link }) => {
      const { info, state } = link!.stream.bottom
      return Object.entries(info.counters?.(state) ?? {}).filter(
        ([name, count]) => /^dropped/.test(name) && count,
      )
    })
    const counted =
      drops.length === 0
        ? ''
        : `; the drivers counted ${[...new Set(drops.map(([name]) => name))].join(', ')}`
    const hasLeft = this.pair.sent.some(({ length }) => length > 0)
    const advice = counted || '; if the ends need different options, give them as "ends" in "compliance"'
    return `a packet did not arrive: ${hasLeft ? 'the far end did not deliver it' : 'no outer packet left'}${advice}`
  }
}
