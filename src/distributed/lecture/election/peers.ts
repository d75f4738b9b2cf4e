/** Sends datagrams to the other members. */
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import { ElectionV1Client, type Vote } from './election-types.ts'

/**
 * Call timeout in ms. Too short for the RPC client to retransmit, since members repeat important messages themselves.
 */
const TIMEOUT_MS = 400

export class ElectionPeers {
  private readonly host: SocketHost
  private readonly addresses: readonly string[]
  private readonly port: number
  private readonly clients = new Map<number, Promise<RpcClient>>()
  private isClosed = false

  constructor(host: SocketHost, addresses: readonly string[], port: number) {
    this.host = host
    this.addresses = addresses
    this.port = port
  }

  /** Sends a vote without any delivery guarantee. @param timeoutMs - how long to keep trying */
  send(to: number, vote: Vote, timeoutMs = TIMEOUT_MS): void {
    if (this.isClosed) return
    this.clientFor(to)
      .then(client => new ElectionV1Client(client).send(vote, { timeoutMs }))
      .catch(() => {})
  }

  private clientFor(member: number): Promise<RpcClient> {
    const endpoint = { address: this.addresses[member]!, port: this.port, transport: 'udp' } as const
    return this.clients.getOrInsertComputed(member, () =>
      RpcClient.connect(this.host, { ...endpoint, lazy: true, serverRule: 'election' }),
    )
  }

  close(): void {
    this.isClosed = true
    for (const client of this.clients.values()) void client.then(one => one.close()).catch(() => {})
    this.clients.clear()
  }
}
