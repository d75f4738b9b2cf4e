/** Carries the flows that reach a node on through the host's own sockets. */

import type { Counters } from '../../stack/base/counters.ts'
import type { Node } from '../node.ts'
import type { GatewayContext, GatewayLimits, GatewayOptions, GatewayPart } from './types.ts'

const LIMITS: GatewayLimits = {
  connections: 16_384,
  waitingSyns: 4096,
  udpFlows: 4096,
  names: 16_384,
  decideMs: 10_000,
}

export class Gateway {
  /** Settles once all parts serve. If it rejects, close the gateway. */
  readonly ready: Promise<void>
  private readonly parts = new Map<string, GatewayPart>()

  constructor(node: Node, options: GatewayOptions = {}) {
    const context: GatewayContext = {
      node,
      options,
      limits: { ...LIMITS, ...options.limits },
      addresses: options.addresses ?? ['10.0.2.2', 'fd00:2::2'],
      guestAddresses: options.guestAddresses ?? ['10.0.2.100', 'fd00:2::100'],
      decide: ({ address, port }) => ({ action: 'pass', address, port, modules: [] }),
      report: error => node.events.add('error', 'gateway.failed', String(error)),
    }
    this.ready = this.start(context)
  }

  private async start(context: GatewayContext): Promise<void> {
    const { parts } = this
    await Promise.all([...parts.values()].map(part => part.ready))
  }

  /** Counters by part. */
  counters(): Record<string, Counters> {
    return Object.fromEntries([...this.parts].map(([name, part]) => [name, { ...part.counters }]))
  }

  async close(): Promise<void> {
    for (const part of [...this.parts.values()].reverse()) await part.close()
  }
}
