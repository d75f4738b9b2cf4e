/** The lab of a simulated test: each pair of hosts has a link. */
import type { Node } from '../../node/node.ts'
import { SELF_LINK } from '../../stack/base/address/hosts.ts'
import { overlayImpair } from '../../stack/module/impair/impair-keys.ts'
import type { LinkAddresses } from '../../stack/transport/link-addresses.ts'
import { parseLab } from '../file/lab-file.ts'
import { notSimulated } from '../sim/lab.ts'
import type { Topology } from '../topology/topology.ts'
import { readAsFile, refuse, type SimulateSettings } from './options.ts'

const HOSTS_MAX = 32
/** Prefix length of the pools from which hosts get their addresses, in both families. */
const LAN_LENGTH = 16

/** The plain labs of each test, by the names of their hosts. Each seed would otherwise check them again. */
const plainMeshes = new WeakMap<SimulateSettings, Map<string, Topology>>()
const CACHED_MAX = 2 * HOSTS_MAX

/** Lets a node's broadcasts and multicast reach all other hosts, each over its own link. */
export const joinLan = (node: Node): void => node.network.makeLan?.(SELF_LINK, LAN_LENGTH)

/** Shows a host's addresses with the LAN's netmask, from which programs compute the broadcast address. */
export const withLanNetmask = (link: LinkAddresses): LinkAddresses =>
  link.name === SELF_LINK
    ? { ...link, addresses: link.addresses.map(cidr => cidr.replace(/\d+$/, `${LAN_LENGTH}`)) }
    : link

/** @param nodes - as in a lab file. The links of later nodes come later, so a lab keeps its numbers as it grows. */
export function buildMesh(settings: SimulateSettings, nodes: object, seed = 1): Topology {
  if (!isPlain(settings, nodes)) return { ...readMesh(settings, nodes), seed }
  const key = JSON.stringify(Object.keys(nodes))
  const known = plainMeshes.get(settings) ?? new Map<string, Topology>()
  const mesh = known.get(key) ?? readMesh(settings, nodes)
  if (known.size < CACHED_MAX) plainMeshes.set(settings, known.set(key, mesh))
  return { ...mesh, seed }
}

/** A plain lab names no file that could change between seeds. */
const isPlain = ({ link, lab }: SimulateSettings, nodes: object): boolean =>
  [lab, ...Object.values(nodes)].every(keys => Object.keys(keys ?? {}).length === 0) &&
  !link.modules &&
  !link.trace

function readMesh({ features, link, lab, directory }: SimulateSettings, nodes: object): Topology {
  const names = Object.keys(nodes)
  if (names.length === 0) return { name: 'test', mode: 'sim', seed: 1, nodes: [], links: [] }
  if (names.length > HOSTS_MAX) refuse(`a simulation has at most ${HOSTS_MAX} hosts`)
  if (names.some(name => /^\d/.test(name))) refuse('the name of a host must begin with a letter')
  const { mtu, modules, ...values } = link
  const each = { mtu, modules, impair: overlayImpair<typeof values>({ delay: '1ms' }, values) }
  const links = names.flatMap((b, i) => names.slice(0, i).map(a => ({ endpoints: [a, b], ...each })))
  const file = { ...lab, version: 1, name: 'test', mode: 'sim', nodes, links }
  const topology = readAsFile('simulate', file, text => parseLab(features, 'simulate', text, { directory }))
  for (const { name, kind, services } of topology.nodes) {
    const real = kind === 'stack' ? notSimulated(features).find(service => services[service]) : kind
    if (real !== undefined) refuse(`${name}: "${real}" cannot be simulated`)
  }
  // With no addresses on links, a host sends from the address that its name has.
  const bare = topology.links.map(one => ({ ...one, ends: one.ends.map(end => ({ ...end, addresses: [] })) }))
  return { ...topology, links: bare }
}
