/** Carries the flows that reach a node on through the host's own sockets. */

import type { Counters } from '../../stack/base/counters.ts'
import { DEFAULT_SUBNETS, gatewayIn, guestIn } from '../../stack/host/guest/subnets.ts'
import type { Node } from '../node.ts'
import { FlowDecider } from './decide.ts'
import { GatewayNames } from './names/names.ts'
import { Drain } from './relay/drain.ts'
import { InboundPorts } from './relay/inbound-ports.ts'
import type { PublishedPort } from './relay/published-port.ts'
import { TcpRelay } from './relay/tcp-relay.ts'
import { UdpRelay } from './relay/udp-relay.ts'
import type { GatewayContext, GatewayLimits, GatewayOptions, GatewayPart } from './types.ts'

const DEFAULT_LIMITS: GatewayLimits = {
  connections: 16_384,
  waitingSyns: 4096,
  udpFlows: 4096,
  names: 16_384,
  decideMs: 10_000,
}

/** The addresses at both ends of the gateway's link. */
export const linkAddresses = ({
  subnets = DEFAULT_SUBNETS,
  addresses,
  guestAddresses,
}: GatewayOptions): Pick<GatewayContext, 'addresses' | 'guestAddresses'> => ({
  addresses: addresses ?? subnets.map(gatewayIn),
  guestAddresses: guestAddresses ?? subnets.map(guestIn),
})

export const resolveLimits = ({ limits = {} }: GatewayOptions): GatewayLimits => ({
  ...DEFAULT_LIMITS,
  ...Object.fromEntries(Object.entries(limits).filter(([, value]) => value !== undefined)),
})

export class Gateway {
  /** Settles once all parts serve. If it rejects, close the gateway. */
  readonly ready: Promise<void>
  readonly names: GatewayNames
  readonly decider: FlowDecider
  /** The ports of `publish`, in its order, with the real port in place of 0. */
  published: readonly PublishedPort[] = []
  readonly drain: Drain
  readonly parts = new Map<string, GatewayPart>()

  constructor(node: Node, options: GatewayOptions = {}) {
    const warned = new Set<string>()
    const context: GatewayContext = {
      node,
      options,
      limits: resolveLimits(options),
      ...linkAddresses(options),
      decide: flow => this.decider.decide(flow),
      warnOnce(name, text) {
        if (!warned.has(text)) node.events.add('warn', name, text)
        warned.add(text)
      },
      report: (error, flow) => this.decider.report(error, flow),
    }
    this.drain = new Drain(node, this.parts)
    this.names = new GatewayNames(context)
    this.decider = new FlowDecider(context, this.names, () => this.parts.get('faults')?.roundTripMs ?? 0)
    if (options.outside) this.parts.set('node', options.outside)
    this.parts.set('names', this.names).set('flows', this.decider)
    node.gateway = this
    this.ready = this.start(context)
  }

  private async start(context: GatewayContext): Promise<void> {
    const { parts } = this
    const tcp = new TcpRelay(context)
    parts.set('tcp', tcp)
    const udp = new UdpRelay(context)
    const ports = new InboundPorts(tcp, udp)
    parts.set('udp', udp).set('ports', ports)
    this.published = ports.publish(context.options.publish ?? [])
    await Promise.all([...parts.values()].map(part => part.ready))
  }

  /** Counters by part. */
  counters(): Record<string, Counters> {
    return Object.fromEntries(
      [...this.parts].map(([name, part]) => [`gateway-${name}`, { ...part.counters }]),
    )
  }

  async close(): Promise<void> {
    for (const part of [...this.parts.values()].reverse()) await part.close()
  }
}
