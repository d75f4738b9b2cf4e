/** Forwards a guest's queries to the name servers of another node, whose network may change at any time. */
import type { SocketHost } from '../../../stack/socket/host.ts'
import { DNS_PORT } from '../../dns/constants.ts'
import { FORWARDING, Forwarder } from '../../dns/forwarder.ts'
import { queryServers } from '../../dns/lookup.ts'

export class NodeDns {
  private readonly host: SocketHost
  private readonly readServers: () => Promise<readonly string[]>
  private readonly forwarder: Forwarder
  /** Queries that arrive together share one request to the node. */
  private reading: Promise<readonly string[]> | null = null

  /** @param readServers - asks the node for its current name servers */
  constructor(host: SocketHost, readServers: () => Promise<readonly string[]>) {
    this.host = host
    this.readServers = readServers
    this.forwarder = new Forwarder(host, [])
    this.forwarder.caches = false
  }

  /** @returns an empty list if the node has no name servers, or is gone */
  servers(): Promise<readonly string[]> {
    this.reading ??= this.readServers()
      .catch(() => [])
      .finally(() => (this.reading = null))
    return this.reading
  }

  /** @returns null if no server answers */
  query(query: Uint8Array, limit: number, servers: readonly string[]): Promise<Uint8Array | null> {
    const endpoints = servers.map(address => ({ address, port: DNS_PORT }))
    return this.forwarder.forward(query, limit, question =>
      queryServers(this.host, () => endpoints, { ...question, ...FORWARDING }),
    )
  }
}
