/** Fetches map output from other workers. */

import { RpcClient, type SocketHost } from '../../../../distributed/rpc/index.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { MAPREDUCE_PORT } from './limits.ts'
import { type Chunk, type Made, MapreduceV1Client, type RunRequest } from './mapreduce-types.ts'
import { ReplyTimeout, WORKER_CLIENT } from './reply-timeout.ts'
import type { TaskBackend, Work } from './task-backend.ts'
import { WorkerTrouble } from './worker-fault.ts'

/** Sorted lines in a file of this worker. */
export interface FilePart {
  readonly name: string
  readonly offset: number
  readonly size: number
}

interface ShuffleOptions {
  readonly host: SocketHost
  readonly backend: TaskBackend
  readonly port?: number
}

interface Peer {
  readonly rpc: Promise<RpcClient>
  readonly timeout: ReplyTimeout
}

export class Shuffle {
  private readonly options: ShuffleOptions
  /** Clients of other workers, by address. They stay connected for the next task. */
  private readonly peers = new Map<string, Peer>()

  constructor(given: ShuffleOptions) {
    this.options = given
  }

  private connect(address: string): Peer {
    const { host, port = MAPREDUCE_PORT } = this.options
    let peer = this.peers.get(address)
    if (peer === undefined) {
      const rpc = RpcClient.connect(host, { address, port, ...WORKER_CLIENT })
      peer = { rpc, timeout: new ReplyTimeout(host.runtime) }
      this.peers.set(address, peer)
    }
    return peer
  }

  /**
   * @param name - name of the destination file
   * @throws WorkerTrouble if this worker cannot store the data; other errors if the map output is lost, or its worker does not answer
   */
  async copy(
    { job, secret, task }: RunRequest,
    { address, attempt }: Made,
    name: string,
    { signal, onProgress }: Pick<Work, 'signal' | 'onProgress'>,
  ): Promise<FilePart[]> {
    const { rpc, timeout } = this.connect(address)
    const client = new MapreduceV1Client(await rpc)
    const ask = (offset: number): Promise<Chunk> => {
      const want = { job, secret, attempt, part: task, offset }
      const chunk = timeout.apply(options => client.fetch(want, { ...options, signal }))
      chunk.catch(() => {})
      return chunk
    }
    let next = ask(0)
    for (let offset = 0; ;) {
      const { exists, runs, bytes } = await next
      const total = runs.reduce((sum, size) => sum + size, 0)
      if (!exists || (bytes.length === 0 && offset < total))
        throw new StackError('ERR_NOT_FOUND', 'the output of a map task is lost')
      offset += bytes.length
      // Fetch the next chunk while this one is written.
      if (offset < total) next = ask(offset)
      if (bytes.length > 0)
        await this.options.backend.append(name, bytes).catch(cause => {
          throw new WorkerTrouble(cause)
        })
      onProgress(bytes.length)
      if (offset < total) continue
      let from = 0
      return runs.map(size => ({ name, size, offset: (from += size) - size }))
    }
  }

  async close(): Promise<void> {
    for (const { rpc } of this.peers.values()) await rpc.then(one => one.close()).catch(() => {})
  }
}
