/** Faults on the wires of a single-process lab: each end has the module `impair` for the packets that it sends. */
import { StackError } from '../base/errors.ts'
import type { Node } from '../node/node.ts'
import type { AnyQueue, Stream } from '../streams/index.ts'
import { type PlannedWire, wireLinkName } from './inproc-wiring.ts'
import { checkPartition, groupOf, type Partition } from './partition.ts'
import type { ImpairInput } from './schema.ts'
import type { Topology } from './topology.ts'

const IMPAIR = 'impair'

/** How the links of a lab in one process are. */
export interface WireStatus {
  /** By the name of the link. */
  readonly impaired: Readonly<Record<string, ImpairInput>>
  readonly down: readonly string[]
  readonly partition: Partition | null
}

export class WireFaults {
  private readonly topology: Topology
  private readonly wires: readonly PlannedWire[]
  private readonly nodeOf: (name: string) => Node | null
  /** By the name of the link; absent is nothing. */
  private readonly impaired = new Map<string, ImpairInput>()
  /** By the name of the link: whose packets are lost, null for all. */
  private readonly down = new Map<string, string | null>()
  private partition: Partition | null = null
  /** The read queue of the instance that {@link applyTo} left at each end; null for none. */
  private readonly instances = new WeakMap<Stream, AnyQueue | null>()

  /** @param nodeOf - null for one that does not run */
  constructor(topology: Topology, wires: readonly PlannedWire[], nodeOf: (name: string) => Node | null) {
    this.topology = topology
    this.wires = wires
    this.nodeOf = nodeOf
    for (const link of topology.links) if (link.impair !== null) this.impaired.set(link.name, link.impair)
  }

  /** @param impair - null mends the link @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
  impair(link: string, impair: ImpairInput | null): void {
    this.mustBeLink(link)
    this.down.delete(link)
    if (impair === null) this.impaired.delete(link)
    else this.impaired.set(link, impair)
    this.apply()
  }

  /** @param from - only what this node sends is lost @throws StackError `ERR_NOT_FOUND` */
  setLink(link: string, state: 'up' | 'down', from: string | null = null): void {
    this.mustBeLink(link)
    if (state === 'down') this.down.set(link, from)
    else this.down.delete(link)
    this.apply()
  }

  /** @param groups - null heals @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_FOUND` */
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

  /** Makes the ends what they are to be; of a node that has just started, too. */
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

  /** The lab's instance at an end; its user may have pushed others. It stands lowest, so that nothing gets past it. */
  private instanceAt(stream: Stream, { link }: PlannedWire): AnyQueue | null {
    const known = this.instances.get(stream)
    if (known !== undefined) return known?.removed === true ? null : known
    // A node starts with what the lab file says of its links.
    const lowest = stream.bottom.next!
    return link.impair !== null && lowest.info.name === IMPAIR ? lowest : null
  }
}
