/** The uplink of a stack on an Ethernet: its link to the kernel in its namespace, which routes out of the lab. */
import { nodeOf, type Topology } from './topology.ts'

/**
 * The two devices that join a stack to the kernel in its namespace. On an Ethernet the stack forwards, and that kernel
 * only does NAT. The addresses are those that RFC 7335 reserves for use within a host.
 */
export const UPLINK_OF_STACK = {
  device: 'uplink1',
  address: '192.0.0.2/29',
  kernel: { device: 'uplink2', address: '192.0.0.1/29' },
} as const

/** Whether lab packets reach the kernel in a node's namespace only through the node's stack. */
export const hasStackBetween = (topology: Topology, node: string): boolean =>
  topology.ethernet === true && topology.uplink === node && nodeOf(topology, node).kind === 'stack'
