/** A question to one member of a store, on a connection of its own. */
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import { StoreV1Client } from '../protocol/store-types.ts'
import type { MemberAddress } from './identity.ts'

/** Longest wait for the connection, and for each answer, in ms. */
export const QUERY_MEMBER_MS = 5_000

/** The connection is new, because an open one may still work where a filter refuses new ones. @throws RpcError */
export async function queryMember<T>(
  host: SocketHost,
  { address, port }: MemberAddress,
  query: (api: StoreV1Client) => Promise<T>,
): Promise<T> {
  const client = await RpcClient.connect(host, {
    address,
    port,
    transport: 'tcp',
    serverRule: RAFT_RULE,
    lazy: true,
    persistent: false,
    timeoutMs: QUERY_MEMBER_MS,
  })
  try {
    return await query(new StoreV1Client(client))
  } finally {
    void client.close()
  }
}
