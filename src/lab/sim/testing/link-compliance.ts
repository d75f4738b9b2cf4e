/** The rules for a user's driver as a node's link. A multiplexor gets wires as its lower links. */

import { addressesOfEnd, optionsOfEnds } from '../../../node/links/trial-link.ts'
import { TrunkPort } from '../../../node/links/trunk.ts'
import { claimOf } from '../../../node/modules/own-driver.ts'
import { assert, StackError } from '../../../stack/base/errors.ts'
import { milliseconds, seconds } from '../../../stack/base/time.ts'
import { thrownMessage } from '../../../stack/base/user-code.ts'
import { ETHERNET_HEADER_SIZE, IPV4_HEADER_SIZE, UDP_HEADER_SIZE } from '../../../stack/base/wire.ts'
import { locationOfError } from '../../../stack/checks/open-error.ts'
import type { ComplianceCase } from '../../../stack/checks/testing/compliance.ts'
import type { ComplianceOptions } from '../../../stack/checks/testing/compliance-bench.ts'
import { strayWrite } from '../../../stack/checks/testing/compliance-cause.ts'
import { ModuleMistake, ModuleOpenError } from '../../../stack/checks/testing/compliance-error.ts'
import { waitLong } from '../../../stack/checks/testing/compliance-outage.ts'
import { type DriverUnderTest, driverCompliance } from '../../../stack/checks/testing/driver-compliance.ts'
import { flat } from '../../../stack/checks/testing/messages.ts'
import { numberedPacket } from '../../../stack/checks/testing/packets.ts'
import { type Probe, pushProbe } from '../../../stack/checks/testing/probe.ts'
import { makeTestRuntime, type TestRuntime } from '../../../stack/checks/testing/runtime.ts'
import { makeWire, type WireEnd } from '../../../stack/driver/wire.ts'
import { hostTunnels } from '../../../stack/inet/tunnel/tunnels.ts'
import { DriverInstance } from '../../../stack/module/driver/instance.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  type LinkInfo,
  makeLinkQuery,
  readLinkInfo,
} from '../../../stack/streams/link-info.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { type Arena, ArenaLeak } from '../../../stack/streams/mblk/arena.ts'
import { messageFrom } from '../../../stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import type { AnyDriver, DriverLinkSettings } from '../../../stack/streams/module.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import { driverPacketRules } from './driver-packets.ts'
import { LinkBreaker, OUTAGE_KINDS, OUTAGES, type OutageKind } from './outage.ts'
import { TrialNode } from './trial-node.ts'
import type { TunnelTrial } from './tunnel-bench.ts'
import { tunnelCases } from './tunnel-compliance.ts'

/** Options of {@link linkCompliance}. */
export interface LinkComplianceOptions
  extends TunnelTrial,
    Pick<ComplianceOptions, 'addresses' | 'ports' | 'source'> {
  /** Options that it must refuse with `ERR_BAD_CONFIG`. */
  readonly bad?: readonly unknown[]
  /** Number of a multiplexor's lower links. Default: 2. */
  readonly lower?: number
}

const PACKETS = 50
/** This rule needs a device that makes room, and Node's event loop does not run during a rule. */
const NEEDS_DEVICE = 'back-enabled'

/** Opens the driver as a node does, and remembers its first exception. */
class LinkBench {
  violation: ModuleMistake | null = null
  /** The driver, with the link's settings. */
  readonly configuredDriver: AnyDriver
  readonly options: LinkComplianceOptions
  private readonly info: AnyDriver
  /** The arena of the current rule. */
  private arena: Arena | null = null
  /** The supervisors of the instances' own queues, as opposed to those above their lower links. */
  private readonly uppers = new WeakSet<object>()
  /** True for a driver from `defineDriver`. */
  private isDefined = false
  private readonly settings: DriverLinkSettings

  constructor(info: AnyDriver, options: LinkComplianceOptions) {
    const hasFrames = options.ethernet ?? false
    const length = info.lower === undefined ? 0 : (options.lower ?? 2)
    const lower = Array.from({ length }, (_, i) => ({ name: `lower${i}`, hasFrames }))
    this.info = info
    this.options = options
    this.settings = { mtu: undefined, hasFrames, lower }
    this.configuredDriver = {
      ...info,
      open: (q, given) => {
        q.keeper!.onFault = (_q, error) => this.recordViolation(ModuleMistake, error)
        this.arena = q.stream.runtime.arena
        this.uppers.add(q.keeper!)
        try {
          const state: unknown = info.open(q, given, undefined, this.settings)
          this.isDefined = state instanceof DriverInstance
          return state
        } catch (error) {
          if (given === options.open) this.recordViolation(ModuleOpenError, error)
          throw error
        }
      },
    }
  }

  private recordViolation(Violation: typeof ModuleMistake, error: unknown): void {
    this.violation ??= new Violation(thrownMessage(error), { place: locationOfError(this.info, error) })
  }

  /** @returns the leak or the write to freed memory that explains a rule's failure, or null */
  findCause(error: unknown): ModuleMistake | null {
    if (this.arena === null) return null
    const [mp] = error instanceof ArenaLeak ? this.arena.keptMessages() : []
    if (mp === undefined) return strayWrite('driver', [this.arena])
    const isSent = this.uppers.has(mp.keeper as object)
    const [receiver, calls] = this.isDefined
      ? [isSent ? '"send"' : '"receive"', 'link.deliver, lower.send, link.takeBytes, link.drop or freemsg']
      : [isSent ? 'the driver' : 'a procedure of "lower"', 'putnext, putq or freemsg']
    return new ModuleMistake(
      `a message given to ${receiver}, or allocated by the driver, was neither passed on nor freed. ` +
        `End every path with ${calls}, and free kept messages in "close"`,
    )
  }

  /** As in a node, a driver with keys gets only the packets that its `keyOf` finds to be its own. */
  link(stream: Stream, lower: Stream, name: string): void {
    const claim = claimOf(stream.name, { options: this.options.open }, this.info)
    stream.link(claim.key === null ? lower : new TrunkPort(lower, claim).stream, { name })
  }

  /** Links a wire below the stream for each lower link. @returns their far ends */
  wire(stream: Stream, breaker?: LinkBreaker): Stream[] {
    return this.settings.lower.map(({ name, hasFrames }) => {
      const [near, farEnds] = makeWire({ capabilities: 0, frames: hasFrames }).map(end =>
        Stream.open(stream.runtime, end),
      )
      for (const end of [near!, farEnds!]) breaker?.add(end)
      this.link(stream, near!, name)
      return farEnds!
    })
  }

  /** The fixture of the rules for all drivers. */
  underTest(test: TestRuntime): DriverUnderTest {
    let farEnds: Stream[] = []
    const drain = (): void => {
      for (const end of farEnds) while (end.poll().readable) freemsg(end.getmsg()!)
    }
    const opened = (stream: Stream): void => {
      farEnds = this.wire(stream)
      test.settle()
    }
    const node = this.info.lower === undefined ? this.nodeOn(test) : null
    return { info: this.configuredDriver, drain, opened, dispose: () => node?.close() }
  }

  /** Gives the driver the IP and the sockets of a node, whose own link loses all packets. */
  private nodeOn({ runtime }: TestRuntime): TrialNode {
    const node = new TrialNode(
      runtime,
      addressesOfEnd(['198.18.0.1', '2001:2::1'], this.options.open, null),
      freemsg,
    )
    hostTunnels(runtime)
    for (const protocol of this.options.protocols ?? []) protocol.install(runtime)
    node.attach()
    return node
  }

  /** True if the driver sends through its node's IP. A driver without `tunnel` is opened once to find out. */
  isTunnel(): boolean {
    const { info, options } = this
    if (info.lower !== undefined) return false
    if (info.isTunnel || options.ends !== undefined || options.protocols?.length) return true
    const test = makeTestRuntime({ arenaOptions: { sizeBytes: 1024 * 1024 } })
    const { streams } = test.runtime
    const node = this.nodeOn(test)
    const before = streams.size
    try {
      const stream = Stream.open(test.runtime, this.configuredDriver, { options: options.open })
      const hasOpenedMore = streams.size > before + 1
      stream.close()
      return hasOpenedMore
    } catch {
      // The other rules report this.
      return false
    } finally {
      node.close()
    }
  }

  /** Runs a rule with one instance, and the far ends of its lower links. */
  run(check: (rig: LinkRig) => void, breaker?: LinkBreaker): void {
    const test = makeTestRuntime()
    const node = this.info.lower === undefined ? this.nodeOn(test) : null
    const open = (): Stream =>
      Stream.open(test.runtime, this.configuredDriver, { options: this.options.open })
    const stream = open()
    const farEnds = this.wire(stream, breaker)
    const settle = (): void => test.advance(this.options.patience ?? milliseconds(1))
    const probe = pushProbe(stream)
    settle()
    try {
      check({ test, stream, probe, peer: farEnds, open, link: this.link.bind(this), settle })
    } finally {
      for (const one of [...test.runtime.streams]) if (one.driver === this.configuredDriver) one.close()
      node?.close()
    }
    test.finish()
  }
}

interface LinkRig {
  readonly test: TestRuntime
  readonly stream: Stream
  readonly probe: Probe
  readonly peer: readonly Stream[]
  /** Opens another instance. */
  open(): Stream
  link(stream: Stream, lower: Stream, name: string): void
  settle(): void
}

function queryLinkInfo({ test, probe, settle }: LinkRig): LinkInfo | null {
  probe.discard()
  probe.send(makeLinkQuery(test.arena)!)
  settle()
  const reply = probe.got.findLast(mp => controlCode(mp) === CTL_LINK_INFO)
  return reply === undefined ? null : readLinkInfo(reply)
}

const isUp = (rig: LinkRig): boolean => queryLinkInfo(rig)?.up === true

/** Opens a second instance at the far ends of the wires. @returns the probe above it */
function openPeer({ peer: far, open, link, settle }: LinkRig): Probe {
  const peer = open()
  for (const [i, end] of far.entries()) link(peer, end, `lower${i}`)
  const probe = pushProbe(peer)
  settle()
  return probe
}

const packetsAt = ({ got }: Probe): Uint8Array[] =>
  got.filter(({ type }) => type === M_DATA).map(mp => Uint8Array.from(flat(mp)))

function survivesOutage(rig: LinkRig, breaker: LinkBreaker, kind: OutageKind): void {
  const { test, probe } = rig
  const peer = openPeer(rig)
  const passes = (waitSeconds: number): boolean => {
    peer.discard()
    for (let i = 0; i < 8 && probe.canSend(); i++) probe.send(numberedPacket(test.arena, i))
    waitLong(test, seconds(waitSeconds))
    return packetsAt(peer).length > 0
  }
  const hasPassed = passes(1)
  breaker.set(kind)
  for (const waitSeconds of [60, 600]) passes(waitSeconds)
  breaker.set(null)
  passes(180)
  if (hasPassed && !(passes(10) && isUp(rig)))
    throw new ModuleMistake(
      `${isUp(rig) ? 'no packet passes' : 'the link stays down'} after its lower links have recovered from ${OUTAGES[kind]}: ` +
        'use a lower link again when "changed" finds it up, or when its peer is heard again',
    )
}

/** @returns how the packets that arrived differ from those that were sent, or null if they do not */
function describeDifference(sent: readonly Uint8Array[], got: readonly Uint8Array[]): string | null {
  if (got.join(' ') === sent.join(' ')) return null
  const growths = new Set(got.map((packet, i) => packet.length - (sent[i]?.length ?? Number.NaN)))
  const [growth = 0] = growths
  if (growths.size > 1 || !growth)
    return `${sent.length} packets were sent, and ${got.length} arrived, but not the same ones in the same order`
  const change = `${Math.abs(growth)} bytes ${growth > 0 ? 'longer' : 'shorter'}`
  return `each packet arrived ${change} than it was sent: "receive" must remove exactly what "send" adds`
}

const multiplexorRules: Readonly<Record<string, (rig: LinkRig, options: LinkComplianceOptions) => void>> = {
  'two instances carry packets to each other': (rig, { transparent }) => {
    const { test, probe, settle } = rig
    const peer = openPeer(rig)
    const sent = Array.from({ length: PACKETS }, (_, i) => {
      const mp = numberedPacket(test.arena, i, 4 + 25 * i)
      const bytes = Uint8Array.from(flat(mp))
      probe.send(mp)
      settle()
      return bytes
    })
    const got = packetsAt(peer)
    assert(got.length > 0, 'no packet arrived')
    const text = describeDifference(sent, got)
    const hint = 'if that is intended, add: export const compliance = { transparent: false }'
    assert(transparent === false || text === null, `${text}; ${hint}`)
  },

  'packets of the full MTU fit the lower links': (rig, { transparent, ethernet }) => {
    const { test, stream, probe, peer: far, settle } = rig
    const peer = openPeer(rig)
    const mtu = queryLinkInfo(rig)?.mtu ?? 0
    assert(mtu > 0, 'the link reports no MTU')
    const payload = mtu + (ethernet ? ETHERNET_HEADER_SIZE : 0) - IPV4_HEADER_SIZE - UDP_HEADER_SIZE
    // A multiplexor may use its lower links in turn.
    const count = 2 * far.length
    for (let i = 0; i < count; i++) {
      probe.send(numberedPacket(test.arena, i, payload))
      settle()
    }
    const warning = test.events.find(({ name }) => name === 'link.oversized')
    if (warning !== undefined) throw new ModuleMistake(warning.text.slice(`${stream.name}: `.length))
    const wires = far.map(({ bottom }) => (bottom.state as WireEnd).peer!)
    assert(
      wires.every(({ counters }) => counters['dropped-too-long'] === 0),
      `packets of the MTU, ${mtu} bytes, are too long for the lower links: subtract the driver's overhead from it`,
    )
    const arrived = packetsAt(peer).length
    assert(
      transparent === false || arrived >= count,
      `${arrived} of ${count} packets of the MTU, ${mtu} bytes, arrived`,
    )
  },

  'arbitrary bytes from a lower link do no harm': ({ test, probe, peer, settle }) => {
    for (const size of [1, 2, 13, 14, 15, 19, 20, 64, 1_500])
      for (const end of peer) {
        const bytes = Uint8Array.from({ length: size }, () => test.runtime.random.int32())
        end.putmsg(messageFrom(test.arena, bytes, 0, size, 'edge')!)
        settle()
        probe.discard()
      }
  },

  'the link is up with its lower links, and down once they have hung up': rig => {
    assert(isUp(rig), 'the link is down, although its lower links are up')
    for (const end of rig.peer) {
      end.close()
      rig.settle()
      rig.probe.send(numberedPacket(rig.test.arena, 0))
    }
    assert(!isUp(rig), 'the link is still up')
  },

  'lower links may be unlinked while packets flow': ({ test, stream, probe, settle }) => {
    for (const id of [...stream.linked.keys()]) {
      probe.send(numberedPacket(test.arena, 0))
      stream.unlink(id)
      probe.send(numberedPacket(test.arena, 1))
      settle()
    }
  },
}

/**
 * The rules of `putnext module check` for a driver, multiplexor or tunnel that a link names.
 *
 * No driver may make a damaged packet valid. A multiplexor gets wires as its lower links, and must recover from their
 * outage. A tunnel also runs between two nodes, over an Ethernet with an MTU of 1,500
 * bytes. It must carry TCP, and packets of every size in both families, in valid outer packets without fragments. It
 * must survive damaged and random packets, ICMP errors, lack of memory, an outage and a reload, and free its port when it closes.
 */
export function linkCompliance(info: AnyDriver, given: LinkComplianceOptions = {}): ComplianceCase[] {
  const options = { ...given, open: optionsOfEnds(given)[0] }
  const { lower = 2 } = options
  if (!Number.isInteger(lower) || lower < 1)
    throw new StackError('ERR_BAD_CONFIG', '"lower" of "compliance" must be a number of links')
  const bench = new LinkBench(info, options)
  const isMultiplexor = info.lower !== undefined
  const isTunnel = bench.isTunnel()
  const rules: ComplianceCase[] = [
    ...driverCompliance(test => bench.underTest(test), options).filter(
      ({ name }) => isMultiplexor || !name.includes(NEEDS_DEVICE),
    ),
    ...Object.entries(isMultiplexor ? multiplexorRules : {}).map(([name, check]) => ({
      name,
      run: () => bench.run(rig => check(rig, options)),
    })),
    ...(isMultiplexor ? OUTAGE_KINDS : []).map(kind => ({
      name: `it works again after ${OUTAGES[kind]}`,
      run() {
        const breaker = new LinkBreaker()
        bench.run(rig => survivesOutage(rig, breaker, kind), breaker)
      },
    })),
    ...Object.entries(isTunnel ? {} : driverPacketRules).map(([name, check]) => ({
      name,
      run: () =>
        bench.run(rig => check({ ...rig, info, peer: isMultiplexor ? openPeer(rig) : rig.probe }, options)),
    })),
  ]
  // The driver's own exception explains more than the symptoms that follow it.
  const standaloneCases = rules.map(({ name, run }) => ({
    name,
    run() {
      bench.violation = null
      try {
        run()
      } catch (error) {
        throw bench.violation ?? bench.findCause(error) ?? error
      }
      if (bench.violation !== null) throw bench.violation
    },
  }))
  return isTunnel ? [...standaloneCases, ...tunnelCases(info, given)] : standaloneCases
}
