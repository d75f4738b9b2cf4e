/** Real networks differ in how a fault shows to a program. The seed chooses one, and any six seeds in a row meet all. */
import { groupOf } from '../file/events/partition.ts'
import type { Simulation } from '../sim/lab.ts'

/**
 * - `routed`: names are in `/etc/hosts`, and a router drops packets silently.
 * - `dns`: the same, with names from a name server.
 * - `switched`: names are in `/etc/hosts`, and hosts find each other with ARP.
 */
const NETWORKS = ['switched', 'routed', 'dns'] as const

export class Site {
  /** True if a name resolves to its IPv6 address first, as on most machines with both families. */
  readonly listsIpv6First: boolean
  /** Queries that a partition has kept from the name server. */
  lostQueries = 0
  private readonly stage: Simulation
  private readonly network: (typeof NETWORKS)[number]

  constructor(stage: Simulation) {
    const { seed } = stage.world
    this.stage = stage
    this.listsIpv6First = seed % 2 === 0
    this.network = NETWORKS[seed % NETWORKS.length]!
  }

  /** Sends a host's query, and returns whether it is answered. The name server stays with the majority of the hosts. */
  query(host: string): boolean {
    if (this.network !== 'dns') return true
    const { partition } = this.stage.faultState()
    const { nodes } = this.stage.topology
    const side = nodes.filter(({ name }) => groupOf(partition, name) === groupOf(partition, host))
    if (2 * side.length > nodes.length) return true
    this.lostQueries++
    return false
  }

  /** True if a host asks for the link-layer address of `address`, and gets no answer. */
  isNeighbourLost(host: string, address: string): boolean {
    if (this.network !== 'switched') return false
    const { lab, world, topology } = this.stage
    const { hosts } = lab.node(host)
    const peer = topology.nodes.find(({ name }) => hosts[name]?.includes(address))?.name
    if (peer === undefined || peer === host) return false
    if (!lab.isRunning(peer) || world.machine(peer).isPaused) return true
    const { partition, cuts, links } = this.stage.faultState()
    const link = links.find(({ ends }) => ends.every(({ node }) => node === host || node === peer))
    return groupOf(partition, host) !== groupOf(partition, peer) || cuts.some(cut => cut.link === link?.name)
  }
}
