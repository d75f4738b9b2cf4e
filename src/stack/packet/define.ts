/** Makes a module of functions over packets. It queues nothing, so flow control and flushes pass through it. */

import type { Counters } from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  LINK_FRAMES,
  M_DATA,
  type Mblk,
  type ModuleInfo,
  makeLinkQuery,
  narrowLink,
  OFFLOAD_GSO,
  type PutProcedure,
  putnext,
  type Queue,
  readLinkInfo,
  unshare,
  WR,
} from '../streams/index.ts'
import { splitPacket } from './headers.ts'
import { PacketModuleOptions } from './options.ts'
import { Packet } from './packet.ts'
import { unusedHookWarner } from './unused-hooks.ts'

/** The argument of {@link definePacketModule}. `S` is the state of each instance of the module. */
export interface PacketModule<S> extends Pick<ModuleInfo, 'name' | 'onFault' | 'packets' | 'superDatagrams'> {
  /**
   * Reads the options and returns the module's state. It runs again after `putnext plumb set` and after a reload, and
   * then receives the previous state as `former`.
   */
  open?(options: PacketModuleOptions, former: unknown): S
  /** Called for each incoming packet. The packet is passed on unless you drop it. The return value is ignored. */
  readonly up?: (packet: Packet, state: S) => unknown
  /** Called for each outgoing packet. The packet is passed on unless you drop it. The return value is ignored. */
  readonly down?: (packet: Packet, state: S) => unknown
  /** Returns the number of bytes that `down` adds to a packet. IP reduces its MTU by this number. */
  overhead?(state: S): number
  /**
   * Splits all GSO packets, including those of TCP, into ordinary packets before your function sees them. The value
   * selects a direction, and true selects both.
   */
  readonly split?: boolean | 'up' | 'down'
}

/** One instance of a packet module on a link: your state, together with the instance's options and counters. */
export interface PacketModuleInstance<S> {
  state: S
  options: PacketModuleOptions
  framed: boolean
  readonly packet: Packet
  readonly seen: Counters<'up' | 'down'>
  readonly drops: Map<string, number>
}

/** Most reasons with a counter of their own. Further ones count as `dropped`. */
const REASONS_MAX = 64
/** Drivers whose streams carry a program's data, without headers. */
const SOCKET_DRIVERS: readonly string[] = ['tcp', 'udp', 'icmp']

/**
 * Creates a module for a link from functions that inspect, change or drop one packet at a time. The module queues
 * nothing, so flow control passes through it.
 *
 * Pushing the module on a TCP, UDP or ICMP socket fails with `ERR_BAD_CONFIG`, because those streams carry no IP
 * packets.
 */
export function definePacketModule<S = undefined>(
  module: PacketModule<S>,
): ModuleInfo<PacketModuleInstance<S>> {
  const { open, up, down, overhead, split, ...declared } = module
  const warnOfHooks = unusedHookWarner(module, 'open, up, down and overhead')
  const stateOf = (options: PacketModuleOptions, former: unknown): S => {
    const state = open?.(options, former) as S
    options.refuseUnknown()
    return state
  }
  const passUp: PutProcedure<PacketModuleInstance<S>> = (q, mp) =>
    controlCode(mp) === CTL_LINK_INFO ? passLinkInfo(q, mp, overhead?.(q.state.state) ?? 0) : putnext(q, mp)
  return {
    hiwat: 65_536,
    lowat: 16_384,
    ...declared,
    checkDriver(driver) {
      if (!SOCKET_DRIVERS.includes(driver)) return
      const text = `${module.name} is a packet module, and the streams of ${driver} carry no IP packets`
      throw new StackError('ERR_BAD_CONFIG', text, { hint: 'push it on a link, such as tun0' })
    },
    open(q, given, handed) {
      warnOfHooks(q.stream.runtime)
      const former = handed as Partial<PacketModuleInstance<unknown>> | undefined
      const options = new PacketModuleOptions(module.name, given)
      const state = stateOf(options, former?.state)
      const seen = { up: former?.seen?.up ?? 0, down: former?.seen?.down ?? 0 }
      const drops = new Map(former?.drops instanceof Map ? former.drops : [])
      return { state, options, framed: former?.framed === true, packet: new Packet(), seen, drops }
    },
    handOver: q => q.state,
    close() {},
    configure(q, given) {
      const options = new PacketModuleOptions(module.name, given, q.state.options)
      q.state.state = stateOf(options, q.state.state)
      q.state.options = options
      const query = overhead === undefined ? null : makeLinkQuery(q.stream.runtime.arena)
      if (query !== null) putnext(WR(q), query)
    },
    describe: ({ options }) => options.shown,
    counters: ({ seen, drops, state }) => ({
      ...seen,
      ...Object.fromEntries(drops),
      ...(state as { counters?: Counters } | undefined)?.counters,
    }),
    read: { put: putOf(up, split === true || split === 'up', true, passUp) },
    write: { put: putOf(down, split === true || split === 'down', false, putnext) },
  }
}

function putOf<S>(
  work: PacketModule<S>['up'],
  splits: boolean,
  isUp: boolean,
  pass: PutProcedure<PacketModuleInstance<S>>,
) {
  type Q = Queue<PacketModuleInstance<S>>
  const emitters = new WeakMap<Q, (mp: Mblk) => void>()
  const putParts = (q: Q): void => {
    if (!emitters.has(q)) emitters.set(q, put.bind(null, q))
    if (!splitPacket(q.state.packet, emitters.get(q)!)) countDrop(q.state)
  }
  function put(q: Q, mp: Mblk): void {
    if (mp.type !== M_DATA || work === undefined) return pass(q, mp)
    const instance = q.state
    const { packet } = instance
    packet.open(mp, instance.framed)
    if (splits && (mp.offload & OFFLOAD_GSO) !== 0) return putParts(q)
    try {
      // A call for each direction, so that V8 sees one function at each.
      if (isUp) {
        instance.seen.up++
        work(packet, instance.state)
      } else {
        instance.seen.down++
        work(packet, instance.state)
      }
    } catch (error) {
      // The first block may have been replaced, so the runtime cannot free the message.
      packet.drop('module-fault')
      throw error
    }
    const out = packet.take()
    if (out === null) countDrop(instance)
    else putnext(q, out)
  }
  return put
}

function countDrop({ packet: { dropped }, drops }: PacketModuleInstance<unknown>): void {
  if (dropped === null) return
  const reason = drops.size < REASONS_MAX || drops.has(dropped) ? dropped : 'dropped'
  drops.set(reason, (drops.get(reason) ?? 0) + 1)
}

function passLinkInfo<S>(q: Queue<PacketModuleInstance<S>>, mp: Mblk, overhead: number): void {
  const info = readLinkInfo(mp)
  if (info !== null) q.state.framed = (info.capabilities & LINK_FRAMES) !== 0
  if (info === null || overhead === 0) return putnext(q, mp)
  const own = unshare(mp)
  if (own === null) return
  narrowLink(own, overhead)
  putnext(q, own)
}
