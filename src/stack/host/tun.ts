/**
 * Opens TUN and TAP devices in a network namespace, probes their offloads, and explains failures. Features are detected
 * by trying them, never from the kernel version.
 * @see Documentation/networking/tuntap.rst, netdevice(7)
 */

import { constants } from 'node:os'
import { StackError } from '../base/errors.ts'
import { type Advice, hostError, orThrow } from './host-error.ts'
import { explainTunNode, inspectTunNode, type TunNode } from './privilege.ts'
import type { ShimPorts, ShimTun } from './shim.ts'

export const IFF_TUN = 0x0001
export const IFF_TAP = 0x0002
export const IFF_MULTI_QUEUE = 0x0100
export const IFF_NO_PI = 0x1000
export const IFF_VNET_HDR = 0x4000
/** Only make a new device, never join one that exists. */
export const IFF_TUN_EXCL = 0x8000

export const OFFLOAD_CSUM = 0x01
export const OFFLOAD_TSO4 = 0x02
export const OFFLOAD_TSO6 = 0x04
export const OFFLOAD_USO4 = 0x20
export const OFFLOAD_USO6 = 0x40

/** Bytes of `struct virtio_net_hdr` before each packet. */
export const VNET_HEADER_SIZE = 10

/** Largest MTU of a TAP device: 65,535 less the Ethernet header. */
export const TAP_MTU_MAX = 65_521

export const OFFLOAD_TSO = OFFLOAD_CSUM | OFFLOAD_TSO4 | OFFLOAD_TSO6
/** Offload sets to try, best first. The kernel requires both USO bits together, and CSUM with any other offload. */
const OFFLOAD_CANDIDATES: readonly number[] = [
  OFFLOAD_TSO | OFFLOAD_USO4 | OFFLOAD_USO6,
  OFFLOAD_TSO,
  OFFLOAD_CSUM,
  0,
]

export interface TunOptions {
  /** `tun` carries IP packets, `tap` Ethernet frames; `tun` by default. */
  readonly kind?: 'tun' | 'tap'
  /** Interface name, 1 to 15 bytes; a `%d` in it is replaced by the first free number. */
  readonly name: string
  /** Path of the network namespace, as `/run/netns/NAME`; the current one by default. */
  readonly namespace?: string
  /** Request a virtio header before each packet. Default: request it, and continue without it if refused. */
  readonly vnetHeader?: boolean
  /** Use the offloads that the device has; default true. Needs the virtio header. */
  readonly offload?: boolean
  /** Open one queue of a multi-queue device. */
  readonly multiQueue?: boolean
  /** Fail if the device already exists, as a persistent one does. Default: false. */
  readonly exclusive?: boolean
  /** Descriptor of an already open device with virtio headers, to take over instead of opening one. */
  readonly descriptor?: number
}

export interface TunDevice {
  /** Owned by the caller until a port is attached to it. */
  readonly fd: number
  readonly name: string
  /** Size of the virtio header: 0 or {@link VNET_HEADER_SIZE}. */
  readonly vnetHeaderBytes: number
  /** `OFFLOAD_` bits that are on. */
  readonly offloads: number
}

const OPEN_ADVICE: Advice = {
  ENOENT: {
    meaning: '/dev/net/tun or the network namespace is not there',
    hint: 'load the module (modprobe tun); in a container pass the device (--device /dev/net/tun)',
  },
  ENODEV: {
    meaning: 'the kernel has no TUN driver behind /dev/net/tun',
    hint: 'load the module (modprobe tun)',
  },
  ENXIO: {
    meaning: 'the kernel has no TUN driver behind /dev/net/tun',
    hint: 'load the module (modprobe tun)',
  },
  EACCES: {
    meaning: 'the mode of /dev/net/tun forbids it',
    hint: 'run as root, or let the device be opened (chmod 666 /dev/net/tun: creating a device still needs CAP_NET_ADMIN, but using one that you own does not)',
  },
  EPERM: {
    meaning: 'it needs CAP_NET_ADMIN in the user namespace that owns the network namespace',
    hint: 'run as root, in a user namespace (unshare -Urn), or on a device made for you (ip tuntap add mode tun user $USER)',
  },
  EBUSY: {
    meaning: 'the name is in use',
    hint: 'choose another name, or end the process that holds the device',
  },
  EINVAL: {
    meaning: 'the kernel refuses the name or a flag, or a device of another kind has that name',
    hint: '"ip link" shows which names are taken. An existing device must have multi_queue if the node has several threads ("processors"), and must not have it otherwise',
  },
}

/**
 * Picks the advice for EPERM, which has two causes: a device cgroup (from open(2)) or a missing capability (from
 * TUNSETIFF). If /dev/net/tun can be opened, the cause is the capability.
 */
function adviceFor(inspect: () => TunNode): Advice {
  const node = inspect()
  if (node.state !== 'barred') return OPEN_ADVICE
  const { detail, remedy } = explainTunNode(node)
  return { ...OPEN_ADVICE, EPERM: { meaning: `/dev/net/tun does not open: ${detail}`, hint: remedy } }
}

/** The rule for interface names, for messages. */
export const DEVICE_NAME_RULE = '1 to 15 bytes without / : or space, and not . or ..'

/**
 * Applies the kernel's naming rule. A `%d` for the kernel to fill in is allowed. @see dev_valid_name, net/core/dev.c
 */
export function isDeviceName(name: string): boolean {
  const bytes = Buffer.byteLength(name)
  return bytes >= 1 && bytes <= 15 && name !== '.' && name !== '..' && !/[/:\s\0]/.test(name)
}

/**
 * Enables the largest set of offloads that the device accepts.
 * @returns `OFFLOAD_` bits, 0 if it accepts none
 */
export function probeOffload(shim: Pick<ShimTun, 'tunOffload'>, fd: number): number {
  return OFFLOAD_CANDIDATES.find(bits => shim.tunOffload(fd, bits) === 0) ?? 0
}

function tunFlags(options: TunOptions, vnetHeader: boolean): number {
  return (
    (options.kind === 'tap' ? IFF_TAP : IFF_TUN) |
    IFF_NO_PI |
    (vnetHeader ? IFF_VNET_HDR : 0) |
    (options.multiQueue === true ? IFF_MULTI_QUEUE : 0) |
    (options.exclusive === true ? IFF_TUN_EXCL : 0)
  )
}

const kindName = ({ kind = 'tun' }: TunOptions): string => kind.toUpperCase()

function openFd(
  shim: ShimTun,
  options: TunOptions,
  inspect: () => TunNode,
): { fd: number; vnetHeader: boolean } {
  if (options.descriptor !== undefined) return { fd: options.descriptor, vnetHeader: true }
  // With an empty name, the kernel picks one.
  if (options.name !== '' && !isDeviceName(options.name)) {
    const name = JSON.stringify(options.name)
    throw new StackError('ERR_BAD_ARGUMENT', `${name} cannot be the name of a ${kindName(options)} device`, {
      hint: `a name has ${DEVICE_NAME_RULE}`,
    })
  }
  const namespace = options.namespace ?? ''
  const vnetHeader = options.vnetHeader ?? true
  let fd = shim.tunOpen(namespace, options.name, tunFlags(options, vnetHeader))
  if (fd === -constants.errno.EINVAL && options.vnetHeader === undefined) {
    fd = shim.tunOpen(namespace, options.name, tunFlags(options, false))
    if (fd >= 0) return { fd, vnetHeader: false }
  }
  if (fd < 0) throw hostError(`open the ${kindName(options)} device ${options.name}`, -fd, adviceFor(inspect))
  return { fd, vnetHeader }
}

/**
 * Opens a TUN or TAP device. The interface is down and has no address: see `links.ts`.
 * @throws {@link StackError} with a hint: `ERR_NOT_FOUND` without a device node, `ERR_ACCESS` if its file mode forbids
 * access, `ERR_PERMISSION` without CAP_NET_ADMIN, `ERR_BUSY` if the name is in use, `ERR_BAD_ARGUMENT` for a bad name
 * or flag
 * @param inspect - examines the device node when the kernel refuses, to explain why
 */
export function openTun(
  shim: ShimTun & Pick<ShimPorts, 'fdClose'>,
  options: TunOptions,
  inspect: () => TunNode = inspectTunNode,
): TunDevice {
  const { fd, vnetHeader } = openFd(shim, options, inspect)
  try {
    const name = shim.tunName(fd)
    if (typeof name === 'number') throw hostError(`read the name of the ${kindName(options)} device`, -name)
    if (vnetHeader) orThrow(shim.tunVnetHdrSize(fd, VNET_HEADER_SIZE), `set the virtio header of ${name}`)
    const offloads = vnetHeader && options.offload !== false ? probeOffload(shim, fd) : 0
    // A persistent device still has the offloads of its last user.
    if (offloads === 0) shim.tunOffload(fd, 0)
    return { fd, name, vnetHeaderBytes: vnetHeader ? VNET_HEADER_SIZE : 0, offloads }
  } catch (error) {
    shim.fdClose(fd)
    throw error
  }
}
