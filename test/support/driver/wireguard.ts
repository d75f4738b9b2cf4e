/** WireGuard links in virtual time, on a network of memory that a test can watch, cut and replay. */
import { parseAddress } from '../../../src/stack/base/address/address.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { seconds } from '../../../src/stack/base/time.ts'
import { Lockstep } from '../../../src/stack/checks/lockstep.ts'
import { flat } from '../../../src/stack/checks/testing/messages.ts'
import {
  type BatchCipher,
  type Carrier,
  type CarrierEvents,
  TRAIN_OFFSET,
  TRAIN_SEGMENT_FIELD,
  TRAIN_SIZE_FIELD,
  TRAIN_WORDS,
  type TunnelHost,
  type TunnelOutlet,
} from '../../../src/stack/driver/wireguard/carrier.ts'
import { parseConf } from '../../../src/stack/driver/wireguard/conf.ts'
import { type WireguardLink, wireguardDriver } from '../../../src/stack/driver/wireguard/driver.ts'
import { ENDPOINT_WORDS, formatEndpoint, makeEndpoint } from '../../../src/stack/driver/wireguard/endpoint.ts'
import { portableCipher } from '../../../src/stack/driver/wireguard/portable.ts'
import { formatKey, KeyPair } from '../../../src/stack/driver/wireguard/primitives.ts'
import { freemsg } from '../../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../../src/stack/streams/mblk/arena.ts'
import { messageFrom } from '../../../src/stack/streams/mblk/pullup.ts'
import type { Runtime, StackEvent } from '../../../src/stack/streams/runtime.ts'
import { Stream } from '../../../src/stack/streams/stream.ts'

export const privateKeyOf = (n: number): string => formatKey(new Uint8Array(32).fill(n))
export const publicKeyOf = (n: number): string => formatKey(new KeyPair(new Uint8Array(32).fill(n)).publicKey)

/** The section of member `n`, whose inner addresses are 10.9.0.n and fd09::n. */
export const peerSection = (n: number, ...more: string[]): string =>
  ['[Peer]', `PublicKey = ${publicKeyOf(n)}`, `AllowedIPs = 10.9.0.${n}, fd09::${n}`, ...more, ''].join('\n')

export const confText = (n: number, ...rest: string[]): string =>
  [
    '[Interface]',
    `PrivateKey = ${privateKeyOf(n)}`,
    `Address = 10.9.0.${n}/24, fd09::${n}/64`,
    ...rest,
    '',
  ].join('\n')

/** An IPv4 packet between two members, of which the link reads only the version, the length and the addresses. */
export function innerPacket(from: number, to: number, size = 40, mark = 0): Uint8Array {
  const packet = new Uint8Array(size).fill(mark)
  packet.set([0x45, 0, size >> 8, size, 0, 0, 0, 0, 64, 253, 0, 0, 10, 9, 0, from, 10, 9, 0, to])
  return packet
}

export interface OuterDatagram {
  readonly from: Int32Array
  readonly to: string
  readonly bytes: Uint8Array
  readonly atSeconds: number
}

export const outerEndpoint = (address: string, port = 51_820): Int32Array =>
  makeEndpoint(parseAddress(address)!, port)

export class MemoryCarrier implements Carrier {
  readonly port = 51_820
  trains = new Int32Array(0)
  bytes: Uint8Array = new Uint8Array(0)
  /** Its address on the network. A test changes it to roam. */
  endpoint: Int32Array
  /** Its further addresses, which the routes never choose as a source. */
  readonly aliases: Int32Array[] = []
  localOutlet: TunnelOutlet | null = null
  readonly outlets = new Map<string, TunnelOutlet>()
  /** Trains that the socket takes before it is full. */
  room = Number.POSITIVE_INFINITY
  readonly events: CarrierEvents
  readonly arrived: OuterDatagram[] = []
  private readonly network: TunnelNetwork

  constructor(network: TunnelNetwork, endpoint: Int32Array, events: CarrierEvents) {
    this.network = network
    this.endpoint = endpoint
    this.events = events
  }

  receive(): number {
    // As with the real carrier, one read has the datagrams to one address.
    const to = this.arrived[0]?.to
    const other = this.arrived.findIndex(each => each.to !== to)
    const arrived = this.arrived.splice(0, other < 0 ? this.arrived.length : other)
    if (other >= 0) this.events.ready()
    this.localOutlet = to === undefined ? null : this.outletOf(to)
    let offset = 0
    const words = arrived.flatMap(({ from, bytes: { length } }) => {
      offset += length
      return [...from, offset - length, length, length]
    })
    this.trains = Int32Array.from(words)
    this.bytes = Buffer.concat(arrived.map(({ bytes }) => bytes))
    return arrived.length
  }

  /** @returns the endpoint with this text, if the carrier has it */
  own(text: string): Int32Array | undefined {
    return [this.endpoint, ...this.aliases].find(each => formatEndpoint(each) === text)
  }

  private outletOf(to: string): TunnelOutlet {
    const outlet: TunnelOutlet = this.outlets.get(to) ?? {
      send: (...call) => this.send(...call, this.own(to)),
    }
    this.outlets.set(to, outlet)
    return outlet
  }

  send(bytes: Uint8Array, trains: Int32Array, first: number, end: number, from = this.endpoint): number {
    for (let train = first; train < end; train++) {
      if (this.room-- <= 0) return train
      const words = trains.subarray(train * TRAIN_WORDS)
      const whole = bytes.slice(words[TRAIN_OFFSET], words[TRAIN_OFFSET]! + words[TRAIN_SIZE_FIELD]!)
      const to = formatEndpoint(words.subarray(0, ENDPOINT_WORDS))!
      for (let at = 0, size = words[TRAIN_SEGMENT_FIELD]!; at < whole.length; at += size)
        this.network.carry({
          from,
          to,
          bytes: whole.slice(at, at + size),
          atSeconds: this.network.seconds,
        })
    }
    return end
  }

  close(): void {}
}

export class TunnelMember {
  readonly stream: Stream
  readonly link: WireguardLink
  readonly carrier: MemoryCarrier
  private readonly network: TunnelNetwork

  constructor(network: TunnelNetwork, stream: Stream) {
    this.network = network
    this.stream = stream
    this.link = stream.bottom.state as WireguardLink
    this.carrier = this.link.carrier as MemoryCarrier
  }

  get counters(): WireguardLink['tunnel']['counters'] {
    return this.link.tunnel.counters
  }

  send(...packets: Uint8Array[]): void {
    for (const packet of packets)
      this.stream.putmsg(messageFrom(this.network.time.arena, packet, 0, packet.length, 'edge')!)
    this.network.time.settle()
  }

  /** Takes the packets that have come up. */
  take(): Uint8Array[] {
    const packets: Uint8Array[] = []
    for (let mp = this.stream.getmsg(); mp !== null; mp = this.stream.getmsg()) {
      packets.push(Uint8Array.from(flat(mp)))
      freemsg(mp)
    }
    return packets
  }
}

export class TunnelNetwork {
  readonly time: Lockstep
  readonly events: StackEvent[] = []
  /** Every datagram that a member has sent. */
  readonly sent: OuterDatagram[] = []
  readonly names = new Map<string, string[]>()
  /** Decides whether a datagram arrives. */
  passes: (datagram: OuterDatagram) => boolean = () => true
  /** Time that a lookup takes, and that a datagram travels, in seconds. */
  lookupSeconds = 0
  delaySeconds = 0
  lookups = 0
  private readonly carriers: MemoryCarrier[] = []
  /** Lookups and delayed datagrams, with the times at which they end. */
  private pending: { readonly atSeconds: number; run(): void }[] = []
  private readonly cipher: BatchCipher
  private readonly random = new Prng(1)

  constructor(cipher = portableCipher, arena = new Arena({ sizeBytes: 16 * 1024 * 1024, poison: true })) {
    this.cipher = cipher
    this.time = new Lockstep(arena)
  }

  get seconds(): number {
    return this.time.clock.now() / 1_000_000
  }

  host(address: string): TunnelHost {
    return {
      kind: 'memory',
      cipher: this.cipher,
      listen: (_, events) => {
        this.carriers.unshift(new MemoryCarrier(this, outerEndpoint(address), events))
        return this.carriers[0]!
      },
      lookup: (name, done) => {
        this.lookups++
        this.after(this.lookupSeconds, () => done(this.names.get(name) ?? new Error('ENOTFOUND')))
      },
      random: bytes => Uint8Array.from({ length: bytes }, () => this.random.int32()),
      run: () => {},
    }
  }

  /** Starts member `n`, with the outer address 192.0.2.n. It replaces an earlier member at that address. */
  add(n: number, ...rest: string[]): TunnelMember {
    const runtime = this.time.add(n, event => this.events.push(event))
    Object.assign(runtime, { wallMs: () => 1e12 + this.seconds * 1_000 })
    return new TunnelMember(this, this.open(runtime, n, ...rest))
  }

  /** Opens the link of member `n` on any stack. */
  open(runtime: Runtime, n: number, ...rest: string[]): Stream {
    const driver = wireguardDriver(this.host(`192.0.2.${n}`), parseConf(confText(n, ...rest), `wg${n}.conf`))
    return Stream.open(runtime, driver)
  }

  carry(datagram: OuterDatagram): void {
    this.sent.push(datagram)
    if (!this.passes(datagram)) return
    if (this.delaySeconds > 0) this.after(this.delaySeconds, () => this.arrive(datagram))
    else this.arrive(datagram)
  }

  private after(delay: number, run: () => void): void {
    this.pending.push({ atSeconds: this.seconds + delay, run })
  }

  private arrive(datagram: OuterDatagram): void {
    const carrier = this.carriers.find(each => each.own(datagram.to) !== undefined)
    carrier?.arrived.push(datagram)
    carrier?.events.ready()
  }

  /** Delivers datagrams of the test's own making. */
  inject(...datagrams: OuterDatagram[]): void {
    for (const datagram of datagrams) this.arrive(datagram)
    this.time.settle()
  }

  /** Lets time pass. Lookups and delays end at each full second. */
  advance(count: number): void {
    for (let left = count; left > 0; left--) {
      const due = this.pending.filter(({ atSeconds }) => atSeconds <= this.seconds)
      this.pending = this.pending.filter(each => !due.includes(each))
      for (const { run } of due) run()
      this.time.settle()
      this.time.advance(seconds(Math.min(left, 1)))
    }
  }

  /** The shortest time between two initiations of member `n`, which has one peer, in seconds. */
  initiationGap(n: number): number {
    const times = this.from(n, 1).map(({ atSeconds }) => atSeconds)
    return Math.min(...times.slice(1).map((at, i) => at - times[i]!))
  }

  /** The datagrams of one type, or keepalives for type 0, that member `n` has sent. */
  from(n: number, type: number): OuterDatagram[] {
    const typeOf = ({ bytes }: OuterDatagram): number => (bytes.length === 32 ? 0 : bytes[0]!)
    return this.sent.filter(datagram => (datagram.from[3]! & 0xff) === n && typeOf(datagram) === type)
  }
}
