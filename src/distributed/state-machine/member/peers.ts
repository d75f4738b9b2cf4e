/** A member's connections for questions to other members. Raft has its own. */
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import type { MemberAddress } from '../../store/client/identity.ts'
import { RAFT_RULE } from '../../store/protocol/port.ts'
import { queryTimeoutMs } from '../../store/replication/query-timeout.ts'
import { formatEndpoint } from '../addresses.ts'

/** Most connections. Only members that have come and gone make more. */
const CONNECTIONS_MAX = 128

export class Peers {
  private readonly host: SocketHost
  private readonly timeoutMs: number
  private readonly clients = new Map<string, Promise<RpcClient>>()
  private isClosed = false

  constructor(host: SocketHost, electionMs: number) {
    this.host = host
    this.timeoutMs = queryTimeoutMs(electionMs)
  }

  /** After a failure, the next question resolves the name again, and takes a new connection. */
  async call<T>(endpoint: MemberAddress, request: (rpc: RpcClient) => Promise<T>): Promise<T> {
    const key = formatEndpoint(endpoint)
    const client = this.clients.get(key) ?? this.connect(key, endpoint)
    try {
      const rpc = await client
      if (this.isClosed) this.drop(key)
      return await request(rpc)
    } catch (error) {
      if (this.clients.get(key) === client) this.drop(key)
      throw error
    }
  }

  private connect(key: string, { address, port }: MemberAddress): Promise<RpcClient> {
    if (this.clients.size >= CONNECTIONS_MAX) this.disconnect()
    const { host, timeoutMs } = this
    const client = RpcClient.connect(host, {
      address,
      port,
      timeoutMs,
      transport: 'tcp',
      serverRule: RAFT_RULE,
      lazy: true,
      persistent: false,
    })
    this.clients.set(key, client)
    return client
  }

  private drop(key: string): void {
    this.clients.get(key)?.then(
      rpc => rpc.close(),
      () => {},
    )
    this.clients.delete(key)
  }

  /** Ends all connections. Later questions make new ones. */
  disconnect(): void {
    for (const key of this.clients.keys()) this.drop(key)
  }

  close(): void {
    this.isClosed = true
    this.disconnect()
  }
}
