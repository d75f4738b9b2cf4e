/** Fetches map output from other workers. */
import { StackError } from '../../../stack/base/errors.ts'
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import { MAPREDUCE_PORT } from './limits.ts'
import { type Chunk, type Made, MapreduceV1Client, type Order } from './mapreduce-types.ts'
import { WorkerTrouble } from './worker-trouble.ts'
import type { Work, Workplace } from './workplace.ts'

const TIMEOUT_MS = 5_000

/** Sorted lines in a file of this worker. */
export interface FilePart {
  readonly name: string
  readonly offset: number
  readonly size: number
}

interface ShufflePlace {
  readonly host: SocketHost
  readonly place: Workplace
  readonly port?: number
}

export class Shuffle {
  private readonly given: ShufflePlace
  /** Clients of other workers, by address. They stay connected for the next task. */
  private readonly clients = new Map<string, Promise<RpcClient>>()

  constructor(given: ShufflePlace) {
    this.given = given
  }

  private connect(address: string): Promise<RpcClient> {
    const { host, port = MAPREDUCE_PORT } = this.given
    let client = this.clients.get(address)
    if (client === undefined) {
      client = RpcClient.connect(host, {
        address,
        port,
        transport: 'tcp',
        lazy: true,
        timeoutMs: TIMEOUT_MS,
        serverRule: 'mapreduce',
      })
      this.clients.set(address, client)
    }
    return client
  }

  /**
   * @param name - name of the destination file
   * @throws WorkerTrouble if this worker cannot store the data; other errors if the map output is lost, or its worker does not answer
   */
  async copy(
    { job, secret, task }: Order,
    { address, attempt }: Made,
    name: string,
    { signal, onProgress }: Pick<Work, 'signal' | 'onProgress'>,
  ): Promise<FilePart[]> {
    const client = new MapreduceV1Client(await this.connect(address))
    const ask = (offset: number): Promise<Chunk> => {
      const chunk = client.fetch({ job, secret, attempt, part: task, offset }, { signal })
      chunk.catch(() => {})
      return chunk
    }
    let next = ask(0)
    for (let offset = 0; ; ) {
      const { isThere, runs, bytes } = await next
      const total = runs.reduce((sum, size) => sum + size, 0)
      if (!isThere || (bytes.length === 0 && offset < total))
        throw new StackError('ERR_NOT_FOUND', 'the output of a map task is lost')
      offset += bytes.length
      // Fetch the next piece while this one is written.
      if (offset < total) next = ask(offset)
      if (bytes.length > 0)
        await this.given.place.append(name, bytes).catch(cause => {
          throw new WorkerTrouble(cause)
        })
      onProgress(bytes.length)
      if (offset < total) continue
      let from = 0
      return runs.map(size => ({ name, size, offset: (from += size) - size }))
    }
  }

  async close(): Promise<void> {
    for (const client of this.clients.values()) await client.then(one => one.close()).catch(() => {})
  }
}
