/** A farm, its balancers and its clients in virtual time, on one Ethernet made of two switches. */

import { World, type WorldOptions } from '../../../lab/sim/world.ts'
import { checkNodeConfig } from '../../../node/config/config.ts'
import type { NodeConfigInput } from '../../../node/config/schema.ts'
import type { Features } from '../../../node/features.ts'
import type { Node } from '../../../node/node.ts'
import type { ProductConfigInput } from '../../shared/product-types.ts'

/** Nodes per switch. */
const PER_SWITCH = 60

/** The virtual address. */
export const VIRTUAL = '10.0.0.200'

export const serverAddress = (number: number): string => `10.0.0.${number}`

export type FarmNode = Partial<ProductConfigInput> & { readonly link?: object }

export class FarmWorld<Made extends Node = Node> {
  readonly world: World<Made>
  private readonly usedPorts = [0, 0]

  constructor(features: Features, options: WorldOptions = {}) {
    this.world = new World(features, options)
  }

  private start(name: string, more: object): Promise<Made> {
    const config = { version: 1, name, from: 'anyone', arena: { size: '4MiB' }, control: false, ...more }
    return this.world.start(checkNodeConfig(this.world.features, config as unknown as NodeConfigInput))
  }

  /** Creates the two switches with all their ports. */
  async begin(): Promise<void> {
    const plug = (number: number, index: number) => ({
      name: `p${index}`,
      driver: 'wire',
      wire: `w${number}.${index}`,
      ethernet: true,
    })
    for (const number of [0, 1]) {
      const links = Array.from({ length: PER_SWITCH }, (_, index) => plug(number, index))
      const trunk = { name: 'trunk', driver: 'wire', wire: 'trunk', ethernet: true }
      await this.start(`switch${number}`, { kind: 'switch', links: [...links, trunk] })
    }
  }

  /** Adds a node to the Ethernet. */
  add(name: string, address: string, { link = {}, ...more }: FarmNode = {}): Promise<Made> {
    const number = this.usedPorts[0]! < PER_SWITCH ? 0 : 1
    const wire = `w${number}.${this.usedPorts[number]!++}`
    const eth0 = { name: 'eth0', driver: 'wire', wire, ethernet: true, addresses: [`${address}/24`], ...link }
    return this.start(name, { links: [eth0], ...more })
  }
}
