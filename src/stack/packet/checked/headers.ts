/** The calls that add and remove headers, as users get them: each checks its arguments, and then calls its namesake. */

import { shown } from '../../base/user-code.ts'
import { MTU_MIN } from '../../base/wire.ts'
import { mustBeInteger } from '../../checks/calls/arguments.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import * as fragments from '../fragments.ts'
import * as headers from '../headers.ts'
import * as resize from '../resize.ts'
import * as translate from '../translate.ts'
import type { PacketWriter } from '../writer.ts'
import type { PacketAccess } from './access.ts'
import {
  type AnyPacketAddress,
  addressArgument,
  framedArgument,
  integerArgument,
  numberArgument,
} from './arguments.ts'
import type { Packet } from './packet.ts'

function edit(call: Call, packet: Packet): PacketWriter {
  if (typeof packet?.['edit'] === 'function') return packet['edit'](call)
  throw misuse(call, null, `the first argument must be a Packet, not ${shown(packet)}`)
}

const afterChange = (packet: Packet, result: boolean): boolean => packet['access'].markNewBlocks(result)

/**
 * Prepends `size` zero bytes, at most 128, which you then fill with `set8`, `set16` and `set32`.
 *
 * A device cannot apply offloads behind an unknown header. This function therefore finishes the checksum first, and a
 * GSO packet must already have been split.
 * @returns false if the packet was dropped
 */
export function pushHeader(packet: Packet, size: number): boolean {
  return afterChange(
    packet,
    headers.pushHeader(edit(pushHeader, packet), integerArgument(pushHeader, 'size', size)),
  )
}

/**
 * Prepends an IP header. It is IPv4 with "don't fragment" set if both arguments have an IPv4 address, and IPv6
 * otherwise. Its hop limit is 64, and its traffic class 0.
 * @returns false if the packet was dropped
 */
export function pushIp(
  packet: Packet,
  source: AnyPacketAddress,
  destination: AnyPacketAddress,
  protocol: number,
): boolean {
  const cursor = edit(pushIp, packet)
  const from = addressArgument(pushIp, source, cursor)
  const to = addressArgument(pushIp, destination, cursor, 1)
  return afterChange(
    packet,
    headers.pushIp(cursor, from, to, numberArgument(pushIp, protocol, 'protocol') & 0xff),
  )
}

/**
 * Prepends a UDP header with a finished checksum, and then an IP header as {@link pushIp} does.
 * @returns false if the packet was dropped
 */
export function pushUdp(
  packet: Packet,
  source: AnyPacketAddress,
  destination: AnyPacketAddress,
  sourcePort: number,
  destinationPort: number,
): boolean {
  const cursor = edit(pushUdp, packet)
  const from = addressArgument(pushUdp, source, cursor)
  const to = addressArgument(pushUdp, destination, cursor, 1)
  const fromPort = numberArgument(pushUdp, sourcePort, 'sourcePort') & 0xffff
  const toPort = numberArgument(pushUdp, destinationPort, 'destinationPort') & 0xffff
  return afterChange(packet, headers.pushUdp(cursor, from, to, fromPort, toPort))
}

/**
 * Decapsulates a packet: removes the first `size` bytes and any padding, and parses the rest as the new packet. It
 * drops the packet if those bytes hold a wrong checksum.
 *
 * If a packet module turns a frame into an IP packet in this way, the packet gets the frame's header back when it is
 * passed on, with the EtherType of its new version.
 * @param framed - true if the rest is an Ethernet frame
 * @returns false if the packet was dropped
 */
export function popHeaders(packet: Packet, size: number, framed = false): boolean {
  const cursor = edit(popHeaders, packet)
  integerArgument(popHeaders, 'size', size)
  return afterChange(packet, headers.popHeaders(cursor, size, framedArgument(popHeaders, framed)))
}

/**
 * Translates an IPv4 packet to IPv6, or an IPv6 packet to IPv4, as RFC 7915 describes. It handles fragments, GSO packets,
 * frames, ICMP messages and the packet that an ICMP error quotes. A wrong checksum stays wrong.
 *
 * The hop limit and the traffic class are kept. IPv4 options, IPv6 extension headers and ICMP extensions are removed.
 * It drops fragments of ICMP, the first fragment of a UDP datagram without a checksum, packets with a source route or
 * an authentication header, and ICMP messages that the other version lacks, such as those of neighbour discovery.
 * @param quotedDestination - for an ICMP error, the new destination of the quoted packet, if that is not `source`. The
 * quoted packet's new source is `destination`
 * @returns false if the packet was dropped
 */
export function translateIp(
  packet: Packet,
  source: AnyPacketAddress,
  destination: AnyPacketAddress,
  quotedDestination: AnyPacketAddress = source,
): boolean {
  const cursor = editOuter(translateIp, packet)
  const from = addressArgument(translateIp, source, cursor)
  const to = addressArgument(translateIp, destination, cursor, 1)
  const quotedTo = addressArgument(translateIp, quotedDestination, cursor, 2)
  return afterChange(packet, translate.translateIp(cursor, from, to, quotedTo))
}

function editOuter(call: Call, packet: Packet): PacketWriter {
  const cursor = edit(call, packet)
  if (cursor === packet['access'].cursor) return cursor
  throw misuse(call, null, 'pass the ICMP error itself, not the packet that it quotes')
}

/** The arguments of the running {@link splitPacket} or {@link fragmentPacket}. A closure would be an allocation for each packet. */
let splitting: PacketAccess | null = null
let emitting: ((mp: Mblk) => void) | null = null

function emitPart(mp: Mblk): void {
  const emit = emitting!
  emit(splitting!.transferToCaller(mp))
}

/**
 * Splits a GSO packet into ordinary packets, without copying the payload, and calls `emit` with each. Any other packet
 * is passed to `emit` unchanged. The segments have partial checksums.
 * @param emit - owns each message, and may open it with the same cursor
 */
export function splitPacket(packet: Packet, emit: (mp: Mblk) => void): boolean {
  return emitParts(splitPacket, packet, emit, 0)
}

/**
 * Splits a packet into IP fragments of at most `mtu` bytes, not counting a link header. A packet that fits stays whole,
 * and a fragment can be split again. "Don't fragment" is ignored, so a router must test `packet.dontFragment` first. A
 * GSO packet whose segments do not fit must already have been split.
 * @param emit - owns each message. A packet module omits it, and the fragments are then passed on as by `accept()`
 * @returns false if the packet was dropped
 */
export function fragmentPacket(packet: Packet, mtu: number, emit?: (mp: Mblk) => void): boolean {
  editOuter(fragmentPacket, packet)
  mustBeInteger(fragmentPacket, 'mtu', mtu, MTU_MIN, Infinity)
  const access = packet['access']
  if (emit === undefined && access.owner !== null) return access.owner.acceptFragments(access, mtu)
  return emitParts(fragmentPacket, packet, emit, mtu)
}

/** @param mtu - 0 to split a GSO packet */
function emitParts(call: Call, packet: Packet, emit: ((mp: Mblk) => void) | undefined, mtu: number): boolean {
  const cursor = edit(call, packet)
  if (typeof emit !== 'function')
    throw misuse(
      call,
      null,
      `the ${mtu === 0 ? 'second' : 'third'} argument must be a function, not ${shown(emit)}`,
    )
  const outerAccess = splitting
  const outerEmit = emitting
  splitting = packet['access']
  emitting = emit
  try {
    return mtu === 0 ? headers.splitPacket(cursor, emitPart) : fragments.fragmentPacket(cursor, mtu, emitPart)
  } finally {
    splitting = outerAccess
    emitting = outerEmit
  }
}

/** Adds an outermost tag of priority 0: 802.1Q, or 802.1ad with the type 0x88a8. @returns false if it is no frame */
export function pushVlan(packet: Packet, id: number, type: 0x8100 | 0x88a8 = 0x8100): boolean {
  const cursor = edit(pushVlan, packet)
  numberArgument(pushVlan, type, 'type')
  return afterChange(packet, resize.pushVlan(cursor, numberArgument(pushVlan, id, 'id'), type))
}

/** Removes the outermost tag. @returns false if there is none */
export function popVlan(packet: Packet): boolean {
  return resize.popVlan(edit(popVlan, packet))
}

/**
 * Adds or changes a TCP option. An option that is new, or whose length changes, is placed before the other options. The
 * header then grows by the option's size, padded to a multiple of 4 bytes. The options cannot exceed 40 bytes, and the
 * header of a fragment, a quoted packet or a malformed packet cannot grow.
 * @param value - the bytes that follow the option's kind and length
 * @returns false if the header would have to grow, and cannot
 */
export function setTcpOption(packet: Packet, kind: number, value: ArrayLike<number>): boolean {
  const cursor = edit(setTcpOption, packet)
  if (typeof value !== 'object' || !Number.isInteger(value?.length))
    throw misuse(setTcpOption, null, `the value must be a list of bytes, not ${shown(value)}`)
  for (let i = 0; i < value.length; i++) numberArgument(setTcpOption, value[i]!, 'each byte')
  return afterChange(packet, resize.setTcpOption(cursor, integerArgument(setTcpOption, 'kind', kind), value))
}
