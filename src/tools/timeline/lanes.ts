/** The lanes of a timeline by number: 0 is the lab's own, and the nodes follow in the order of the outline. */

import type { Outline } from '../../node/watch/entries.ts'
import { LAB_LANE } from './api-types.ts'
import { isKernelNode } from './outline-capabilities.ts'

const LOOPBACK = /^(127\.|::1$)/

export class Lanes {
  readonly names: readonly string[]
  private readonly byName: ReadonlyMap<string, number>
  private readonly byAddress = new Map<string, number>()
  private readonly kernels: ReadonlySet<number>

  constructor(outline: Outline) {
    const { nodes } = outline
    this.kernels = new Set(nodes.flatMap((node, at) => (isKernelNode(outline, node) ? at + 1 : [])))
    this.names = [LAB_LANE, ...nodes.map(({ name }) => name)]
    this.byName = new Map(nodes.map(({ name }, at) => [name, at + 1]))
    for (const [at, { addresses }] of nodes.entries())
      for (const address of new Set(addresses))
        this.byAddress.set(address, this.byAddress.has(address) ? 0 : at + 1)
  }

  /** @returns 0 for a name that no node has */
  ofNode(name: string): number {
    return this.byName.get(name) ?? 0
  }

  /** @returns 0 for an address that no node has, or several */
  ofAddress(address: string): number {
    return this.byAddress.get(address) ?? 0
  }

  /** True for an address of a host that runs on the kernel's stack. */
  isKernelAddress(address: string): boolean {
    return this.kernels.has(this.ofAddress(address))
  }

  /** The node that has an address, or else the address. */
  nameOf(address: string): string {
    const lane = this.ofAddress(address)
    return lane === 0 ? address : this.names[lane]!
  }

  /** Node and port of an end of a connection that `node` has sampled: "n1:7400". */
  endName(node: string, endpoint: string): string {
    const colon = endpoint.lastIndexOf(':')
    const address = endpoint.slice(0, colon).replace(/^\[|\]$/g, '')
    return `${LOOPBACK.test(address) ? node : this.nameOf(address)}${endpoint.slice(colon)}`
  }
}
