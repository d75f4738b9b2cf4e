/**
 * One socket per address of the machine, in addition to the wildcard socket, so that replies have the right source.
 * Node does not report a datagram's destination, and a wildcard socket replies from whichever address routing picks.
 * ntpd, BIND and rpcbind do the same.
 */

import type { KernelUdpSocket } from './datagram-socket.ts'
import { type HostAddress, hostAddresses } from './host-addresses.ts'

/** Maximum per-address sockets per endpoint. For further addresses, routing picks the reply's source. */
export const LOCAL_SOCKETS_MAX = 128
/** Minimum interval in ms between scans of the machine's addresses. */
const RESCAN_MS = 1_000

export class LocalSockets {
  private readonly sockets = new Map<string, KernelUdpSocket>()
  private readonly open: (address: HostAddress) => KernelUdpSocket | null
  private readonly closeSocket: (line: KernelUdpSocket) => void
  private scannedAt = Number.NEGATIVE_INFINITY
  /** The most recently used socket, since most replies use the same one. */
  private latest: KernelUdpSocket | null = null

  /**
   * @param open - binds a socket; returns null on failure
   * @param shut - closes a socket whose address was removed
   */
  constructor(open: (address: HostAddress) => KernelUdpSocket | null, shut: (line: KernelUdpSocket) => void) {
    this.open = open
    this.closeSocket = shut
  }

  get all(): Iterable<KernelUdpSocket> {
    return this.sockets.values()
  }

  /**
   * Rescans the machine's addresses. Called when a datagram arrives for an address that has no socket.
   * @returns the newly opened sockets
   */
  rescan(): readonly KernelUdpSocket[] {
    const now = performance.now()
    if (now - this.scannedAt < RESCAN_MS) return []
    this.scannedAt = now
    const addresses = hostAddresses()
    const keys = new Set(addresses.map(({ key }) => key))
    for (const [key, socket] of this.sockets) if (!keys.has(key)) this.drop(key, socket)
    const opened: KernelUdpSocket[] = []
    for (const address of addresses) {
      if (this.sockets.size >= LOCAL_SOCKETS_MAX) break
      if (this.sockets.has(address.key)) continue
      const socket = this.open(address)
      if (socket === null) continue
      this.sockets.set(address.key, socket)
      opened.push(socket)
    }
    return opened
  }

  /** Finds the socket for the address in the four words at `at`, or null. */
  find(words: Int32Array, at: number): KernelUdpSocket | null {
    if (this.latest?.isAt(words, at) === true) return this.latest
    for (const socket of this.sockets.values()) {
      if (!socket.isAt(words, at)) continue
      this.latest = socket
      return socket
    }
    return null
  }

  private drop(key: string, socket: KernelUdpSocket): void {
    this.sockets.delete(key)
    if (this.latest === socket) this.latest = null
    this.closeSocket(socket)
  }

  /** Closes all per-address sockets; {@link rescan} reopens them. */
  close(): void {
    for (const [key, socket] of this.sockets) this.drop(key, socket)
    this.scannedAt = Number.NEGATIVE_INFINITY
  }
}
