/**
 * A lab's uplink from one node to this host's networks: through a gateway, or the kernel's NAT. Its devices lie in the
 * namespace of a kernel host, or behind the link `uplink1` of a stack.
 */
import { StackError } from '../../stack/base/errors.ts'
import { addressIn, checkSubnet, FALLBACK_SUBNETS, freeSubnet } from '../../stack/host/guest/subnets.ts'
import { netnsPath } from '../../stack/host/namespace.ts'
import { hostRoutes } from '../../stack/host/netlink/host-routes.ts'
import { inspectTunNode } from '../../stack/host/privilege.ts'
import { prefixesOf } from '../file/routes/destinations.ts'
import { outerNamespace, UPLINK_RESOLVER, UPLINK_SUBNET, uplinkStack } from '../file/stack-uplink.ts'
import { familyOf } from '../topology/addressing.ts'
import { type LabNode, namespaceName, type Topology } from '../topology/topology.ts'
import { isInside } from './privileges.ts'
import type { RunningLab } from './running-lab.ts'
import { hasGateway, updateGateway } from './uplink-gateway.ts'
import { makeNat } from './uplink-nat.ts'
import { hostSearchList, serverBeyondNat } from './uplink-resolver.ts'
import { joinStack } from './uplink-stack.ts'

/** Carries the choice of a subnet into a lab's user namespace, where the host's routes do not show. */
const SUBNET_VARIABLE = 'PUTNEXT_UPLINK_SUBNET'

const gatewaySubnet = (topology: Topology): string =>
  (isInside() && process.env[SUBNET_VARIABLE]) ||
  freeSubnet([UPLINK_SUBNET, ...FALLBACK_SUBNETS], takenPrefixes(topology))

/** The environment for a process that brings the lab up in a user namespace, where it cannot see the host's routes. */
export const uplinkVariables = (topology: Topology): Record<string, string> =>
  topology.uplink !== undefined && topology.mode === 'netns'
    ? { [SUBNET_VARIABLE]: gatewaySubnet(topology) }
    : {}

/** Call it before the command runs again in a user namespace. */
export function passUplinkSubnet(topology: Topology): void {
  Object.assign(process.env, uplinkVariables(topology))
}

/**
 * Chooses the gateway for a lab without root. A gateway is the name server of the nodes that have no other.
 * @throws StackError `ERR_PERMISSION` if such a lab asks for NAT
 */
export function withUplink(topology: Topology, inUserNamespace = false): Topology {
  const { uplink, uplinkVia = inUserNamespace ? 'gateway' : 'nat' } = topology
  if (uplinkVia === 'nat' && inUserNamespace)
    throw new StackError('ERR_PERMISSION', 'only root can give a lab an uplink with "via: nat"', {
      hint: 'write "via: gateway"; or run the command as root, and start a container with --privileged',
    })
  const given = topology.uplinkSubnet && checkSubnet(topology.uplinkSubnet)
  if (uplink === undefined) return topology
  if (uplinkVia === 'nat') return withResolver(topology)
  const subnet = given ?? gatewaySubnet(topology)
  return {
    ...topology,
    uplinkVia,
    ...(subnet !== UPLINK_SUBNET && { uplinkSubnet: subnet }),
    nodes: withServer(topology, subnet),
  }
}

function withResolver(topology: Topology): Topology {
  if (serverBeyondNat() === undefined || inspectTunNode().state !== 'ok') return topology
  const nodes = withServer(topology, UPLINK_RESOLVER.subnet, hostSearchList())
  return { ...topology, uplinkResolves: true, nodes }
}

/** Makes the gateway of a subnet the name server of the nodes that have no other. */
const withServer = ({ nodes }: Topology, subnet: string, defaults: LabNode['dns'] = {}): LabNode[] =>
  nodes.map(node =>
    node.kind === 'switch' || node.dns?.servers !== undefined
      ? node
      : { ...node, dns: { servers: [addressIn(subnet, 1)], ...defaults, ...node.dns } },
  )

/**
 * @param warn - receives the reasons for which the uplink will not work
 * @throws StackError if the host refuses an operation
 */
export async function makeUplink(lab: RunningLab, warn: (text: string) => void): Promise<void> {
  const { site, topology } = lab
  const { uplink, uplinkVia } = topology
  if (uplink === undefined) return
  const namespace = netnsPath(uplinkNamespace(topology), site.directory)
  if (uplinkVia !== 'gateway') await makeCheckedNat(lab, namespace, warn)
  await updateUplink(lab)
}

async function makeCheckedNat(
  { site, directory, topology }: RunningLab,
  namespace: string,
  warn: (text: string) => void,
): Promise<void> {
  const used = takenPrefixes(topology)
  const ends = makeNat(site, directory, namespace, { requested: topology.uplinkSubnet, used })
  const { blockedByFirewall } = await import('./uplink-firewall.ts')
  const blocked = await blockedByFirewall(site.shim, namespace, ends, used)
  if (blocked !== null)
    warn(
      `this machine's firewall does not forward ${blocked}, so the uplink will not work: ` +
        `write "uplink: {node: ${topology.uplink}, via: gateway}", or allow forwarding from and to ${ends.device}`,
    )
  const server = topology.uplinkResolves ? undefined : serverBeyondNat()
  if (server !== undefined)
    warn(
      `without /dev/net/tun, the lab may not reach this machine's name server ${server}: ` +
        'provide the device, or give the nodes "dns: {servers: [ADDRESS]}"',
    )
}

/** Updates the routes after the lab's nodes or links changed, and starts a gateway that does not run. */
export async function updateUplink(lab: RunningLab): Promise<void> {
  const { topology } = lab
  if (topology.uplink === undefined) return
  const prefixes = labPrefixes(topology)
  const stack = uplinkStack(topology)
  if (stack !== null) joinStack(lab, stack, prefixes)
  if (hasGateway(topology)) await updateGateway(lab, uplinkNamespace(topology), prefixes)
}

/** The namespace whose kernel leads out. */
const uplinkNamespace = (topology: Topology): string =>
  uplinkStack(topology) === null
    ? namespaceName(topology.name, topology.uplink!)
    : outerNamespace(topology.name)

const takenPrefixes = (topology: Topology): string[] => [
  ...hostRoutes().map(({ to }) => to),
  ...labPrefixes(topology),
]

function labPrefixes({ nodes, links }: Topology): string[] {
  const prefixes = [...nodes.flatMap(prefixesOf), ...links.flatMap(({ subnets }) => subnets)]
  return prefixes.filter(prefix => familyOf(prefix) === 4)
}
