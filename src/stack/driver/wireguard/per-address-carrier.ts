/**
 * The fast way's carrier, which can answer from the address that was called (RFC 1122 §4.1.3.5). A batch does not name
 * the host's own address for each datagram, so each such address gets a socket of its own, on the same port. Only the
 * first datagrams to an address arrive at the socket for all addresses, and they are read one by one.
 *
 * This works for up to 256 addresses of the host, unless the process has changed its user since the link opened. The
 * side that called first follows its host's routes, and returns to an old address only if the peer repeats a handshake
 * there.
 */
import {
  formatAddress,
  type IpAddress,
  isLinkLocal,
  isMulticast,
  isUnspecified,
} from '../../base/address/address.ts'
import { errnoName } from '../../host/host-error.ts'
import { type Shim, STREAM_FRAGMENT_MAX } from '../../host/shim.ts'
import { SOCK_DGRAM, type SocketCalls } from '../../host/socket-calls.ts'
import type { Carrier, CarrierEvents, TunnelOutlet } from './carrier.ts'
import { endpointAddress } from './endpoint.ts'
import { NativeCarrier } from './native.ts'

/** Most addresses with a socket. For any further one, the host's routes choose the source. */
export const ADDRESSES_MAX = 256
/** Most of those that have received nothing from a peer. Any host can send to an address, so the oldest makes room. */
export const UNPROVEN_MAX = 16
/** Most addresses of which it is remembered that they have got no socket. */
const REFUSED_MAX = 16
/** How long an address is taken to be the host's, or to get no socket, without another check, in ms. */
const RECHECK_MS = 1_000

/** Levels and names for setsockopt(2). */
const SO_REUSEPORT = [1, 15] as const
const SO_BINDTOIFINDEX = [1, 62] as const
const IP_PKTINFO = [0, 8] as const
const IPV6_RECVPKTINFO = [41, 49] as const
const MSG_PEEK = 2
/** Words of native-shims/datagram.c: the sender's scope, the host's own address, and the number of all. */
const [SCOPE, OWN, DATAGRAM_WORDS] = [5, 6, 14 + 2 * STREAM_FRAGMENT_MAX]

/** An address of the host, with its socket. */
interface LocalAddress extends TunnelOutlet {
  /** Closes the socket if the host has lost the address. @returns whether it is still open */
  check(): boolean
  close(): void
}

export class PerAddressCarrier implements Carrier {
  readonly port: number
  readonly trains: Int32Array
  readonly bytes: Uint8Array
  localOutlet: TunnelOutlet | null = null
  private readonly shim: Shim & SocketCalls
  private readonly arenaId: number
  private readonly events: CarrierEvents
  /** The socket for all addresses. */
  private readonly wildcard: NativeCarrier
  private readonly addresses = new Map<string, LocalAddress>()
  /** The open sockets, `any` first, with the address of each and whether it has reported input. */
  private readonly sockets: { socket: NativeCarrier; address: LocalAddress | null; isReady: boolean }[] = []
  /** Index of the socket that was read last. */
  private lastReadIndex = 0
  private readonly peeked = new Int32Array(DATAGRAM_WORDS)
  /** Addresses that have lately got no socket. */
  private readonly refused: IpAddress[] = []
  private refusedExpiry: NodeJS.Timeout | undefined

  /** @param arenaId - the shim's number of the stack's arena */
  constructor(shim: Shim, arenaId: number, port: number, events: CarrierEvents) {
    this.shim = shim as Shim & SocketCalls
    this.arenaId = arenaId
    this.events = events
    this.wildcard = this.add(port, null, events.failed.bind(events))
    this.port = this.wildcard.port
    this.trains = this.wildcard.trains
    this.bytes = this.wildcard.bytes
    shim.packetOption(this.wildcard.fd, ...IP_PKTINFO, 1)
    shim.packetOption(this.wildcard.fd, ...IPV6_RECVPKTINFO, 1)
  }

  /** Reads the next socket that has reported input, or else the same one again. */
  receive(): number {
    const { sockets } = this
    let entry = sockets[0]!
    for (let left = sockets.length; left > 0; left--) {
      this.lastReadIndex = (this.lastReadIndex + 1) % sockets.length
      entry = sockets[this.lastReadIndex]!
      if (entry.isReady) break
    }
    entry.isReady = false
    this.localOutlet = entry.address
    if (entry.address !== null) return entry.socket.receive()
    if (this.shim.datagramMove(this.wildcard.fd, this.bytes, this.peeked, 0, MSG_PEEK) < 0) return 0
    // All traffic to such an address stays with this socket, so it needs whole batches.
    if (this.isRefused()) return this.wildcard.receive()
    this.localOutlet = this.find(endpointAddress(this.peeked, OWN), this.peeked[SCOPE]!)
    return this.wildcard.receive(1)
  }

  send(bytes: Uint8Array, trains: Int32Array, first: number, end: number): number {
    return this.wildcard.send(bytes, trains, first, end)
  }

  close(): void {
    clearTimeout(this.refusedExpiry)
    for (const address of this.addresses.values()) address.close()
    this.wildcard.close()
  }

  /** Whether the next datagram of `any` is for an address that has got no socket. */
  private isRefused(): boolean {
    for (const { words } of this.refused) {
      let same = 0
      while (same < words.length && words[same] === this.peeked[OWN + same]) same++
      if (same === words.length) return true
    }
    return false
  }

  private refuse(own: IpAddress, reason: string): null {
    const { refused } = this
    if (refused.length === 0) this.refusedExpiry = setTimeout(() => refused.splice(0), RECHECK_MS).unref()
    if (refused.push(own) > REFUSED_MAX) refused.shift()
    this.events.unbound?.(formatAddress(own), reason)
    return null
  }

  private find(own: IpAddress, senderScope: number): LocalAddress | null {
    if (isUnspecified(own) || isMulticast(own)) return null
    const scope = own.family === 6 && isLinkLocal(own) ? senderScope : 0
    const key = `${formatAddress(own)}%${scope}`
    const known = this.addresses.get(key)
    if (known !== undefined) return known
    // A host that gets an address has often lost one, and a client never sends through the socket of either.
    const unproven = [...this.addresses.values()].filter(address => address.check() && !address.isProven)
    if (unproven.length === UNPROVEN_MAX || this.addresses.size === ADDRESSES_MAX) unproven[0]?.close()
    if (this.addresses.size < ADDRESSES_MAX) return this.open(key, own, scope)
    return this.refuse(own, `peers have called more than ${ADDRESSES_MAX} addresses`)
  }

  private open(key: string, own: IpAddress, scope: number): LocalAddress | null {
    const { shim, wildcard: any, events, sockets } = this
    // The port is open to sharing only for this moment, so that it stays taken for other programs.
    shim.packetOption(any.fd, ...SO_REUSEPORT, 1)
    const fd = this.bind(own, scope, this.port)
    shim.packetOption(any.fd, ...SO_REUSEPORT, 0)
    if (fd < 0) return this.refuse(own, errnoName(-fd))
    let isOpen = true
    let isChecked = false
    const timer = setTimeout(() => (isChecked = false), RECHECK_MS).unref()
    const address: LocalAddress = {
      isProven: false,
      // For IPv6, the kernel would go on sending from an address that it has lost.
      send: (bytes, trains, first, end) => (address.check() ? socket : any).send(bytes, trains, first, end),
      check: () => {
        if (isChecked || !isOpen) return isOpen
        isChecked = true
        timer.refresh()
        if (!this.isLocalAddress(own, scope)) address.close()
        return isOpen
      },
      close: () => {
        isOpen = false
        clearTimeout(timer)
        this.addresses.delete(key)
        sockets.splice(
          sockets.findIndex(entry => entry.address === address),
          1,
        )
        socket.close()
      },
    }
    const socket = this.add({ fd, sharesWith: any }, address, (direction, code) => {
      isChecked = false
      events.failed(direction, code)
    })
    this.addresses.set(key, address)
    return address
  }

  private add(
    from: ConstructorParameters<typeof NativeCarrier>[2],
    address: LocalAddress | null,
    failed: CarrierEvents['failed'],
  ): NativeCarrier {
    const ready = (): void => {
      entry.isReady = true
      this.events.ready()
    }
    const socket = new NativeCarrier(this.shim, this.arenaId, from, { ready, failed })
    const entry = { socket, address, isReady: false }
    this.sockets.push(entry)
    return socket
  }

  /** @returns a socket, or -errno */
  private bind(own: IpAddress, scope: number, port: number): number {
    const { shim } = this
    const fd = shim.socketOpen(own.family, SOCK_DGRAM, 0)
    if (fd < 0) return fd
    if (port !== 0) shim.packetOption(fd, ...SO_REUSEPORT, 1)
    if (scope !== 0) shim.packetOption(fd, ...SO_BINDTOIFINDEX, scope)
    const result = shim.socketBind(fd, formatAddress(own), port)
    shim.packetOption(fd, ...SO_REUSEPORT, 0)
    if (result >= 0) return fd
    shim.fdClose(fd)
    return result
  }

  private isLocalAddress(own: IpAddress, scope: number): boolean {
    const fd = this.bind(own, scope, 0)
    if (fd < 0) return !['EADDRNOTAVAIL', 'ENODEV'].includes(errnoName(-fd))
    // With net.ipv4.ip_nonlocal_bind any address can be bound, but only an own one has a route. This sends nothing.
    const hasRoute = this.shim.socketConnect(fd, formatAddress(own), this.port) >= 0
    this.shim.fdClose(fd)
    return hasRoute
  }
}
