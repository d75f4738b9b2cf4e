/**
 * The driver "wireguard": a link whose packets travel encrypted over a UDP socket of the host. As in "tun", the service
 * procedure of the write queue is the whole data path: it sends what waits, then reads what has arrived.
 *
 * The link differs from the WireGuard paper or from Linux in these ways:
 *
 * - Replies leave from the address that was called. In Putnext, they do so with the native addon. Without it, the
 *   host's routes choose the source. A peer behind a firewall or NAT that calls another address then gets no session,
 *   and the node warns. Node's sockets do not report which address was called.
 * - An initiator keeps its source address. In Putnext, it follows the host's routes, so the peer sees a change of them
 *   as roaming. The link does not watch the host's routes.
 * - ECN marks are copied between headers. In Putnext, the outer header has no ECN marks. Routers then drop packets
 *   instead of marking them.
 * - Checksums of decrypted packets are trusted. In Putnext, they are verified. A packet may have been damaged before it
 *   entered the tunnel.
 * - A packet for no peer causes an ICMP error. In Putnext, it is dropped and counted.
 * - An endpoint's name is resolved once. In Putnext, the name is resolved again while a handshake is unanswered, and
 *   the repetitions try its addresses in turn. Each dead address costs 5 s. Servers move, and the network may not be up
 *   at start.
 * - Endpoints may have a zone. In Putnext, a zone is refused.
 */

import { parseAddress } from '../../base/address/address.ts'
import { instant } from '../../base/time.ts'
import type { Timer } from '../../base/timers.ts'
import { answerIoctl, readIoctl } from '../../streams/ioctl.ts'
import { LINK_CSUM, LINK_TSO4, LINK_TSO6 } from '../../streams/link-info.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { M_DATA, M_IOCTL } from '../../streams/mblk/types.ts'
import { builtIn, type DriverInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { putbq, putq, type Queue, qenable, WR } from '../../streams/queue.ts'
import { holdsRead } from '../../streams/read-bound.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { driverControl } from '../driver-control.ts'
import type { Carrier, CarrierEvents, TunnelHost, TunnelOutlet } from './carrier.ts'
import type { WireguardConf } from './conf.ts'
import { TUNNEL_COUNTERS } from './counters.ts'
import { formatEndpoint, makeEndpoint } from './endpoint.ts'
import { TunnelOutbox } from './outbox.ts'
import { NEVER, type TunnelPeer } from './peer.ts'
import { TunnelReceiver } from './receiver.ts'
import { TunnelSender } from './sender.ts'
import { tunnelStatus } from './status.ts'
import { Tunnel, type TunnelEffects } from './tunnel.ts'

/** 1,500 bytes less the headers of IPv6, UDP and WireGuard, as wg-quick(8) has it. */
const TUNNEL_MTU = 1_420
const CAPABILITIES = LINK_CSUM | LINK_TSO4 | LINK_TSO6
const SOURCE_ADDRESS_HINT =
  "a peer behind a firewall or NAT must call the address that the host's routes choose as the source"

/** State of one open link: the core, and all its effects. */
export class WireguardLink implements TunnelEffects, CarrierEvents {
  readonly tunnel: Tunnel
  readonly carrier: Carrier
  readonly mtu: number
  private readonly q: Queue<WireguardLink>
  private readonly runtime: Runtime
  private readonly host: TunnelHost
  private readonly conf: WireguardConf
  private readonly sender: TunnelSender
  private readonly receiver: TunnelReceiver
  private readonly timer: Timer
  private armedAt = NEVER
  /** Peers whose names are being looked up. */
  private readonly lookups = new Set<TunnelPeer>()
  /** Peers whose latest lookup has failed. */
  private readonly unresolved = new Set<TunnelPeer>()
  /** Reasons of the socket's failures that are in the log already. */
  private readonly reported = new Set<string>()
  /** The last time that the host refused to send, in µs, and its reason. */
  private refusedAt = Number.NEGATIVE_INFINITY
  private refusal = ''
  private isClosed = false

  /** @param q - the write queue */
  constructor(q: Queue<WireguardLink>, host: TunnelHost, conf: WireguardConf) {
    this.q = q
    this.runtime = q.stream.runtime
    this.host = host
    this.conf = conf
    this.mtu = conf.mtu ?? TUNNEL_MTU
    q.level = q.scheduler.devices
    this.tunnel = new Tunnel(conf, this, this.runtime.drops.counters(TUNNEL_COUNTERS, q))
    const outbox = new TunnelOutbox(this.runtime.arena, host.cipher)
    try {
      this.carrier = host.listen(conf.listenPort, this)
    } catch (error) {
      outbox.close()
      throw error
    }
    this.sender = new TunnelSender(q, this.tunnel, outbox, this.carrier, this.mtu)
    this.receiver = new TunnelReceiver(q.other, this.tunnel, host.cipher, this.carrier)
    this.timer = this.runtime.timer(q, () => {
      this.armedAt = NEVER
      qenable(q)
    })
    this.arm()
    for (const peer of this.tunnel.peers.values()) this.lookUp(peer)
  }

  /** The UDP ports of the link and of its peers' endpoints, for the packet filter's warnings. */
  get outerPorts(): { readonly own: number; readonly peers: readonly number[] } {
    const peers = new Set(this.conf.peers.flatMap(({ endpoint }) => endpoint?.port ?? []))
    return { own: this.carrier.port, peers: [...peers] }
  }

  service(): void {
    const { tunnel, sender } = this
    tunnel.now = this.runtime.recent[0]!
    sender.send()
    const isDone = holdsRead(this.q) || this.receiver.receive()
    // After the input, so that no timer fires for an answer that has arrived.
    if (tunnel.now >= tunnel.pollAt) tunnel.expire()
    if (!isDone || (sender.hasWork && !sender.isBlocked)) qenable(this.q)
    this.q.wantsReader = !sender.isBlocked
    this.arm()
  }

  private arm(): void {
    const { pollAt } = this.tunnel
    if (pollAt >= this.armedAt) return
    this.armedAt = pollAt
    this.runtime.timers.arm(this.timer, instant(pollAt))
  }

  close(): void {
    this.isClosed = true
    this.runtime.timers.cancel(this.timer)
    this.carrier.close()
    this.sender.close()
    this.tunnel.close()
  }

  ready(): void {
    this.sender.isBlocked = false
    qenable(this.q)
    this.host.run()
  }

  failed(direction: 'rx' | 'tx', code: string): void {
    this.tunnel.counters[direction === 'rx' ? 'rx-errors' : 'tx-errors']++
    if (direction === 'tx') {
      this.refusedAt = this.runtime.clock.now()
      this.refusal = code
    }
    const text = `the host cannot ${direction === 'rx' ? 'receive' : 'send'} a datagram (${code})`
    this.warnOnce(code, `${text}; check its own network and firewall`)
  }

  unbound(address: string, reason: string): void {
    this.warnOnce(
      `bind ${reason}`,
      `the link cannot answer from ${address} (${reason}); ${SOURCE_ADDRESS_HINT}`,
    )
  }

  private warnOnce(reason: string, text: string): void {
    if (this.reported.has(reason)) return
    this.reported.add(reason)
    this.runtime.event('warn', 'wireguard.socket', `${this.conf.file}: ${text}`)
  }

  random(bytes: number): Uint8Array {
    return this.host.random(bytes)
  }

  wallMs(): number {
    return this.runtime.wallMs()
  }

  send(message: Uint8Array, to: Int32Array, outlet: TunnelOutlet | null): void {
    this.sender.queueHandshake(message, to, outlet)
  }

  sendKeepalive(peer: TunnelPeer): void {
    this.sender.keepalives.add(peer)
  }

  resume(packets: Mblk[]): void {
    for (const mp of packets.reverse()) putbq(this.q, mp)
  }

  connected(peer: TunnelPeer): void {
    this.report('info', 'connected', peer, `handshake with ${formatEndpoint(peer.endpoint)}`)
  }

  onUnanswered(peer: TunnelPeer, at: Int32Array): void {
    const keys = "check Endpoint and the keys, and that the peer lists this link's public key"
    const network = `the host cannot send (${this.refusal}): check its own network and firewall, since the tunnel does not use the node's other links`
    const isRefused = this.refusedAt >= peer.attempts.at(-1)!.sentAt
    // The carrier does not report whose datagram was refused.
    const advice = !isRefused ? keys : this.conf.peers.length === 1 ? network : `${network}; or ${keys}`
    this.report('warn', 'no-answer', peer, `${formatEndpoint(at)} does not answer the handshake; ${advice}`)
  }

  unconfirmed(peer: TunnelPeer): void {
    const text = `${formatEndpoint(peer.endpoint)} repeats its handshake, although it was answered`
    const limit = `. Without the native addon, the link cannot answer from the address that was called, so ${SOURCE_ADDRESS_HINT}`
    const advice = `check PresharedKey and the way back to the peer${this.host.kind === 'portable' ? limit : ''}`
    this.report('warn', 'unconfirmed', peer, `${text}; ${advice}`)
  }

  lookUp(peer: TunnelPeer): void {
    const { endpoint } = peer.conf
    if (endpoint === null || endpoint.address !== null || this.lookups.has(peer)) return
    this.lookups.add(peer)
    this.host.lookup(endpoint.host, result => {
      this.lookups.delete(peer)
      if (this.isClosed) return
      const addresses = result instanceof Error ? [] : result.flatMap(text => parseAddress(text) ?? [])
      if (addresses.length > 0) {
        this.unresolved.delete(peer)
        this.tunnel.now = this.runtime.clock.now()
        this.tunnel.setResolvedEndpoints(
          peer,
          addresses.map(address => makeEndpoint(address, endpoint.port)),
        )
        qenable(this.q)
      } else if (!this.unresolved.has(peer)) {
        this.unresolved.add(peer)
        this.report(
          'warn',
          'no-address',
          peer,
          `the host finds no address for ${endpoint.host}; it asks again`,
        )
      }
    })
  }

  private report(level: 'info' | 'warn', name: string, { conf }: TunnelPeer, text: string): void {
    this.runtime.event(level, `wireguard.${name}`, `peer at ${this.conf.file}:${conf.line}: ${text}`)
  }
}

function writePut(q: Queue<WireguardLink>, mp: Mblk): void {
  if (mp.type === M_DATA) return putq(q, mp)
  const { tunnel, carrier, mtu } = q.state
  if (mp.type === M_IOCTL && readIoctl(mp).command === 'wireguard.show')
    return answerIoctl(q, mp, () => tunnelStatus(tunnel, carrier.port))
  driverControl(q, mp, { mtu, capabilities: CAPABILITIES, up: true })
}

/** Creates the driver of one link. The keys are no options of its stream, since `plumb` shows those. */
export function wireguardDriver(host: TunnelHost, conf: WireguardConf): DriverInfo<WireguardLink> {
  return builtIn({
    name: 'wireguard',
    driver: true,
    isConnectionless: true,
    ownTraffic: link => ({ kind: 'tunnel', ...link.outerPorts }),
    hiwat: 4 * 1024 * 1024,
    lowat: 1024 * 1024,
    open: q => new WireguardLink(WR(q), host, conf),
    close: q => q.state.close(),
    read: { put: putnext },
    write: { put: writePut, service: q => q.state.service() },
    counters: link => link.tunnel.counters,
    describe: ({ carrier, mtu, tunnel }) => ({
      file: conf.file,
      port: carrier.port,
      peers: conf.peers.length,
      hasHandshake: tunnel.counters.handshakes > 0,
      mtu,
      way: host.kind,
    }),
  })
}
