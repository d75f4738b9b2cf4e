/** Service naming for programs on a node. Names become available once their store is reachable. */

import { preferLinksUp } from '../../../distributed/serving/served-address.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import type { ServiceContext } from '../../../node/services/declaration.ts'
import { delay } from '../../../stack/base/delay.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Names } from './names.ts'

interface NamesConfig {
  readonly ttlMs: number
  /** Services of this node and their ports. */
  readonly announce: Readonly<Record<string, number>>
}

/** Delay between attempts to announce a service, in ms. */
const RETRY_MS = 5_000

export class NodeNames {
  readonly names: Names
  readonly store: StoreClient
  /** The node's label: the name of its instances. */
  readonly label: string
  /** Resolves once the configured services are registered. */
  readonly announced: Promise<unknown>
  private isClosed = false

  constructor({ ttlMs, announce }: NamesConfig, context: ServiceContext, store: StoreClient) {
    const { host, name, network, announcedAddresses } = context
    const { runtime } = host
    this.store = store
    this.label = toDnsLabel(name)
    this.names = new Names(this.store, runtime, {
      name: this.label,
      ttlMs,
      addresses: () => preferLinksUp(network, announcedAddresses()),
      onEvent: (level, event, text) => runtime.event(level, event, text),
    })
    this.announced = Promise.all(
      Object.entries(announce).map(([service, at]) => this.announce(runtime, service, at)),
    )
  }

  /** Registers a service, with retries: the store may start later than this node. */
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

/** Converts a node name to a DNS label: `Build_7` becomes `build-7`. */
export const toDnsLabel = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-|-$/g, '') || 'node'
