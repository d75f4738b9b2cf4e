/** The ports of TCP and UDP on a node that has a kernel above it. The second to bind a port gets `EADDRINUSE`. */
import type { IpAddress } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { PortRange } from './ephemeral-ports.ts'

export interface PortBinding {
  readonly protocol: 'tcp' | 'udp'
  /** The wildcard of IPv6 also covers IPv4, unless `ipv6Only` is set. */
  readonly address: IpAddress
  readonly ipv6Only: boolean
  readonly port: number
  /** The kernel's sockets with SO_REUSEADDR may bind it too. */
  readonly reuses?: boolean
  /** The stack chose the port for a UDP socket, of which there may be very many. */
  readonly isEphemeral?: boolean
}

export interface KernelPorts {
  /** The kernel's ephemeral ports. */
  readonly range: PortRange
  /** Keeps a port from the kernel's programs, in place of the holder's former one. @returns false if one has it */
  take(holder: object, binding: PortBinding): boolean
  release(holder: object): void
  /** Stops keeping a port that the node is about to bind in the kernel too. */
  handOver(port: number): void
  /** Whether a socket of any processor has ever asked for this port. Its connections may outlive it. */
  wasTaken(isUdp: boolean, port: number): boolean
}

/** Size of the memory in which the processors of a node note these ports. */
export const KERNEL_PORTS_BYTES = 160 * 1024

export const kernelPorts = sharedTable<Runtime, KernelPorts>('kernelPorts')

interface CallEnd {
  readonly address: string
  readonly port: number
}

/** Of a node with a kernel above it: whether the stack's own TCP is the caller of a connection to that kernel. */
export const callsOfStack = sharedTable<Runtime, (caller: CallEnd, called: CallEnd) => boolean>(
  'callsOfStack',
)

/** @param call - the call that fails @throws StackError `ERR_ADDR_IN_USE` */
export function takeFromKernel(ports: KernelPorts, call: string, holder: object, binding: PortBinding): void {
  if (ports.take(holder, binding)) return
  const port = `${binding.protocol.toUpperCase()} port ${binding.port}`
  throw new StackError('ERR_ADDR_IN_USE', `${call}: a Linux program on this node has ${port}`, {
    hint: 'choose another port, or end that program first',
  })
}

/** For a connection from a port of the program's choice. Its addresses and ports keep it apart afterwards. */
export function checkWithKernel(
  ports: KernelPorts,
  address: IpAddress,
  port: number,
  mayShare = false,
): void {
  const holder = {}
  const binding = { protocol: 'tcp', address, ipv6Only: false, port } as const
  if (mayShare) ports.take(holder, binding)
  else takeFromKernel(ports, 'connect', holder, binding)
  ports.release(holder)
}
