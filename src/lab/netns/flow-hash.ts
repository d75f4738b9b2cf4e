/** How the kernel of a namespace spreads flows over the next hops of a route. */
import { seedOf } from '../../stack/base/prng.ts'
import { netnsPath } from '../../stack/host/namespace.ts'
import { nodesHere } from '../topology/placement.ts'
import { type LabNode, namespaceName, type Topology } from '../topology/topology.ts'
import { type NamespaceSite, setIfSupported } from './namespaces.ts'

/** Both addresses, the protocol and both ports. */
const FIELDS = 0x37
const POLICY_PORTS = 1
/**
 * Hashes {@link FIELDS}. {@link POLICY_PORTS} reuses the random hash of the sender's socket, which crosses a veth pair
 * with the packet: every router would choose alike, whatever its seed.
 */
const POLICY_FIELDS = 3

/** Gives each new namespace of a lab with `multipath` a hash of its own. */
export function setFlowHashes(
  site: NamespaceSite,
  lab: Topology,
  warn: (text: string) => void,
  isNew: (node: LabNode) => boolean = () => true,
): void {
  if (lab.multipath !== true) return
  let isSeeded = true
  for (const { name } of nodesHere(lab).filter(node => node.kind === 'linux' && isNew(node))) {
    const path = netnsPath(namespaceName(lab.name, name), site.directory)
    for (const family of ['ipv4', 'ipv6']) {
      const hasFields = setIfSupported(site, path, `net.${family}.fib_multipath_hash_fields`, FIELDS)
      const policy = hasFields ? POLICY_FIELDS : POLICY_PORTS
      setIfSupported(site, path, `net.${family}.fib_multipath_hash_policy`, policy)
    }
    // It serves both families, and 0 asks for a random one.
    const seed = seedOf(lab.seed, name) >>> 1 || 1
    if (!setIfSupported(site, path, 'net.ipv4.fib_multipath_hash_seed', seed)) isSeeded = false
  }
  if (!isSeeded)
    warn(
      "the seed does not decide the kernel's paths, and its routers all choose alike, so some paths of a lab with " +
        'several tiers stay idle: use Linux 6.11 or later, or route through stacks',
    )
}
