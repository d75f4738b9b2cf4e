import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { StoreService } from '../../src/distributed/store/server/service.ts'
import { Store, type StoreOptions } from '../../src/distributed/store/server/store.ts'
import type { NodeConfig, NodeConfigInput } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import type { Clock } from '../../src/stack/base/time.ts'
import type { Timers } from '../../src/stack/base/timers.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'

/** A machine with a store on it. */
export class Site {
  readonly world: World
  readonly disk
  store!: Store
  client!: StoreClient
  time!: { clock: Clock; timers: Timers }
  private readonly random: Prng

  constructor(seed = 1) {
    this.world = new World({ seed })
    this.disk = this.world.machine('n1').disk
    this.random = new Prng(seed)
  }

  /** Starts the program, or starts it again. */
  async open(more: Partial<StoreOptions> = {}): Promise<void> {
    const { world, random } = this
    const machine = world.machine('n1')
    const { clock } = machine
    const timers = createTimers(machine)
    const disk = more.disk ?? this.disk.mount()
    const place = { disk, folder: '/s', name: 's1', found: true, segmentBytes: 16_384 }
    this.store = await world.until(Store.open({ ...place, random, clock, timers, ...more }))
    this.time = { clock, timers }
    this.client = new StoreClient(new StoreService(() => this.store, 's1', this.time))
  }
}

/** `n1`, `n2` and so on have a store each, at 10.0.N.2; a router joins them, on which programs run. */
export function storeConfig(number: number, limits = {}, more = {}): NodeConfig {
  return configOf({
    name: `n${number}`,
    links: [wireTo(number, `10.0.${number}.2/24`)],
    routes: [{ to: '0.0.0.0/0', via: `10.0.${number}.1` }],
    services: { store: { directory: '/store', limits, ...more } },
  })
}

/** All of them have one store. */
export const memberConfig = (number: number, more = {}): NodeConfig =>
  storeConfig(number, {}, { replicated: true, snapshotBytes: 8_000, segmentBytes: 16_384, ...more })

/** Where the store of {@link memberConfig} is. */
export const place = (member: number): { readonly address: string; readonly port: number } => ({
  address: `10.0.${member}.2`,
  port: STORE_PORT,
})

export function routerConfig(stores: number): NodeConfig {
  const links = Array.from({ length: stores }, (_, i) => wireTo(i + 1, `10.0.${i + 1}.1/24`))
  return configOf({ name: 'router', links, forwarding: true })
}

const wireTo = (number: number, address: string): object => ({
  name: `eth${number}`,
  driver: 'wire',
  wire: `w${number}`,
  addresses: [address],
})

const configOf = (more: object): NodeConfig =>
  checkNodeConfig({
    version: 1,
    arena: { size: '8MiB' },
    control: false,
    from: 'anyone',
    ...more,
  } as unknown as NodeConfigInput)

export const text = (value: Uint8Array | null | undefined): string | null =>
  value == null ? null : new TextDecoder().decode(value)
