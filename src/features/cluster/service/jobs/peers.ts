/** Clients for the other nodes of a cluster that accept jobs. */

import { checkedClient } from '../../../../distributed/rpc/client/checked-client.ts'
import type { RpcClient, SocketHost } from '../../../../distributed/rpc/index.ts'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import {
  CHUNK_BYTES,
  type File,
  type Hash,
  type JobCluster,
  JobsV1Client,
  type ResourceOffer,
} from './jobs-types.ts'
import { CHUNKS_IN_FLIGHT } from './limits.ts'
import { queryCluster, wrongClusterError } from './own-cluster.ts'
import { accepted } from './refusals.ts'

const TIMEOUT_MS = 10_000

/** No node that answers has a file of a job. */
export class MissingFile extends StackError {
  constructor(name: string) {
    super('ERR_NOT_FOUND', `no reachable node has the file ${name}`)
  }
}

export class JobPeers {
  private readonly host: SocketHost
  private readonly ownCluster: () => Promise<JobCluster>
  private readonly clients = new Map<string, RpcClient>()

  /** @param own - returns this node's cluster */
  constructor(host: SocketHost, own: () => Promise<JobCluster>) {
    this.host = host
    this.ownCluster = own
  }

  /** @throws StackError if the peer is unreachable, or belongs to another cluster; any error from `action` */
  async call<T>({ address, port }: ResourceOffer, action: (peer: JobsV1Client) => Promise<T>): Promise<T> {
    const key = `${address} ${port}`
    let client = this.clients.get(key)
    if (client === undefined) {
      const endpoint = {
        address,
        port,
        timeoutMs: TIMEOUT_MS,
        serverRule: 'jobs',
        persistent: false,
      } as const
      client = checkedClient(this.host, endpoint, peer => this.check(peer))
      this.clients.set(key, client)
    }
    return action(new JobsV1Client(client))
  }

  private async check(peer: RpcCaller): Promise<void> {
    const [own, found] = await Promise.all([this.ownCluster(), queryCluster(peer)])
    if (found.name !== own.name || found.store !== own.store) throw wrongClusterError(own, found)
  }

  /**
   * Fetches a file from the first node that has it.
   * @param put - stores each chunk, and returns how many bytes are stored
   * @throws MissingFile; the error of `put` if this node cannot store the file
   */
  async fetch(
    offers: readonly ResourceOffer[],
    { name, hash, size }: File,
    put: (offset: number, bytes: Uint8Array) => Promise<number>,
  ): Promise<void> {
    for (const offer of offers)
      try {
        return await this.call(offer, async peer => {
          let have = await put(0, new Uint8Array(0))
          // Fetch the next chunks while the current ones are written.
          for (let coming = fetchChunks(peer, hash, have, size); have < size;) {
            const bytes = await coming
            if (bytes.length === 0) throw new StackError('ERR_DAMAGED', `${name} is shorter there`)
            const end = have + bytes.length
            coming = fetchChunks(peer, hash, end, size)
            have = await put(have, bytes)
            // Another transfer is writing the same file, so continue from the stored size.
            if (have !== end) coming = fetchChunks(peer, hash, have, size)
          }
        })
      } catch (error) {
        // Another source would not help if the local disk is at fault.
        if (!(error instanceof StackError) || error.code === 'ERR_DISK_FULL') throw error
      }
    throw new MissingFile(name)
  }

  close(): void {
    for (const client of this.clients.values()) client.close()
  }
}

/** Fetches several consecutive chunks as one buffer, since one large write is faster. */
function fetchChunks(peer: JobsV1Client, hash: Hash, from: number, size: number): Promise<Uint8Array> {
  const offsets = Array.from({ length: CHUNKS_IN_FLIGHT }, (_, at) => from + at * CHUNK_BYTES)
  const chunks = Promise.all(
    offsets
      .filter(offset => offset < size)
      .map(async offset => accepted(await peer.get({ hash, offset })).bytes),
  ).then(all => Buffer.concat(all))
  // Avoid an unhandled rejection if the result is no longer wanted.
  chunks.catch(() => {})
  return chunks
}
