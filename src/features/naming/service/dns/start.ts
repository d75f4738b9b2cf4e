/** The DNS server of a node: for the services that it knows, and its own hosts. */

import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import { DNS_PORT, DNS_TLS_PORT } from '../../../../node/dns/constants.ts'
import { DnsServer } from '../../../../node/dns/server.ts'
import type { RunningService } from '../../../../node/services/declaration.ts'
import type { KernelBinding } from '../../../../node/services/options.ts'
import { admitsPlainText, trustOf } from '../../../../stack/transport/trust.ts'
import { names as naming } from '../declaration.ts'
import { Zone } from './zone.ts'

export interface DnsConfig extends KernelBinding {
  readonly domain: string
  readonly port: number
  readonly tlsPort?: number | undefined
  readonly ttl: number
  readonly forward: readonly string[]
}

/** @throws StackError `ERR_ADDR_IN_USE` */
export function startDns(
  config: DnsConfig,
  { host, announcedAddresses: addresses, find, warn }: ClusterServiceContext,
): RunningService {
  const names = find(naming)?.running.names ?? null
  const { domain, ttl, port, tlsPort = DNS_TLS_PORT } = config
  const zone = new Zone({ domain, ttl, names, addresses, hosts: () => host.hosts ?? {} })
  const forward = config.forward.map(address => ({ address, port: DNS_PORT }))
  const server = new DnsServer(host, {
    zone,
    forward,
    port: admitsPlainText(host.runtime, 'dns') ? port : null,
    tlsPort: trustOf(host.runtime) === null ? null : tlsPort,
  })
  const hidden = new Set<string>()
  const stopWatching = names?.watchAll(changed => {
    server.invalidate()
    for (const service of changed) {
      if (hidden.has(service) || !zone.isShadowed(service) || !names.services.has(service)) continue
      hidden.add(service)
      const text = `${service}.${domain} is a host, which hides the service of this name: give the service another one`
      warn('dns.hidden', text)
    }
  })
  const close = (): void => {
    stopWatching?.()
    server.close()
  }
  return {
    get counters() {
      return server.counters
    },
    close,
    abandon: close,
  }
}
