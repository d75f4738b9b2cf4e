/** Services by name, for programs on a node: they are known as soon as their store can be reached. */

import { delay } from '../../base/delay.ts'
import type { StoreClient } from '../../store/client/client.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { ServiceContext } from '../declaration.ts'
import { Names } from './names.ts'

interface NamesConfig {
  readonly ttlMs: number
  /** Services of this node and their ports. */
  readonly announce: Readonly<Record<string, number>>
}

/** Between two attempts to announce a service. */
const RETRY_MS = 5_000

export class NodeNames {
  readonly names: Names
  readonly store: StoreClient
  /** The node's label: the name of its instances. */
  readonly label: string
  /** Resolves when others find the services of the configuration. */
  readonly announced: Promise<unknown>
  private isClosed = false

  constructor(
    { ttlMs, announce }: NamesConfig,
    { host, name, addresses }: ServiceContext,
    store: StoreClient,
  ) {
    const { runtime } = host
    this.store = store
    this.label = labelOf(name)
    this.names = new Names(this.store, runtime, {
      ...{ name: this.label, ttlMs },
      addresses,
      onEvent: (level, event, text) => runtime.event(level, event, text),
    })
    this.announced = Promise.all(
      Object.entries(announce).map(([service, at]) => this.announce(runtime, service, at)),
    )
  }

  /** The store may come later than this node. */
  private async announce(runtime: Runtime, service: string, port: number): Promise<void> {
    while (!this.isClosed)
      try {
        await this.names.register(service, { port })
        return
      } catch (error) {
        if (this.isClosed) return
        runtime.event('warn', 'names.not-announced', `${service}: ${(error as Error).message}`)
        await delay(runtime, RETRY_MS)
      }
  }

  async close(): Promise<void> {
    this.isClosed = true
    await this.names.close()
  }
}

/** The name of a node, as one that DNS knows, too: `Build_7` is `build-7`. */
export const labelOf = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-|-$/g, '') || 'node'
