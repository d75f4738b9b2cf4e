/** The entries in a node's file for a lab's links with a user's driver. */
import type { LabLink, Topology } from '../topology/topology.ts'
import { namedByOtherEnd } from '../topology/tunnel-ends.ts'

/** The keys that take the place of a wire's or an interface's. @param link - has a driver */
export function driverKeys(lab: Topology, link: LabLink, node: string): object {
  const { at, lower, mtu } = link.driver!
  const named = lower.length > 0 ? [] : namedByOtherEnd(lab, link, node)
  const interfaceOf = (name: string): string =>
    lab.links.find(one => one.name === name)!.ends.find(end => end.node === node)!.interface
  return {
    driver: at[node],
    lower: lower.map(interfaceOf),
    ...(mtu !== undefined && { mtu }),
    ...(named.length === 1 && { tunnelSource: named[0] }),
  }
}
