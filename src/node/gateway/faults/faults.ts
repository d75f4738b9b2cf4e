/** Faults by destination. On a guest's node `impair` also takes `to`, and its directions are the program's. */

import { isDeepStrictEqual } from 'node:util'
import { formatAddress } from '../../../stack/base/address/address.ts'
import { IPPROTO_TCP, IPPROTO_UDP, SYN } from '../../../stack/base/wire.ts'
import { Impair, impairModule, mustBeLink } from '../../../stack/module/impair/impair.ts'
import { IMPAIR_DEFAULTS, parseImpairOptions } from '../../../stack/module/impair/impair-options.ts'
import { PacketCursor } from '../../../stack/packet/reader.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import type { Queue } from '../../../stack/streams/queue.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import type { FlowDecider } from '../decide.ts'
import type { LinkLoopback } from '../loopback/loopback.ts'
import { loopbackDestinations } from '../loopback/loopback-ports.ts'
import type { DialedAddress } from '../names/destinations.ts'
import type { GatewayNames } from '../names/names.ts'
import { type DestinationRule, HOST_NAME, matchesRules } from '../rules/rules.ts'
import type { GatewayPart } from '../types.ts'
import { type GatewayFault, parseDestinations, readFaults } from './fault-options.ts'
import { flowOpenedBy, UndecidedPackets } from './undecided-packets.ts'

/** The gateway starts after the faults, and before the first packet. */
type GatewayOfLink = () => { readonly names: GatewayNames; readonly decider: FlowDecider }

/** State that the faults of one link share. */
interface FaultContext {
  readonly gateway: GatewayOfLink
  /** Null where the link leads to no guest. */
  readonly loopback: LinkLoopback | null
  /** Called when a fault has got other destinations, or has closed. */
  onChange(): void
  /** Called before a fault's values end. */
  onEnd(fault: DestinationImpair): void
}

/** Number of flows for which a fault remembers whether they match, as a power of two. */
const FLOW_BITS = 12
/** Words that identify a flow: four for the address, one for the ports, one for protocol and family. */
const KEY_WORDS = 6

const packet = new PacketCursor()
const key = new Int32Array(KEY_WORDS)

export class DestinationImpair extends Impair {
  /** Name of the fault in warnings. */
  label = 'impair'
  /** An event has replaced the fault, so it takes no new packets. */
  isSuspended = false
  to = '*'
  hasMatched = false
  /** The destinations that also match the program's own loopback. */
  loopbackRules: readonly DestinationRule[] = []
  private rules: readonly DestinationRule[] = []
  private readonly context: FaultContext
  private readonly keys = new Int32Array(KEY_WORDS << FLOW_BITS)
  private readonly matched = new Uint8Array(1 << FLOW_BITS)
  /** Version of the gateway's destinations for which `matched` holds. */
  private version = 0
  /** Verdict that the packet which was matched last must wait for. */
  private verdict: Promise<unknown> | null = null
  readonly undecided: UndecidedPackets

  constructor(q: Queue<Impair>, context: FaultContext, options: unknown) {
    mustBeLink(q)
    super(q, IMPAIR_DEFAULTS, q)
    this.context = context
    this.undecided = new UndecidedPackets(q as Queue<unknown>, mp => this.fromProgram(mp))
    this.configure(options)
  }

  configure(options: unknown): void {
    const { to = this.to, ...values } = (options ?? {}) as Record<string, unknown>
    const rules = parseDestinations(String(to))
    const { context } = this
    const next = parseImpairOptions(values, this.options)
    if (String(to) !== this.to || !isDeepStrictEqual(next, this.options)) {
      context.onEnd(this)
      this.keys.fill(0)
      this.hasMatched = false
    }
    this.change(next)
    this.to = String(to)
    this.rules = rules
    this.loopbackRules =
      context.loopback === null ? [] : loopbackDestinations(this.to, context.loopback.kernel)
    context.onChange()
  }

  fromProgram(mp: Mblk): void {
    this.undecided.release()
    this.verdict = null
    const mayWait =
      this.to !== '*' && mp.type === M_DATA && !this.out.idle && this.context.gateway().decider.hasFunction
    if (mayWait) this.appliesTo(mp, true)
    if (this.verdict === null) impairModule.read!.put!(this.q, mp)
    else this.undecided.hold(mp, this.verdict)
  }

  /** Matching allocates, so its result is kept for the flow. */
  override appliesTo(mp: Mblk, isOut: boolean): boolean {
    if (this.isSuspended || !super.appliesTo(mp, isOut)) return false
    if (this.to === '*') return this.appliesToAll(mp)
    packet.read(mp, false)
    if (packet.family === 0) return false
    const { version } = this.context.gateway().names.destinations
    if (version !== this.version) this.keys.fill(0)
    this.version = version
    const slot = readKey(isOut)
    let isKnown = (packet.tcpFlags & SYN) === 0
    for (let i = 0; i < KEY_WORDS; i++) {
      isKnown &&= this.keys[slot * KEY_WORDS + i] === key[i]
      this.keys[slot * KEY_WORDS + i] = key[i]!
    }
    if (!isKnown) this.matched[slot] = Number(this.matches(mp, isOut))
    if (this.verdict !== null) this.keys.fill(0, slot * KEY_WORDS, (slot + 1) * KEY_WORDS)
    return this.matched[slot] === 1
  }

  private appliesToAll(mp: Mblk): boolean {
    if (this.context.loopback?.isOwn(mp)) return false
    if (this.hasMatched) return true
    // The guest's kernel sends multicast by itself, which the gateway drops anyway.
    packet.read(mp, false)
    this.hasMatched = packet.u8(packet.destinationAt) < (packet.family === 4 ? 224 : 255)
    return true
  }

  private matches(mp: Mblk, isOut: boolean): boolean {
    const address = formatAddress((isOut ? packet.destination() : packet.source())!)
    const port = Math.max(0, isOut ? packet.destinationPort : packet.sourcePort)
    const protocol =
      packet.protocol === IPPROTO_TCP ? 'tcp' : packet.protocol === IPPROTO_UDP ? 'udp' : 'icmp'
    const destination: DialedAddress = { protocol, address, port }
    const isMatch = this.context.loopback?.isOwn(mp)
      ? matchesRules(this.loopbackRules, { ...destination, names: [HOST_NAME] })
      : this.matchesOutside(destination, isOut)
    this.hasMatched ||= isMatch
    return isMatch
  }

  private matchesOutside(destination: DialedAddress, isOut: boolean): boolean {
    const { rules } = this
    const { names, decider } = this.context.gateway()
    if (names.destinations.matches(rules, destination)) return true
    const flow =
      isOut &&
      names.destinations.mayMatchLater(rules, destination.address) &&
      flowOpenedBy(packet, destination)
    this.verdict = flow ? decider.decideEarly(flow) : null
    return false
  }
}

/** Fills `key` from `packet`, alike for both directions. @returns the flow's slot */
function readKey(isOut: boolean): number {
  const { family, sourcePort, destinationPort } = packet
  const at = isOut ? packet.destinationAt : packet.sourceAt
  for (let i = 0; i < 4; i++) key[i] = i === 0 || family === 6 ? packet.i32(at + 4 * i) : 0
  key[4] = isOut ? (sourcePort << 16) | destinationPort : (destinationPort << 16) | sourcePort
  key[5] = (packet.protocol << 8) | family
  let hash = 0
  for (let i = 0; i < KEY_WORDS; i++) hash = Math.imul(hash ^ key[i]!, 0x9e3779b1)
  return hash >>> (32 - FLOW_BITS)
}

/** The faults on a guest's link. Each is one instance of `impair`, so a link without faults pays nothing. */
export class LinkFaults implements GatewayPart {
  /** Those of each fault are in the plumbing. */
  readonly counters = {}
  private readonly link: Stream
  private readonly loopback: LinkLoopback | null
  private isClosed = false
  private extraDiverted: readonly DestinationRule[] = []

  constructor(link: Stream, gateway: GatewayOfLink, loopback: LinkLoopback | null = null) {
    this.link = link
    this.loopback = loopback
    const context: FaultContext = {
      gateway,
      loopback,
      // An instance that `plumb` opens or closes is in the middle of a change to the link.
      onChange: () => queueMicrotask(() => this.divert()),
      onEnd: fault => this.reportUnmatched([fault]),
    }
    const info: ModuleInfo<Impair> = builtIn({
      ...impairModule,
      open: (q, options) => new DestinationImpair(q, context, options),
      close: q => {
        context.onEnd(q.state as DestinationImpair)
        context.onChange()
        ;(q.state as DestinationImpair).undecided.close()
        impairModule.close(q)
      },
      read: { ...impairModule.read, put: ({ state }, mp) => (state as DestinationImpair).fromProgram(mp) },
      configure: ({ state }, options) => (state as DestinationImpair).configure(options),
      describe: state => ({
        to: (state as DestinationImpair).to,
        ...(impairModule.describe!(state) as object),
      }),
    })
    link.runtime.registry.unregister(info.name)
    link.runtime.registry.register(info)
  }

  get instances(): DestinationImpair[] {
    return this.link
      .instances()
      .flatMap(({ queue: { state } }) => (state instanceof DestinationImpair ? state : []))
  }

  /** The program's packets in any module of the link or of a UDP flow. A TCP flow waits for its own FIN. */
  get unfinished(): number {
    const { streams, arena } = this.link.runtime
    const upwards = [...streams]
      .filter(stream => stream === this.link || stream.driver.name === 'udp-flow')
      .flatMap(stream => stream.instances().map(({ queue }) => queue))
    let sum = arena.countHeldBy(new Set(upwards))
    for (const q of upwards) if (q.state instanceof Impair) sum += q.state.sideOf(q).waiting.packets
    return sum
  }

  get roundTripMs(): number {
    const sides = this.instances.flatMap(({ options }) => [options.out, options.in])
    return sides.reduce((sum, { delay, jitter }) => sum + (delay + jitter) / 1_000, 0)
  }

  private divert(): void {
    if (!this.isClosed)
      this.loopback?.divert(
        this.instances.flatMap(({ loopbackRules: ownRules }) => ownRules).concat(this.extraDiverted),
      )
  }

  /** Diverts further destinations of the program's loopback to the link; null ends that for all. */
  alsoDivert(rules: readonly DestinationRule[] | null): void {
    this.extraDiverted = rules === null ? [] : [...this.extraDiverted, ...rules]
    this.divert()
  }

  /** Puts a checked fault on top of the others. */
  add(fault: object): DestinationImpair {
    this.link.push(impairModule.name, fault)
    this.divert()
    return this.instances[0]!
  }

  /** Warns of faults that have touched nothing. An idle fault looks at no packet. */
  reportUnmatched(ending = this.instances): void {
    for (const fault of ending) {
      if (this.isClosed || fault.hasMatched || (fault.out.idle && fault.in.idle)) continue
      const missed = fault.to === '*' ? 'the fault affected no packet' : `no packet matched to=${fault.to}`
      const remedy = this.loopback?.hasCarried
        ? "; the program's own loopback carried traffic: to impair that, write to=localhost or to=localhost:PORT" +
          '; a server on the host needs --host-port PORT, or hostPorts'
        : ''
      this.link.runtime.event('warn', 'gateway.unmatched', `${fault.label}: ${missed}${remedy}`)
    }
  }

  /** The instances close with their link. */
  close(): void {
    this.isClosed = true
  }

  /** Replaces all faults. One whose destination stays keeps its queue and counters. */
  set(faults: GatewayFault | readonly GatewayFault[]): void {
    const stale = this.instances
    const added: unknown[] = []
    for (const fault of readFaults(faults)) {
      const at = stale.findIndex(({ to }) => to === fault['to'])
      if (at < 0) added.push(fault)
      else stale.splice(at, 1)[0]!.configure({ ...fault, reset: true })
    }
    for (const { q } of stale) this.link.remove(q)
    for (const fault of added) this.link.push(impairModule.name, fault)
    this.divert()
  }
}
