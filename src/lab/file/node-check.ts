/**
 * Checks that each node can start with its settings from the lab file. Errors are reported at their place in that file.
 */

import { checkAcceptedConfig } from '../../node/config/config.ts'
import type { ConfigPath } from '../../node/config/network.ts'
import { LINKS_MAX, type NodeConfig, type NodeConfigInput } from '../../node/config/schema.ts'
import { declaredServices } from '../../node/config/services.ts'
import { ConfigError, formatKeyPath } from '../../node/config/yaml-reader.ts'
import type { Features } from '../../node/features.ts'
import { ROUTES_MAX } from '../../stack/inet/ip/routing/routes.ts'
import type { LabDiagnostic } from '../topology/diagnostics.ts'
import { type LabNode, linksOf, type Topology } from '../topology/topology.ts'
import { mayDeferWires } from './deferring.ts'
import { forTrial, isLabWide } from './feature-settings.ts'
import { inprocConfigOf, wiresOf } from './inproc-wiring.ts'
import { namespaceConfigOf, unlinkedConfigOf } from './namespace-wiring.ts'
import { plainRoutesMax } from './routes/wire-routes.ts'

/** Maps the node file keys that come from a lab file to their names in the lab file. */
function inheritedKey([top, link, key, below]: ConfigPath): string | undefined {
  if (top === 'autopush') return top
  if (top !== 'links') return undefined
  if (key === 'driver' && below === undefined) return 'wireguard'
  return link === 0 && (key === 'modules' || key === 'mtu') ? key : undefined
}

const SOCKETS = { control: 'control', ipc: 'ipc' }
const SETTING = { sockets: SOCKETS, fabric: '/fabric' }
/** Number of routes that a stack starts with, for its loopback. */
const LOOPBACK_ROUTES = 2

/** @returns diagnostics about every node that has its own stack, which in a single-process lab is every node */
export function checkNodes(features: Features, topology: Topology): LabDiagnostic[] {
  if (topology.mode === 'netns') {
    const stacks = topology.nodes.filter(node => node.kind !== 'linux')
    return stacks.flatMap(node =>
      checkNode(features, node, () => checkedInNamespace(features, topology, node)),
    )
  }
  const wires = wiresOf(topology)
  if (wires.length > LAB_WIRES_MAX) {
    const message =
      `${wires.length} pairs of nodes are neighbours, and a lab in one process can have at most ${LAB_WIRES_MAX}: ` +
      'all members of a segment are neighbours, so put a router or a switch in place of the large segments'
    return [{ path: ['links'], message }]
  }
  return topology.nodes.flatMap(node => {
    const tooMany = checkWires(topology, node)
    if (tooMany !== null) return [tooMany]
    // The wires of a segment differ only in their names. The node's own addresses are among the lab's destinations.
    const isShort = mayDeferWires(topology, node) && 2 * plainRoutesMax(features, topology) < ROUTES_MAX
    return checkNode(features, node, () =>
      checkedRoutes(features, inprocConfigOf(features, topology, node, wires, SOCKETS, isShort)),
    )
  })
}

/** Yields the configuration of each stack, without what features add only when the lab comes up. */
export function* trialConfigs(features: Features, topology: Topology): Generator<NodeConfig> {
  const wires = topology.mode === 'netns' ? null : wiresOf(topology)
  for (const node of topology.nodes.filter(({ kind }) => kind !== 'linux' || wires !== null)) {
    const input = wires
      ? inprocConfigOf(features, topology, node, wires, null)
      : namespaceConfigOf(features, topology, node, SETTING)
    const config = forTrial(features, checkAcceptedConfig(features, input))
    const leftOut = declaredServices(features).filter(
      ([, info]) => topology.mode === 'sim' && info.needsRealTime,
    )
    yield {
      ...config,
      services: { ...config.services, ...Object.fromEntries(leftOut.map(([name]) => [name, null])) },
    }
  }
}

/** Maximum wires per node. One link is reserved for the node's own address. */
const WIRES_MAX = LINKS_MAX - 1
/** Maximum wires of a lab, which bounds its memory. It is enough for one segment of the largest size. */
const LAB_WIRES_MAX = 32_768

function checkWires(topology: Topology, node: LabNode): LabDiagnostic | null {
  const count = linksOf(topology, node.name).reduce((sum, link) => sum + link.ends.length - 1, 0)
  if (count <= WIRES_MAX) return null
  const message =
    `${node.name} has ${count} neighbours, and a node in one process can have at most ${WIRES_MAX}: ` +
    'use mode netns, or put a node between them (each other member of a segment is a neighbour)'
  return { path: ['nodes', node.name], message }
}

function checkRouteCount({ links = [], routes = [] }: NodeConfigInput, advice: string): void {
  const connected = links.reduce((sum, link) => sum + (link.addresses?.length ?? 0), LOOPBACK_ROUTES)
  const count = routes.length + connected
  if (count > ROUTES_MAX)
    throw new NodeLimit(`needs ${count} routes, but a stack holds at most ${ROUTES_MAX}: ${advice}`)
}

function checkedInNamespace(features: Features, topology: Topology, node: LabNode): NodeConfig {
  if (topology.aggregateWithin !== undefined && node.kind === 'stack')
    checkRouteCount(
      namespaceConfigOf(features, topology, node, SETTING),
      'give it "kind: linux", or use fewer links',
    )
  // The lab has made the links, routes and names. Checking them for each node would dominate the time for a large lab.
  return checkAcceptedConfig(features, unlinkedConfigOf(features, topology, node, SOCKETS))
}

function checkedRoutes(features: Features, input: NodeConfigInput): NodeConfig {
  checkRouteCount(input, 'use mode netns, or fewer links')
  // The lab has made the routes, so the user can fix nothing in them. They are checked when the node starts.
  return checkAcceptedConfig(features, { ...input, routes: [] })
}

class NodeLimit extends Error {}

function checkNode(features: Features, node: LabNode, check: () => NodeConfig): LabDiagnostic[] {
  const path = ['nodes', node.name]
  try {
    check()
    return []
  } catch (error) {
    if (error instanceof NodeLimit) return [{ path, message: `${node.name} ${error.message}` }]
    if (!(error instanceof ConfigError)) throw error
    return error.byPath().map(({ path: keys, message }) => {
      if (keys[0] === 'services' || Object.hasOwn(node.passedOn ?? {}, keys[0]!))
        return { path: [...path, ...keys], message }
      if (isLabWide(features, String(keys[0]))) return { path: keys, message }
      const key = inheritedKey(keys)
      const isInFirstLink = keys[0] === 'links' && keys[1] === 0 && keys.length > 2
      const rest = formatKeyPath(keys.slice(isInFirstLink ? 3 : 1))
      return {
        path: [...path, ...(key === undefined ? [] : [key])],
        message: rest === '' ? message : `${rest}: ${message}`,
      }
    })
  }
}
