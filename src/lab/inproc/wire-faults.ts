/** Faults on the wires of a single-process lab: each end has the module `impair` for the packets that it sends. */

import { cutWires } from '../../node/links/carrier.ts'
import type { Node } from '../../node/node.ts'
import { StackError } from '../../stack/base/errors.ts'
import { SharedNumber } from '../../stack/base/shared-number.ts'
import { checkQueues, customQueuesOf } from '../../stack/module/impair/disciplines.ts'
import type { Impair } from '../../stack/module/impair/impair.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import type { AnyQueue } from '../../stack/streams/module.ts'
import type { Queue } from '../../stack/streams/queue.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { showsOpening } from '../file/deferring.ts'
import type { FaultState } from '../file/events/differences.ts'
import { checkPartition, groupOf, type Partition } from '../file/events/partition.ts'
import type { TrafficFault, TrafficSelector } from '../file/events/traffic.ts'
import {
  impairOf,
  impairSteps,
  randomStreamOf,
  rateOf,
  SegmentRates,
  withImpairment,
} from '../file/impairments.ts'
import { type PlannedWire, wireLinkName, wiresAt } from '../file/inproc-wiring.ts'
import type { ImpairInput } from '../topology/schema.ts'
import { hasCable, withStackedCuts } from '../topology/stacked-links.ts'
import type { LabEvent, LabLink, Topology } from '../topology/topology.ts'
import { impairInFlight, waitForInFlight } from './in-flight.ts'
import { applyTraffic, withTrafficEvent } from './wire-traffic.ts'

const IMPAIR = 'impair'

/** The state of the links in a single-process lab. */
export interface WireStatus {
  /** Impairments by link name. */
  readonly impaired: Readonly<Record<string, ImpairInput>>
  /** The directions with impairments of their own, by link name; absent for none. */
  readonly impairedFrom?: Readonly<Record<string, NonNullable<LabLink['impairFrom']>>>
  readonly down: readonly string[]
  readonly partition: Partition | null
}

export class WireFaults {
  private topology: Topology
  private wires: readonly PlannedWire[]
  private readonly nodeOf: (name: string) => Node | null
  /** The links with their current impairments, by name. */
  private readonly links: Map<string, LabLink>
  private readonly rates = new SegmentRates()
  /** A member of a segment has a wire to each other member, but only one `limit`. */
  private readonly fills = new Map<string, SharedNumber>()
  /** Number of times that each node has started again. Its links must not repeat their losses. */
  private readonly restarts = new Map<string, number>()
  /** Cut links by name, each with the node whose packets are dropped, or null for all. */
  private readonly down = new Map<string, string | null>()
  private partition: Partition | null = null
  private traffic: readonly TrafficFault[] = []
  /** The links whose wires have been changed since the start. A wire that opens later must catch up. */
  private readonly changed = new Set<LabLink['name']>()
  /** For each wire end, the read queue of the `impair` instance that {@link applyTo} installed; null for none. */
  private readonly instances = new WeakMap<Stream, AnyQueue | null>()

  /** @param nodeOf - finds a node by name; null if it is not running */
  constructor(topology: Topology, wires: readonly PlannedWire[], nodeOf: (name: string) => Node | null) {
    this.topology = topology
    this.wires = wires
    this.nodeOf = nodeOf
    this.links = new Map(topology.links.map(link => [link.name, link]))
  }

  /** Accepts further nodes and links. The faults stay. */
  grow(topology: Topology, wires: readonly PlannedWire[]): void {
    this.topology = topology
    this.wires = wires
    for (const link of topology.links) if (!this.links.has(link.name)) this.links.set(link.name, link)
  }

  /** @param impair - null removes the impairment @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
  impair(link: string, impair: ImpairInput | null, from?: string): void {
    const options = parseImpairOptions(impair)
    for (const { node } of this.link(link).ends) {
      const runtime = this.nodeOf(node)?.runtime
      if (runtime !== undefined) checkQueues(options, customQueuesOf(runtime))
    }
    // Reading `links` opens all wires.
    if (showsOpening(impair)) for (const { node } of this.link(link).ends) void this.nodeOf(node)?.links
    this.links.set(link, withImpairment(this.link(link), impair, from))
    this.applyToLink(link)
  }

  /** @param from - only for the packets that this node sends */
  restartTrace(link: string, from?: string): void {
    for (const wire of this.wires.filter(one => one.link.name === link))
      for (const name of wire.nodes.filter(one => one === (from ?? one))) {
        const end = this.nodeOf(name)?.openLinks.get(wireLinkName(wire, name))
        const instance: Queue<Impair> | null = end ? this.instanceAt(end.stream, wire, name) : null
        instance?.state.restartTrace('out')
      }
  }

  /** @param from - drop only the packets that this node sends @throws StackError `ERR_NOT_FOUND` */
  setLink(link: string, state: 'up' | 'down', from: string | null = null): void {
    this.link(link)
    if (state === 'down') this.down.set(link, from)
    else this.down.delete(link)
    this.applyToLink(link)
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

  /** @param event - `cut`, `join`, `impair` or `clear` @throws StackError `ERR_BAD_CONFIG` */
  changeTraffic(traffic: TrafficSelector, event: LabEvent): void {
    const node = this.nodeOf(traffic.node)
    this.traffic = withTrafficEvent(this.traffic, traffic, event, node)
    if (node !== null) applyTraffic(this.topology, this.wires, this.traffic, node)
  }

  state(): Omit<FaultState, 'nodes'> {
    const cuts = [...this.down].map(([link, from]) => ({ link, from: from ?? undefined }))
    const { partition, traffic } = this
    return { links: [...this.links.values()], cuts, partition, ...(traffic.length > 0 && { traffic }) }
  }

  status(): WireStatus {
    const links = [...this.links.values()]
    const impaired = Object.fromEntries(links.flatMap(({ name, impair }) => (impair ? [[name, impair]] : [])))
    const from = links.flatMap(({ name, impairFrom }) => (impairFrom ? [[name, impairFrom]] : []))
    const directions = from.length > 0 && { impairedFrom: Object.fromEntries(from) }
    return { impaired, ...directions, down: [...this.down.keys()], partition: this.partition }
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  link(name: string): LabLink {
    const link = this.links.get(name)
    if (link !== undefined) return link
    throw new StackError('ERR_NOT_FOUND', `the lab ${this.topology.name} has no link ${name}`)
  }

  /** Applies the current faults to all wires of some links. */
  private apply(wires = this.wires): void {
    for (const { link } of wires) this.changed.add(link.name)
    this.applyToEnds(wires)
  }

  /** Applies the current faults to the end of a deferred wire that has just opened. */
  opened(wire: PlannedWire, node: Node): void {
    if (this.changed.has(wire.link.name)) this.applyToEnds([wire], node)
  }

  /** @param only - the node whose ends are meant, even if it is stopping; by default all that run */
  private applyToEnds(wires: readonly PlannedWire[], only?: Node): void {
    const cut = withStackedCuts(
      this.topology,
      [...this.down].flatMap(([name, from]) => (from === null ? name : [])),
    )
    for (const wire of wires) {
      const [one, two] = wire.nodes.map(name => groupOf(this.partition, name))
      const down = this.down.get(wire.link.name)
      for (const name of only === undefined ? wire.nodes : [only.name]) {
        const impair = impairOf(this.link(wire.link.name), name)
        const isCut = one !== two || cut.has(wire.link.name) || down === name
        const node = only ?? this.nodeOf(name)
        const end = node?.openLinks.get(wireLinkName(wire, name))
        node?.network.setCut?.(wireLinkName(wire, name), cut.has(wire.link.name))
        if (end !== undefined) cutWires[cut.has(wire.link.name) ? 'add' : 'delete'](end.stream)
        this.applyTo(wire, name, isCut ? { ...impair, partition: true } : impair, only)
      }
    }
  }

  /** Applies the current faults to a node that has started again. */
  restarted(node: string): void {
    this.restarts.set(node, (this.restarts.get(node) ?? 0) + 1)
    this.applyToEnds(wiresAt(this.wires, node))
    const running = this.traffic.some(fault => fault.node === node) ? this.nodeOf(node) : null
    if (running !== null) applyTraffic(this.topology, this.wires, this.traffic, running)
  }

  /** Other links are left alone, unless they are stacked, since a cut reaches up and down. */
  private applyToLink(name: string): void {
    this.apply(
      this.wires.filter(({ link }) => link.name === name || !hasCable(link) || link.upper !== undefined),
    )
  }

  /** Makes the wires of each segment share its rate, which no node file can say. */
  shareRates(): void {
    this.apply(
      this.wires.filter(
        ({ link }) =>
          link.kind === 'segment' && impairSteps(this.link(link.name)).some(([impair]) => rateOf(impair)),
      ),
    )
  }

  /** A rate is shared as a time, so a node whose clock drifts gets a segment's rate to itself. */
  noteSkew(node: string): void {
    this.rates.unshared.add(node)
    this.shareRates()
  }

  private applyTo(wire: PlannedWire, name: string, impair: ImpairInput | null, own?: Node): void {
    const endOf = (node: string) =>
      (node === own?.name ? own : this.nodeOf(node))?.openLinks.get(wireLinkName(wire, node))
    const peer = endOf(wire.nodes.find(node => node !== name)!)
    if (peer !== undefined) impairInFlight(peer.stream, impair)
    const end = endOf(name)
    if (end === undefined) return
    const { stream } = end
    const isNew = !this.instances.has(stream)
    const there = this.instanceAt(stream, wire, name)
    const starts = this.restarts.has(name) ? `, restart ${this.restarts.get(name)}` : ''
    const options = {
      ...impair,
      direction: 'out',
      randomStream: randomStreamOf(this.topology, wire.link, name) + starts,
    }
    const medium = impair && this.rates.mediumFor(this.link(wire.link.name), name)
    if (there !== null && impair !== null) there.state.change(parseImpairOptions(options), medium)
    else if (there !== null) stream.remove(there)
    else if (impair !== null) stream.insert(IMPAIR, options, stream.bottom.next!)
    const instance: Queue<Impair> | null = impair === null ? null : (there ?? stream.bottom.next)
    this.instances.set(stream, instance)
    if (instance === null) return
    if (medium === null) return isNew && peer ? waitForInFlight(instance.state, peer.stream) : undefined
    if (there === null) instance.state.out.shareRate(medium)
    const member = `${wire.link.name} ${name}`
    instance.state.out.shareLimit(this.fills.getOrInsertComputed(member, () => new SharedNumber()))
  }

  /**
   * Finds the lab's own "impair" instance at a wire end, among any that the user pushed. The lab's is the lowest, so no
   * packet bypasses it.
   */
  private instanceAt(stream: Stream, { link }: PlannedWire, node: string): AnyQueue | null {
    const known = this.instances.get(stream)
    if (known !== undefined) return known?.removed === true ? null : known
    // A node starts with the impairments that the lab file sets for its links.
    const lowest = stream.bottom.next!
    return impairOf(link, node) !== null && lowest.info.name === IMPAIR ? lowest : null
  }
}
