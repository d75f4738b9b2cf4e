/** The ports on which the sinks of a run listen. */

import type { Features } from '../../node/features.ts'
import { IPERF_PORT } from '../../node/services/iperf/declaration.ts'
import { labCertifier } from '../lab-feature.ts'
import { type LabEvent, nodeOf, type Topology } from '../topology/topology.ts'
import type { WorkloadPlan } from './plan.ts'

/** The ports that the lab chooses, used in turn. */
const FIRST_OWN_PORT = 15_201
const OWN_PORTS = 10_000

export interface SinkPort {
  readonly port: number
  /** The receivers that have a server on this port already. */
  readonly lenders: readonly string[]
  /** Frees the servers for the next test. Idempotent. */
  release(): void
}

/** @returns the port of the iperf3 server that the lab file gives a node; null if it has none */
export function serverPort(name: string, topology: Topology): number | null {
  const { services, exec } = nodeOf(topology, name)
  if (services['iperf']) return (services['iperf'] as { port?: number }).port ?? IPERF_PORT
  const startsServer = exec.some(command => /\biperf3\b.* (-[1D]*s|--server)/.test(command))
  return topology.mode === 'netns' && startsServer ? IPERF_PORT : null
}

/** @returns the port of the server that the lab file gives an `iperf` event's target; null if it has none for it */
export const declaredPort = ({ targets, options }: LabEvent, topology: Topology): number | null =>
  (options['transport'] ?? 'tcp') === 'tcp' ? serverPort(targets[1]!, topology) : null

/** A server takes one test at a time. So an event `iperf` that finds the file's server missing or busy gets a port of its own. */
export class SinkPorts {
  private readonly features: Features
  /** The nodes whose declared server has a test. */
  private readonly busy = new Set<string>()
  private chosen = 0

  constructor(features: Features) {
    this.features = features
  }

  /** @throws Error if a receiver's `trust` allows no sink */
  allocate(event: LabEvent, { receivers, port, settings }: WorkloadPlan, topology: Topology): SinkPort {
    for (const name of receivers) {
      const node = nodeOf(topology, name)
      // A sink admits anyone. Where callers need a certificate, only the lab file may allow that.
      if (labCertifier(this.features)?.certifies(node) && node.kind === 'stack' && !node.services['iperf'])
        throw new Error(`${name} has trust, so it needs the service iperf, allowed for anyone`)
    }
    const isFree = event.action === 'iperf' && !this.busy.has(receivers[0]!)
    const wanted = isFree ? declaredPort(event, topology) : port
    if (wanted === null) return { port: this.next(topology), lenders: [], release() {} }
    const isBuiltIn = settings.transport === 'tcp' || settings.transport === 'udp'
    const lenders = isBuiltIn ? receivers.filter(name => serverPort(name, topology) === wanted) : []
    const taken = lenders.filter(name => !this.busy.has(name))
    for (const name of taken) this.busy.add(name)
    const release = (): void => {
      for (const name of taken.splice(0)) this.busy.delete(name)
    }
    return { port: wanted, lenders, release }
  }

  /** Skips the ports that events of the file ask for. */
  private next({ events = [] }: Topology): number {
    for (let tries = 0; ; tries++) {
      const port = FIRST_OWN_PORT + (this.chosen++ % OWN_PORTS)
      if (tries === OWN_PORTS || !events.some(({ options }) => Number(options['port']) === port)) return port
    }
  }
}
