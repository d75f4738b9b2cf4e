/**
 * Resets the connections that clients still have to a killed server. That server sent no resets, and a client that only
 * waits for a reply would never notice. So the next server connects to each client from the server's port. The client
 * answers with a segment of the old connection, which our stack resets (RFC 9293 §3.5.1). The client then retries.
 */

import { readFile } from 'node:fs/promises'
import { replaceFile } from '../../../distributed/base/whole-file.ts'
import { StreamChannel } from '../../../distributed/rpc/channel/stream-channel.ts'
import type { RpcServer } from '../../../distributed/rpc/server/server.ts'
import { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import { splitHostPort } from '../../../stack/base/address/hosts.ts'
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { HostDisk } from '../../../stack/machine/disk.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { CLIENTS, storedClientsXdr } from './clients-types.ts'
import { RECORD_BYTES_MAX } from './procedures/queries.ts'

/** Timeout for a client's response, in ms; enough for a slow link. */
const TIMEOUT_MS = 3_000

export class FormerClients {
  private readonly host: SocketHost
  private readonly file: string
  private readonly former: Promise<Uint8Array | null>
  private readonly xdr = new XdrBytes()
  private readonly seen = new BoundedMap<string, true>(CLIENTS)
  private writing: Promise<void> | null = null
  private isStale = false
  private isAbandoned = false

  constructor(host: SocketHost, file: string) {
    this.host = host
    this.file = file
    this.former = readFile(file).catch(() => null)
  }

  /**
   * @param port - the port on which the server listens
   * @param virtualAddress - the address at which clients may have reached the previous server, on another node
   */
  async notify(rpc: RpcServer, port: number, virtualAddress?: string): Promise<void> {
    const bytes = await this.former
    if (bytes === null) return
    let clients: readonly string[] = []
    try {
      clients = this.xdr.decode(storedClientsXdr, bytes).clients
    } catch {
      // The file is of another version, or truncated: those clients find out when they next send.
    }
    for (const client of clients) {
      if (this.seen.has(client)) continue
      this.remember(client)
      this.call(rpc, client, { localPort: port })
      if (virtualAddress !== undefined)
        this.call(rpc, client, { localPort: port, localAddress: virtualAddress })
    }
  }

  /** Addresses of the clients that have called; the latest come first. */
  get addresses(): string[] {
    return [...new Set([...this.seen.keys()].reverse().map(clientAddress))]
  }

  /** Records that a client has called. @param client - address and port */
  remember(client: string): void {
    if (this.isAbandoned) return
    this.seen.setNewest(client, true)
    this.isStale = true
    this.writing ??= this.write()
  }

  /** Stops writing the list of clients. */
  abandon(): void {
    this.isAbandoned = true
    this.isStale = false
  }

  /** Clears the list of clients: after a graceful close, the next server need not notify any. */
  async close(): Promise<void> {
    if (this.isAbandoned) return
    this.seen.clear()
    this.isStale = true
    await (this.writing ?? this.write())
  }

  private call(
    rpc: RpcServer,
    client: string,
    from: { readonly localPort: number; readonly localAddress?: string },
  ): void {
    const { runtime } = this.host
    const { clock, timers } = runtime
    const [address = '', port = ''] = splitHostPort(client, 'needsPort')
    try {
      const endpoint = { address, port: Number(port), ...from, reuseAddress: true }
      const limits = { maxRecordBytes: RECORD_BYTES_MAX }
      const settings = { firstReceiveBytes: RECORD_BYTES_MAX, noDelay: true }
      // This side stays the server, so under `trust` it must not ask for TLS.
      const channel = StreamChannel.fromConnection(
        TcpConnection.connect(runtime, { ...endpoint, settings }),
        limits,
      )
      const timer = new Timer(() => channel.abort())
      timers.arm(timer, after(clock.now(), milliseconds(TIMEOUT_MS)))
      channel.onClosed = () => {
        timers.cancel(timer)
        channel.close()
      }
      // If this connects, the client was reconnecting from the same port at that moment. Serve the connection: its
      // first call may already have arrived.
      channel.onOpen = () => {
        timers.cancel(timer)
        rpc.accept(channel)
      }
    } catch {
      // Kernel sockets do not allow such a connection, and do not need it: the kernel notifies clients itself.
    }
  }

  private async write(): Promise<void> {
    while (this.isStale) {
      this.isStale = false
      const bytes = this.xdr.encode(storedClientsXdr, { format: 1, clients: [...this.seen.keys()] })
      // In an unwritable directory, the file is simply not kept.
      await replaceFile(new HostDisk(null), this.file, bytes).catch(() => {})
    }
    this.writing = null
  }
}

/** @param peer - address and port, as in a call's `peer` */
export const clientAddress = (peer: string): string =>
  peer.replace(/:\d+$/, '').replace(/^\[(?:::ffff:)?(.*)\]$/, '$1')
