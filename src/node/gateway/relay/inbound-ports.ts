/** Ports of the host that lead to the guest. */
import { formatAddress, type IpAddress, parseAddress } from '../../../stack/base/address/address.ts'
import { type Counters, declareCounters, plainCounters, TALLY } from '../../../stack/base/counters.ts'
import { IPPROTO_UDP } from '../../../stack/base/wire.ts'
import { type Advice, ERRNO, orThrow } from '../../../stack/host/host-error.ts'
import { SOCK_DGRAM, SOCK_STREAM } from '../../../stack/host/socket-calls.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import * as unit from '../../../stack/transport/unitdata.ts'
import type { GatewayPart } from '../types.ts'
import {
  ENDS_WORDS,
  IPPROTO_IPV6,
  PEER_PORT,
  READS_MAX,
  RECEIVE_OWN_ADDRESS,
  SOL_SOCKET,
} from './host-datagrams.ts'
import { EDGE_TRIGGERED, READABLE } from './host-sockets.ts'
import { type PublishedPort, parsePublished } from './published-port.ts'
import type { TcpRelay } from './tcp-relay.ts'
import { RelayedFlow } from './udp-flow.ts'
import { familyAt, isRoutable, TUPLE_WORDS } from './udp-packets.ts'
import type { UdpRelay } from './udp-relay.ts'

const COUNTERS = declareCounters({
  accepted: TALLY,
  'accept-failed': TALLY,
})

const SO_REUSEADDR = 2
const IPV6_V6ONLY = 26
const BACKLOG = 4096
/** Number of source ports that are tried for a client whose address and port another flow has. */
const PORT_TRIES = 8
const ADVICE: Advice = {
  EADDRINUSE: {
    meaning: 'it is taken',
    hint: 'choose another port, or 0 for a free one',
    code: 'ERR_ADDR_IN_USE',
  },
  EACCES: { meaning: 'it needs root', hint: 'choose a port from 1024 on' },
  EADDRNOTAVAIL: {
    meaning: 'the host has no such address',
    hint: "use one of the host's addresses, or 0.0.0.0 for all",
  },
}

interface InboundListener {
  readonly fd: number
  readonly at: PublishedPort
  retry?: NodeJS.Timeout
}

export class InboundPorts implements GatewayPart {
  readonly counters: Counters<'accepted' | 'accept-failed'> = plainCounters(COUNTERS)
  private readonly tcp: TcpRelay
  private readonly udp: UdpRelay
  private readonly listeners: InboundListener[] = []
  /** Addresses of guest and gateway, for each family that both have. */
  private readonly pairs: { readonly guest: IpAddress; readonly gateway: IpAddress }[]
  private readonly tuple = new Int32Array(TUPLE_WORDS)

  constructor(tcp: TcpRelay, udp: UdpRelay) {
    this.tcp = tcp
    this.udp = udp
    const [own, guests] = [udp.gateway.addresses, udp.gateway.guestAddresses].map(list =>
      list.map(one => parseAddress(one)!),
    )
    this.pairs = guests!.flatMap(guest =>
      own!.filter(one => one.family === guest.family).map(gateway => ({ guest, gateway })),
    )
  }

  /** @returns the ports, with the real one in place of 0 @throws StackError `ERR_BAD_ARGUMENT`, `ERR_ADDR_IN_USE`, … */
  publish(texts: readonly string[]): PublishedPort[] {
    const published = texts.map(parsePublished).map(at => {
      const action = `publish ${at.protocol.toUpperCase()} port ${at.port} of ${at.address}`
      return { ...at, port: orThrow(this.listen(at, at.address), action, ADVICE) }
    })
    // Clients also try ::1 for localhost. The host may lack IPv6, or use that port otherwise.
    for (const at of published) if (at.address === '127.0.0.1') this.listen(at, '::1')
    return published
  }

  /** @returns the port, or `-errno` */
  private listen(at: PublishedPort, address: string): number {
    const { sockets, host } = this.udp
    const { calls } = sockets
    const isTcp = at.protocol === 'tcp'
    const fd = calls.socketOpen(address.includes(':') ? 6 : 4, isTcp ? SOCK_STREAM : SOCK_DGRAM, 0)
    if (fd < 0) return fd
    const listener = { fd, at }
    this.listeners.push(listener)
    calls.packetOption(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0)
    if (isTcp) calls.packetOption(fd, SOL_SOCKET, SO_REUSEADDR, 1)
    else host.prepare(fd, RECEIVE_OWN_ADDRESS)
    const ready = (): void => (isTcp ? this.accept(listener) : this.receive(listener))
    return (
      calls.socketBind(fd, address, at.port) ||
      (isTcp && calls.socketListen(fd, BACKLOG)) ||
      sockets.watch(fd, { ready }, isTcp ? READABLE | EDGE_TRIGGERED : READABLE) ||
      calls.udpPort(fd)
    )
  }

  /** Fills {@link tuple}. A client appears as the gateway if its address means something else inside. */
  private fillTuple(client: Int32Array, { address, to }: PublishedPort): IpAddress {
    const { tuple, pairs } = this
    const family = address.includes(':') ? familyAt(client, 0) : 4
    let pair = pairs[0]!
    for (let i = 1; i < pairs.length && pair.guest.family !== family; i++) pair = pairs[i]!
    const { guest, gateway } = pair
    const preservesSource = guest.family === family && isRoutable(client) && this.udp.foreign.isAt(client, 0)
    tuple[unit.FAMILY] = guest.family
    tuple[unit.PROTOCOL] = IPPROTO_UDP
    tuple[unit.REMOTE_PORT] = to
    tuple.set(guest.words, unit.REMOTE)
    for (let i = 0; i < 4; i++) tuple[unit.LOCAL + i] = preservesSource ? client[i]! : gateway.words[i]!
    return guest
  }

  private accept(listener: InboundListener): void {
    let delayMs = 0
    for (let i = 0; i < READS_MAX && delayMs === 0; i++) {
      const fd = this.udp.sockets.calls.unixAccept(listener.fd)
      if (fd === -ERRNO.EAGAIN) return
      this.counters[fd < 0 ? 'accept-failed' : 'accepted']++
      if (fd < 0) delayMs = 100
      else this.tcp.adopt(fd, () => this.connect(fd, listener.at))
    }
    // Clients are left in the backlog, perhaps for lack of descriptors, and no new event reports them.
    clearTimeout(listener.retry)
    listener.retry = setTimeout(() => this.accept(listener), delayMs).unref()
  }

  private connect(fd: number, at: PublishedPort): TcpConnection {
    const { runtime } = this.udp.gateway.node
    const client = new Int32Array(PEER_PORT + 1)
    orThrow(this.udp.sockets.calls.socketName(fd, 1, client), 'name a client')
    const guest = this.fillTuple(client, at)
    const [a = 0, b = 0, c = 0, d = 0] = this.tuple.subarray(unit.LOCAL)
    const localAddress = formatAddress({ family: guest.family, words: [a, b, c, d] })
    const options = { address: formatAddress(guest), port: at.to, localAddress }
    try {
      return TcpConnection.connect(runtime, { ...options, localPort: client[PEER_PORT]! })
    } catch {
      // Another connection has the client's port.
      return TcpConnection.connect(runtime, options)
    }
  }

  private receive(listener: InboundListener): void {
    for (let i = 0; i < READS_MAX; i++) {
      const data = this.udp.host.receive(listener.fd, false)
      if (data === null) return
      const flow = this.flowOf(this.udp.host.words, listener)
      if (flow === null) freemsg(data)
      else flow.fromHost(data)
    }
  }

  /** The flow's tuple leads to this client alone. Datagrams of the guest with any other are decided as usual. */
  private flowOf(client: Int32Array, { fd, at }: InboundListener): RelayedFlow | null {
    const { tuple, udp } = this
    this.fillTuple(client, at)
    let freePort = 0
    for (let i = 0; i < PORT_TRIES; i++) {
      const port = (client[PEER_PORT]! + i) & 0xffff
      tuple[unit.LOCAL_PORT] = port
      const flow = udp.inbound.get(tuple, 0) ?? udp.outbound.get(tuple, 0)
      if (flow === undefined) freePort ||= port
      else if (flow.fd === fd && hasEnds(flow, client)) return flow
    }
    tuple[unit.LOCAL_PORT] = freePort
    const flow = new RelayedFlow(udp, tuple.slice())
    flow.fd = fd
    flow.ends.set(client.subarray(0, ENDS_WORDS))
    if (freePort === 0) udp.counters['flows-full']++
    return freePort !== 0 && udp.admit(udp.inbound, flow) ? flow : null
  }

  close(): void {
    this.udp.inbound.age(Number.POSITIVE_INFINITY)
    for (const { fd, retry } of this.listeners.splice(0)) {
      clearTimeout(retry)
      this.udp.sockets.close(fd)
    }
  }
}

function hasEnds({ ends }: RelayedFlow, words: Int32Array): boolean {
  for (let i = 0; i < ENDS_WORDS; i++) if (ends[i] !== words[i]) return false
  return true
}
