/**
 * Packet sockets, which make an existing interface usable like a TAP device. The interface accepts a second MAC address
 * for the node, while the kernel keeps using the interface with the original address.
 * @see packet(7)
 */

import { type MacAddress, parseMac } from '../base/address/mac.ts'
import { StackError } from '../base/errors.ts'
import { type Advice, orThrow } from './host-error.ts'
import { LinkControl } from './netlink/links.ts'
import { ARPHRD_ETHER, type KernelLink } from './netlink/rtnetlink.ts'
import { requireShimCall, type Shim, type ShimPacket } from './shim.ts'
import { OFFLOAD_TSO, type TunDevice, VNET_HEADER_SIZE } from './tun.ts'

/** Size in bytes of the socket's receive buffer: room for several 64 KiB GSO packets and their answers. */
const BUFFER_BYTES = 4 * 1024 * 1024

// Levels and options of setsockopt(2), and types of memberships.
const SOL_SOCKET = 1
const SO_RCVBUF = 8
const SO_RCVBUFFORCE = 33
const SOL_PACKET = 263
const PACKET_AUXDATA = 8
export const PACKET_VNET_HDR = 15
export const PACKET_IGNORE_OUTGOING = 23
const PACKET_FANOUT_HASH = 0
const PACKET_FANOUT_FLAG_UNIQUEID = 0x2000
const PACKET_FANOUT_FLAG_IGNORE_OUTGOING = 0x4000
export const PACKET_MR_PROMISC = 1
export const PACKET_MR_ALLMULTI = 2
export const PACKET_MR_UNICAST = 3

export interface PacketOptions {
  /** Name of an Ethernet interface that is up. */
  readonly name: string
  /** Path of the network namespace; the current one by default. */
  readonly namespace?: string
  /** Receive frames for this MAC address, plus multicast and broadcast. Default: all frames. */
  readonly mac?: string
  /** Leave checksums and segmentation to the kernel; default true. */
  readonly offload?: boolean
  /** Descriptor of a socket that this function has opened before, to take over instead of opening one. */
  readonly descriptor?: number
}

export interface PacketDevice extends TunDevice {
  /** Bytes of the largest IP packet. */
  readonly mtu: number
}

const ZERO_MAC: MacAddress = { high: 0, low: 0 }

const ADVICE: Advice = {
  EPERM: {
    meaning: 'it needs CAP_NET_RAW in the user namespace that owns the network namespace',
    hint: 'run as root, or in a user namespace (unshare -Urn)',
  },
  ENOENT: { meaning: 'there is no such network namespace' },
  EAFNOSUPPORT: { meaning: 'the kernel has no packet sockets', hint: 'load the module (modprobe af_packet)' },
}

/**
 * Opens a packet socket.
 * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_ARGUMENT` if the interface is not Ethernet or is down, `ERR_PERMISSION`
 */
export function openPacketSocket(shim: Shim, options: PacketOptions): PacketDevice {
  const { name, namespace = '', offload = true } = options
  requireShimCall(shim, 'packetOpen')
  const { index, mtu } = ethernetInterface(shim, namespace, name)
  const fd =
    options.descriptor ?? orThrow(shim.packetOpen(namespace), `open a packet socket for ${name}`, ADVICE)
  try {
    // Ignore failure: kernels before 4.20 lack this option, and the module above then drops our own outgoing frames.
    shim.packetOption(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
    widenReceiveBuffer(shim, fd, BUFFER_BYTES)
    orThrow(shim.packetOption(fd, SOL_PACKET, PACKET_AUXDATA, 1), `receive the VLAN tags of ${name}`)
    const hasHeader = shim.packetOption(fd, SOL_PACKET, PACKET_VNET_HDR, 1) === 0
    const { high, low } = parseMac(options.mac ?? '') ?? ZERO_MAC
    const whose = options.mac === undefined ? PACKET_MR_PROMISC : PACKET_MR_UNICAST
    orThrow(shim.packetJoin(fd, index, whose, high, low), `receive on ${name}`)
    orThrow(shim.packetJoin(fd, index, PACKET_MR_ALLMULTI, 0, 0), `receive groups on ${name}`)
    // The kernel refuses to bind a socket that is in a group.
    if (options.descriptor === undefined) orThrow(shim.packetBind(fd, index), `receive from ${name}`)
    const offloads = hasHeader && offload ? OFFLOAD_TSO : 0
    return { fd, name, vnetHeaderBytes: hasHeader ? VNET_HEADER_SIZE : 0, offloads, mtu }
  } catch (error) {
    shim.fdClose(fd)
    throw error
  }
}

/** Without CAP_NET_ADMIN the kernel gives no more than net.core.rmem_max. */
export function widenReceiveBuffer(shim: ShimPacket, fd: number, bytes: number): void {
  if (shim.packetOption(fd, SOL_SOCKET, SO_RCVBUFFORCE, bytes) < 0)
    shim.packetOption(fd, SOL_SOCKET, SO_RCVBUF, bytes)
}

/** Makes the kernel divide the frames of an interface among its packet sockets, by flow. @throws StackError */
export function fanOut(shim: ShimPacket, descriptors: readonly number[], name: string): void {
  const mode = PACKET_FANOUT_HASH | PACKET_FANOUT_FLAG_IGNORE_OUTGOING
  let group: number | null = null
  for (const fd of descriptors) {
    const joined = shim.packetFanout(
      fd,
      group ?? 0,
      group === null ? mode | PACKET_FANOUT_FLAG_UNIQUEID : mode,
    )
    group = orThrow(joined, `divide the frames of ${name} among the threads`)
  }
}

function ethernetInterface(shim: Shim, namespace: string, name: string): KernelLink {
  using control = new LinkControl(shim, namespace)
  const link = control.get(name)
  if (link.type !== ARPHRD_ETHER)
    throw new StackError('ERR_BAD_ARGUMENT', `${name} is not an Ethernet interface`, {
      hint: '"ip link" shows those that are: link/ether',
    })
  if (!link.up)
    throw new StackError('ERR_BAD_ARGUMENT', `the interface ${name} is down`, {
      hint: `ip link set ${name} up`,
    })
  return link
}
