/**
 * One socket per address of the machine, in addition to the wildcard socket, so that replies have the right source.
 * Node does not report a datagram's destination, and a wildcard socket replies from whichever address routing picks.
 * ntpd, BIND and rpcbind do the same.
 */

import type { DatagramLine } from './datagram-line.ts'
import { type HostAddress, hostAddresses } from './host-addresses.ts'

/** Maximum per-address sockets per endpoint. For further addresses, routing picks the reply's source. */
export const LOCAL_LINES_MAX = 128
/** Minimum interval in ms between scans of the machine's addresses. */
const FOLLOW_MS = 1_000

export class LocalLines {
  private readonly lines = new Map<string, DatagramLine>()
  private readonly open: (address: HostAddress) => DatagramLine | null
  private readonly shut: (line: DatagramLine) => void
  private followedAt = Number.NEGATIVE_INFINITY
  /** The most recently used socket, since most replies use the same one. */
  private latest: DatagramLine | null = null

  /**
   * @param open - binds a socket; returns null on failure
   * @param shut - closes a socket whose address was removed
   */
  constructor(open: (address: HostAddress) => DatagramLine | null, shut: (line: DatagramLine) => void) {
    this.open = open
    this.shut = shut
  }

  get all(): Iterable<DatagramLine> {
    return this.lines.values()
  }

  /**
   * Rescans the machine's addresses. Called when a datagram arrives for an address that has no socket.
   * @returns the newly opened sockets
   */
  follow(): readonly DatagramLine[] {
    const now = performance.now()
    if (now - this.followedAt < FOLLOW_MS) return []
    this.followedAt = now
    const addresses = hostAddresses()
    const keys = new Set(addresses.map(({ key }) => key))
    for (const [key, line] of this.lines) if (!keys.has(key)) this.drop(key, line)
    const opened: DatagramLine[] = []
    for (const address of addresses) {
      if (this.lines.size >= LOCAL_LINES_MAX) break
      if (this.lines.has(address.key)) continue
      const line = this.open(address)
      if (line === null) continue
      this.lines.set(address.key, line)
      opened.push(line)
    }
    return opened
  }

  /** Finds the socket for the address in the four words at `at`, or null. */
  find(words: Int32Array, at: number): DatagramLine | null {
    if (this.latest?.isAt(words, at) === true) return this.latest
    for (const line of this.lines.values()) {
      if (!line.isAt(words, at)) continue
      this.latest = line
      return line
    }
    return null
  }

  private drop(key: string, line: DatagramLine): void {
    this.lines.delete(key)
    if (this.latest === line) this.latest = null
    this.shut(line)
  }

  /** Closes all per-address sockets; {@link follow} reopens them. */
  close(): void {
    for (const [key, line] of this.lines) this.drop(key, line)
    this.followedAt = Number.NEGATIVE_INFINITY
  }
}
