/** Chooses the address from which a lab's stack sends. */

import { SELF_LINK } from '../../stack/base/address/hosts.ts'
import type { LabLink, LabNode, Topology } from '../topology/topology.ts'
import { pooled } from './callers.ts'

const linkPrefixes = new WeakMap<Topology['links'], string[]>()

/**
 * The key `source` of a stack's link. A stack sends from its own address, if the lab routes the answers. It uses the
 * link's address towards the address of any link, and in an Ethernet lab without `multipath`. With `multipath`, a link's
 * address would tie a flow to that link.
 */
export function sourceKey(
  topology: Topology,
  node: LabNode,
  link: LabLink,
): { source?: { link: string; except: string[] } } {
  const { ethernet, links, multipath, routing } = topology
  if (
    (ethernet === true && multipath !== true) ||
    routing?.mode === 'none' ||
    node.kind === 'switch' ||
    link.upper !== undefined
  )
    return {}
  const except =
    linkPrefixes.get(links) ??
    pooled(
      topology,
      links.flatMap(({ subnets }) => subnets),
    )
  linkPrefixes.set(links, except)
  return { source: { link: SELF_LINK, except } }
}
