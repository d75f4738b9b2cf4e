/** Routes of the kernel in the namespaces of a lab. */
import { cidrAddress, subnetOf } from '../file/addressing.ts'
import { type PlannedRoute, routesOf } from '../file/routes.ts'
import { type LabNode, linksOf, namespaceName, type Topology } from '../file/topology.ts'
import { type NamespaceSite, using } from './namespaces.ts'

/** Whether the kernel holds a node's routes. On an Ethernet, stacks hold their own. */
const isOfKernel = ({ ethernet }: Topology, { kind }: LabNode): boolean =>
  ethernet !== true || kind === 'linux'

/**
 * Sets the routes of a node's namespace; may be called again.
 * @param isDown - links that are down, whose routes the kernel would refuse
 */
export function setRoutes(
  site: NamespaceSite,
  topology: Topology,
  node: LabNode,
  isDown: (device: string) => boolean = () => false,
): void {
  if (!isOfKernel(topology, node) || linksOf(topology, node.name).length === 0) return
  const routes = routesOf(topology, node).filter(route => !isDown(route.device))
  using(site, namespaceName(topology.name, node.name), control => {
    control.addRoutes(
      routes.map(route => withSource(route, node)),
      { replace: true },
    )
  })
}

/** Adds a source address to a kernel host's route, so that it uses its own address on every link. */
function withSource(route: PlannedRoute, node: LabNode): PlannedRoute & { readonly source?: string } {
  if (node.kind !== 'linux') return route
  const own = node.addresses.find(address => address.includes(':') === route.to.includes(':'))
  return own === undefined ? route : { ...route, source: cidrAddress(own) }
}

/** Removes routes over the lab's links to destinations that are gone: another node may get their addresses. */
export function removeStaleRoutes(site: NamespaceSite, topology: Topology, node: LabNode): void {
  if (!isOfKernel(topology, node)) return
  const wanted = new Set(routesOf(topology, node).map(({ to }) => subnetOf(to)))
  const own = linksOf(topology, node.name).flatMap(({ ends }) => ends.filter(end => end.node === node.name))
  using(site, namespaceName(topology.name, node.name), control => {
    const devices = new Map(control.list().map(({ index, name }) => [index, name]))
    for (const { to, link } of control.staticRoutes()) {
      const device = devices.get(link)
      if (device !== undefined && own.some(end => end.interface === device) && !wanted.has(to))
        control.removeRoute({ to, device })
    }
  })
}
