/** Name resolution files that let a lab's nodes find each other. */
import { cidrAddress } from '../topology/addressing.ts'
import type { LabNode, Topology } from '../topology/topology.ts'

const tables = new WeakMap<Topology, Record<string, string[]>>()

/** The lab's hosts table, in node file format. Each node is listed as `NODE` and as `NODE.LAB`, and under its aliases. */
export function hostsOf(topology: Topology): Record<string, string[]> {
  return tables.getOrInsertComputed(topology, hostsTable)
}

function hostsTable(topology: Topology): Record<string, string[]> {
  const { name: lab, nodes } = topology
  const hosts: Record<string, string[]> = {}
  for (const { name, addresses } of nodes)
    if (addresses.length > 0) hosts[name] = hosts[`${name}.${lab}`] = addresses.map(cidrAddress)
  const shared = new Map<string, string[]>()
  for (const { aliases = [], addresses } of nodes)
    for (const alias of new Set(aliases))
      shared.set(alias, [...(shared.get(alias) ?? []), ...addresses.map(cidrAddress)])
  return { ...hosts, ...Object.fromEntries(shared) }
}

const LOCALHOST_ENTRIES = `127.0.0.1 localhost
::1 localhost ip6-localhost ip6-loopback
`

/** The text that replaces /etc/hosts for programs in a node's namespace. */
export function hostsText(topology: Topology): string {
  const { name: lab, nodes } = topology
  const ofNodes = nodes.flatMap(({ name, addresses, aliases = [] }) =>
    addresses.map(address => `${[cidrAddress(address), name, `${name}.${lab}`, ...aliases].join(' ')}\n`),
  )
  return [LOCALHOST_ENTRIES, ...ofNodes].join('')
}

/** The text that replaces /etc/resolv.conf for programs in a node's namespace. */
export const resolvText = ({ servers = [], search = [] }: NonNullable<LabNode['dns']>): string =>
  [
    ...servers.map(server => `nameserver ${server}\n`),
    ...(search.length > 0 ? [`search ${search.join(' ')}\n`] : []),
  ].join('')
