/** Lists the kernel's objects that a topology needs. An object holds every value whose change makes it anew. */

import { devicesOf, joinsStacks } from '../file/end-devices.ts'
import { ownAddresses } from '../file/expand/own-addresses.ts'
import { type CableEnd, type KernelObject, portName } from '../file/kernel-objects.ts'
import { modulesAtEnd } from '../file/link-modules.ts'
import { outerNamespace, uplinkStack } from '../file/stack-uplink.ts'
import { asHostRoute } from '../topology/addressing.ts'
import { cableValues, deviceValues } from '../topology/link-keys.ts'
import { endsHere, isRemotePair, needsFabric, nodesHere, remoteDevice } from '../topology/placement.ts'
import { hasCable } from '../topology/stacked-links.ts'
import {
  FABRIC,
  type LabLink,
  type LabNode,
  type LinkEnd,
  namespaceName,
  type Topology,
} from '../topology/topology.ts'

const namespaceOf = (lab: string, node: LabNode): KernelObject => ({
  kind: 'namespace',
  name: namespaceName(lab, node.name),
  congestion: node.congestion,
  addresses: node.kind === 'linux' ? ownAddresses(node).map(asHostRoute) : [],
  exec: node.exec,
  ...(node.host && { host: node.host }),
  ...(node.kind === 'linux' && node.ports && { ports: node.ports }),
})

export function kernelObjectsOf(topology: Topology): KernelObject[] {
  const { name: lab, links } = topology
  const fabric = namespaceName(lab, FABRIC)
  const cableEnd = (end: LinkEnd, link: LabLink): CableEnd => {
    const devices = devicesOf(topology, link, end)
    const hasModules = (link.modulesAt?.[end.node] ?? link.modulesFrom?.[end.node]) !== undefined
    return {
      ...end,
      namespace: namespaceName(lab, end.node),
      ...(devices && { devices: { ...devices, namespace: fabric } }),
      ...(devices && hasModules && { modules: modulesAtEnd(link, end.node) }),
    }
  }
  const cables = links.filter(hasCable).flatMap((link): KernelObject[] => {
    const { name } = link
    const cable = { ...deviceValues(link), ...cableValues(link), modules: link.modules ?? null }
    const ends = endsHere(topology, link)
    if (ends.length === 0) return []
    if (isRemotePair(topology, link)) {
      const end = cableEnd(ends[0]!, link)
      return [
        { kind: 'port', name: remoteDevice(topology, link), namespace: fabric, bridge: null, end, ...cable },
      ]
    }
    if (link.kind === 'pair') {
      const hasMemory = joinsStacks(topology, link)
      return [{ kind: 'pair', name, ...cable, ends: link.ends.map(end => cableEnd(end, link)), hasMemory }]
    }
    const ports = ends.map(
      (end): KernelObject => ({
        kind: 'port',
        name: portName(topology, link, end.node),
        namespace: fabric,
        bridge: name,
        end: cableEnd(end, link),
        ...cable,
      }),
    )
    return [{ kind: 'bridge', name, namespace: fabric, ...deviceValues(link) }, ...ports]
  })
  const common: KernelObject = {
    kind: 'namespace',
    name: fabric,
    isFabric: true,
    congestion: null,
    addresses: [],
    exec: [],
  }
  return [
    ...nodesHere(topology).map(node => namespaceOf(lab, node)),
    ...(needsFabric(topology) ? [common] : []),
    ...(uplinkStack(topology) === null ? [] : [{ ...common, name: outerNamespace(lab) }]),
    ...cables,
  ]
}
