/** The entries in a node's file for a lab's links with a user's driver. */
import type { LabLink, Topology } from '../topology/topology.ts'

/** The keys that take the place of a wire's or an interface's. @param link - has a driver */
export function driverKeys({ links }: Topology, { driver }: LabLink, node: string): object {
  const { at, lower, mtu } = driver!
  const interfaceOf = (name: string): string =>
    links.find(link => link.name === name)!.ends.find(end => end.node === node)!.interface
  return { driver: at[node], lower: lower.map(interfaceOf), ...(mtu !== undefined && { mtu }) }
}
