/** Makes a module of functions over packets. It has no service procedures, so flow control passes through it. */

import type { Counters } from '../base/counters.ts'
import { PacketModuleOptions } from '../base/module-options.ts'
import { isPromise, shown } from '../base/user-code.ts'
import { listedName } from '../checks/code-failure.ts'
import { withOrigin } from '../checks/declaration.ts'
import { boundMembers, checkDefinition, refusal } from '../checks/definition.ts'
import { hasNoPackets, needsLinkError } from '../checks/hosted-driver.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  FLUSHR,
  FLUSHW,
  LINK_FRAMES,
  M_DATA,
  M_FLUSH,
  type Mblk,
  type ModuleInfo,
  makeLinkQuery,
  narrowLink,
  OFFLOAD_GSO,
  type PutProcedure,
  putnext,
  type Queue,
  RD,
  readLinkInfo,
  unshare,
  WR,
} from '../checks/index.ts'
import { KINDS } from '../checks/kinds.ts'
import { runnerOf } from '../checks/module-supervisor.ts'
import { Packet } from './checked/packet.ts'
import { splitPacket } from './headers.ts'
import { checkHoldLimits, HeldPackets, type HoldLimits } from './held.ts'
import { PacketSide } from './side.ts'
import { PacketTally } from './tally.ts'

/**
 * The argument of {@link definePacketModule}. `S` is the state of each instance of the module.
 *
 * If `up` or `down` returns a Promise and has not held its packet, the packet is dropped as `async-hook`. With
 * `onFault: 'remove'`, it passes.
 */
// biome-ignore lint/suspicious/noExplicitAny: another version made the former state
export interface PacketModule<S, Former = any>
  extends Pick<ModuleInfo, 'name' | 'onFault' | 'packets' | 'superDatagrams'> {
  /**
   * Reads the options and returns the module's state. It runs again after `putnext plumb set` and after a reload, and
   * then receives the previous state as `former`. To give that a type, write `definePacketModule<State, State>`. After
   * a reload, `former` lacks any field that your edit has added.
   */
  open?(options: PacketModuleOptions, former: Former | undefined): S
  /** Called for each incoming packet. It is passed on unless you drop or hold it. The return value is ignored. */
  readonly up?: (packet: Packet, state: S) => unknown
  /** Called for each outgoing packet. It is passed on unless you drop or hold it. The return value is ignored. */
  readonly down?: (packet: Packet, state: S) => unknown
  /** Returns the number of bytes that `down` adds to a packet. IP reduces its MTU by this number. */
  overhead?(state: S): number
  /**
   * Splits all GSO packets, including those of TCP, into ordinary packets before your function sees them. The value
   * selects a direction, and true selects both. It overrides `superDatagrams`.
   */
  readonly split?: boolean | 'up' | 'down'
  /** Bounds the packets that wait after `packet.hold()`. */
  readonly holdLimits?: HoldLimits
}

/**
 * One instance of a packet module on a link: your state, together with the instance's options and counters.
 * @sealed
 */
export interface PacketModuleInstance<S> {
  state: S
  options: PacketModuleOptions
  framed: boolean
  readonly packet: Packet
  readonly seen: Counters<'up' | 'down'>
  readonly drops: Map<string, number>
}

interface Instance<S> extends PacketModuleInstance<S> {
  readonly tally: PacketTally
  readonly held: HeldPackets
  readonly up: PacketSide
  readonly down: PacketSide
}

/** Drivers whose streams carry a program's data, without headers. */
const SOCKET_DRIVERS: readonly string[] = ['tcp', 'udp', 'icmp']

/**
 * Creates a module for a link from functions that inspect, change, answer, hold or drop one packet at a time. Flow
 * control passes through the module.
 *
 * Pushing the module on a socket, or above IP, fails with `ERR_BAD_CONFIG`, because those streams carry no IP
 * packets.
 *
 * The library parses all headers of a packet, so a plain module that needs only a few fields can be faster if it reads
 * those bytes directly. In a clone, `node scripts/measure/time-nat.mjs` measures the difference for a NAT.
 */
// biome-ignore lint/suspicious/noExplicitAny: another version made the former state
export function definePacketModule<S = undefined, Former = any>(
  module: PacketModule<S, Former>,
): ModuleInfo<PacketModuleInstance<S>> {
  checkDefinition(KINDS.packet, module)
  const { open, up, down, overhead, split, holdLimits, ...declared } = {
    ...module,
    ...boundMembers(KINDS.packet, module),
  }
  if (split && ![true, 'up', 'down'].includes(split))
    throw refusal(KINDS.packet, module.name, `"split" must be true, 'up' or 'down', not ${shown(split)}`)
  const limits = checkHoldLimits(module.name, holdLimits)
  const createState = (q: Queue<Instance<S>>, options: PacketModuleOptions, former: unknown): S => {
    const state = open?.(options, former as Former) as S
    if (isPromise(state)) runnerOf('packet', q).review('open', state)
    options.refuseUnknown()
    return state
  }
  const passUp: PutProcedure<Instance<S>> = (q, mp) =>
    controlCode(mp) === CTL_LINK_INFO ? passLinkInfo(q, mp, overheadOf(q, overhead)) : pass(q, mp)
  const info: ModuleInfo<Instance<S>> = {
    hiwat: 65_536,
    lowat: 16_384,
    ...declared,
    checkDriver(driver) {
      if (SOCKET_DRIVERS.includes(driver)) throw needsLinkError(`${module.name} is a packet module`, driver)
    },
    open(q, given, handed) {
      if (hasNoPackets(q.stream))
        throw needsLinkError(`${module.name} is a packet module`, q.stream.driver.name)
      const former = handed as Partial<Instance<unknown>> | undefined
      const options = new PacketModuleOptions(module.name, given)
      return makeInstance(q, createState(q, options, former?.state), options, limits, former)
    },
    handOver: q => q.state,
    close: q => q.state.held.close(),
    configure(q, given) {
      const options = new PacketModuleOptions(module.name, given, q.state.options)
      q.state.state = createState(q, options, q.state.state)
      q.state.options = options
      const query = overhead === undefined ? null : makeLinkQuery(q.stream.runtime.arena)
      if (query !== null) putnext(WR(q), query)
    },
    describe: ({ options }) => options.shown,
    counters({ tally, held, state }) {
      const all = tally.all()
      const holding = 'held' in all || held.size > 0 ? { holding: held.size } : {}
      return { ...all, ...holding, ...(state as { counters?: Counters } | undefined)?.counters } as Counters
    },
    read: { put: makePut(up, split === true || split === 'up', true, passUp) },
    write: { put: makePut(down, split === true || split === 'down', false, pass) },
  }
  return withOrigin('packet', module, info) as unknown as ModuleInfo<PacketModuleInstance<S>>
}

function makeInstance<S>(
  q: Queue<Instance<S>>,
  state: S,
  options: PacketModuleOptions,
  limits: Required<HoldLimits>,
  former: Partial<Instance<unknown>> | undefined,
): Instance<S> {
  const { runtime } = q.stream
  const place = `${listedName(q.stream)}/${q.info.name}`
  // The old version drops its held packets after this one has opened, and they must be counted.
  const tally =
    typeof former?.tally?.countDrop === 'function' ? former.tally : new PacketTally(runtime.drops, place)
  const held = new HeldPackets(q, limits, tally)
  const [up, down] = [new PacketSide(RD(q), held, tally), new PacketSide(WR(q), held, tally)]
  const { seen, drops } = tally
  const framed = former?.framed === true
  return { state, options, framed, packet: new Packet(), seen, drops, tally, held, up, down }
}

function makePut<S>(
  work: PacketModule<S>['up'],
  splits: boolean,
  isUp: boolean,
  passOther: PutProcedure<Instance<S>>,
) {
  type Q = Queue<Instance<S>>
  if (!work) return passOther
  const hook = work
  const emitters = new WeakMap<Q, (mp: Mblk) => void>()
  const putParts = (q: Q, mp: Mblk): void => {
    const { packet, framed, tally } = q.state
    const splitter = packet['cursor']
    if (!emitters.has(q)) emitters.set(q, put.bind(null, q))
    splitter.open(mp, framed)
    if (!splitPacket(splitter, emitters.get(q)!)) tally.countDrop(splitter.dropped)
  }
  function put(q: Q, mp: Mblk): void {
    if (mp.type !== M_DATA) return passOther(q, mp)
    if ((mp.offload & OFFLOAD_GSO) !== 0 && splits) return putParts(q, mp)
    const instance = q.state
    const side = isUp === true ? instance.up : instance.down
    const packet = side.lend(mp, instance.framed)
    let result: unknown
    try {
      // A call for each direction, so that V8 sees one function at each.
      if (isUp === true) {
        instance.seen.up++
        result = hook(packet, instance.state)
      } else {
        instance.seen.down++
        result = hook(packet, instance.state)
      }
    } catch (error) {
      side.abandon(packet)
      throw error
    }
    side.finish(packet, result)
  }
  return put
}

/** Passes on a message that no hook gets. */
function pass<S>(q: Queue<Instance<S>>, mp: Mblk): void {
  if (mp.type === M_FLUSH) {
    const flags = mp.bytes[mp.rptr]!
    if ((flags & FLUSHR) !== 0) q.state.held.flush(RD(q))
    if ((flags & FLUSHW) !== 0) q.state.held.flush(WR(q))
  }
  putnext(q, mp)
}

function overheadOf<S>(q: Queue<Instance<S>>, overhead: PacketModule<S>['overhead']): number {
  const bytes: unknown = (overhead ? overhead(q.state.state) : 0) ?? 0
  if (Number.isInteger(bytes)) return bytes as number
  if (!isPromise(bytes)) throw new TypeError(`"overhead" must return a number of bytes, not ${shown(bytes)}`)
  runnerOf('packet', q).review('overhead', bytes)
  return 0
}

function passLinkInfo<S>(q: Queue<Instance<S>>, mp: Mblk, overhead: number): void {
  const info = readLinkInfo(mp)
  if (info !== null) q.state.framed = (info.capabilities & LINK_FRAMES) !== 0
  if (info === null || overhead === 0) return putnext(q, mp)
  const own = unshare(mp)
  if (own === null) return
  narrowLink(own, overhead)
  putnext(q, own)
}
