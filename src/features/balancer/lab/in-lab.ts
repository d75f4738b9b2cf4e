/** The addresses of a lab's farms. */

import type { LabHooks } from '../../../lab/lab-feature.ts'
import { cidrAddress } from '../../../lab/topology/addressing.ts'
import type { LabNode, Topology } from '../../../lab/topology/topology.ts'
import { splitHostPort } from '../../../stack/base/address/hosts.ts'

/** A farm as a lab file writes it. */
interface RawFarm {
  readonly address: string
  readonly store?: unknown
  readonly backends?: readonly (string | { readonly address: string })[]
}

/** Leaves out malformed ones: the check of the node's file, which comes later, reports them. */
const farmsOf = ({ services }: LabNode): RawFarm[] =>
  [(services['balancer'] || []) as RawFarm | RawFarm[]]
    .flat()
    .filter(farm => typeof farm?.address === 'string')

export const balancerInLab: LabHooks = {
  announcedBy: node => farmsOf(node).map(({ address }) => address),
  needsTrial: node => farmsOf(node).some(({ store }) => store !== undefined),
}

/** The addresses of the farms in which a node is a backend. Its certificate must contain them. */
export function servedAddresses({ nodes }: Topology, node: LabNode): string[] {
  const own = [node.name, ...node.addresses.map(cidrAddress)]
  // A farm without a list finds its backends by name, so any node may be one.
  const serves = ({ backends }: RawFarm): boolean =>
    backends?.some(each => own.includes(hostOf(typeof each === 'string' ? each : each.address))) ?? true
  return nodes
    .flatMap(farmsOf)
    .filter(serves)
    .map(({ address }) => address)
}

/** Removes the port from `HOST:PORT` or `[ADDRESS]:PORT`. */
const hostOf = (endpoint: string): string => splitHostPort(endpoint)[0] ?? endpoint
