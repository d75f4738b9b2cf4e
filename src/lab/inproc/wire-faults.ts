/** Faults on the wires of a single-process lab: each end has the module `impair` for the packets that it sends. */

import type { Node } from '../../node/node.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { AnyQueue, Stream } from '../../stack/streams/index.ts'
import { checkPartition, groupOf, type Partition } from '../file/partition.ts'
import type { ImpairInput } from '../file/schema.ts'
import type { Topology } from '../file/topology.ts'
import { type PlannedWire, wireLinkName } from './inproc-wiring.ts'

const IMPAIR = 'impair'

/** The state of the links in a single-process lab. */
export interface WireStatus {
  /** Impairments by link name. */
  readonly impaired: Readonly<Record<string, ImpairInput>>
  readonly down: readonly string[]
  readonly partition: Partition | null
}

export class WireFaults {
  private readonly topology: Topology
  private readonly wires: readonly PlannedWire[]
  private readonly nodeOf: (name: string) => Node | null
  /** Impairments by link name. Unimpaired links have no entry. */
  private readonly impaired = new Map<string, ImpairInput>()
  /** Cut links by name, each with the node whose packets are dropped, or null for all. */
  private readonly down = new Map<string, string | null>()
  private partition: Partition | null = null
  /** For each wire end, the read queue of the `impair` instance that {@link applyTo} installed; null for none. */
  private readonly instances = new WeakMap<Stream, AnyQueue | null>()

  /** @param nodeOf - finds a node by name; null if it is not running */
  constructor(topology: Topology, wires: readonly PlannedWire[], nodeOf: (name: string) => Node | null) {
    this.topology = topology
    this.wires = wires
    this.nodeOf = nodeOf
    for (const link of topology.links) if (link.impair !== null) this.impaired.set(link.name, link.impair)
  }

  /** @param impair - null removes the impairment @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
  impair(link: string, impair: ImpairInput | null): void {
    this.mustBeLink(link)
    this.down.delete(link)
    if (impair === null) this.impaired.delete(link)
    else this.impaired.set(link, impair)
    this.apply()
  }

  /** @param from - drop only the packets that this node sends @throws StackError `ERR_NOT_FOUND` */
  setLink(link: string, state: 'up' | 'down', from: string | null = null): void {
    this.mustBeLink(link)
    if (state === 'down') this.down.set(link, from)
    else this.down.delete(link)
    this.apply()
  }

  /** @param groups - null heals the partition @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_FOUND` */
  setPartition(groups: Partition | null): void {
    if (groups !== null) {
      const unknown = groups.flat().find(name => !this.topology.nodes.some(node => node.name === name))
      if (unknown !== undefined) throw new StackError('ERR_NOT_FOUND', `there is no node ${unknown}`)
      checkPartition(this.topology, groups)
    }
    this.partition = groups
    this.apply()
  }

  status(): WireStatus {
    const { impaired, down, partition } = this
    return { impaired: Object.fromEntries(impaired), down: [...down.keys()], partition }
  }

  private mustBeLink(name: string): void {
    if (!this.topology.links.some(link => link.name === name))
      throw new StackError('ERR_NOT_FOUND', `the lab ${this.topology.name} has no link ${name}`)
  }

  /** Applies the current faults to all wire ends, including those of a node that has just started. */
  apply(): void {
    for (const wire of this.wires) {
      const [one, two] = wire.nodes.map(name => groupOf(this.partition, name))
      const down = this.down.get(wire.link.name)
      const impair = this.impaired.get(wire.link.name) ?? null
      for (const name of wire.nodes) {
        const isCut = one !== two || down === null || down === name
        this.applyTo(wire, name, isCut ? { ...impair, partition: true } : impair)
      }
    }
  }

  private applyTo(wire: PlannedWire, name: string, impair: ImpairInput | null): void {
    const end = this.nodeOf(name)?.links.get(wireLinkName(this.wires, wire, name))
    if (end === undefined) return
    const { stream } = end
    const there = this.instanceAt(stream, wire)
    const options = { ...impair, direction: 'out' }
    if (there !== null && impair !== null) there.info.configure?.(there, { ...options, reset: true })
    else if (there !== null) stream.remove(there)
    else if (impair !== null) stream.insert(IMPAIR, options, stream.bottom.next!)
    this.instances.set(stream, impair === null ? null : (there ?? stream.bottom.next))
  }

  /**
   * Finds the lab's own "impair" instance at a wire end, among any that the user pushed. The lab's is the lowest, so no
   * packet bypasses it.
   */
  private instanceAt(stream: Stream, { link }: PlannedWire): AnyQueue | null {
    const known = this.instances.get(stream)
    if (known !== undefined) return known?.removed === true ? null : known
    // A node starts with the impairments that the lab file sets for its links.
    const lowest = stream.bottom.next!
    return link.impair !== null && lowest.info.name === IMPAIR ? lowest : null
  }
}
