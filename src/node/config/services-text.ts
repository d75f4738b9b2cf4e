/** A node's services and their ports, as its status shows them. */

import type { ListeningPort } from '../base/listening-port.ts'
import type { Features } from '../features.ts'
import { kernelAddressOf } from '../services/options.ts'
import { type ServicesConfig, serviceEndpoints, serviceInstances } from './services.ts'

/** Formats the services for display, such as `echo 7/tcp+udp` or `files 80/tcp`. @param open - of a running node */
export function formatServices(
  features: Features,
  services: ServicesConfig,
  transport = 'tcp',
  unhealthy: readonly string[] = [],
  open: readonly ListeningPort[] = [],
): string {
  const declared = serviceEndpoints(features, services).map(
    ({ service, owner, protocol, port }): ListeningPort => {
      const kernel = kernelAddressOf(owner.entry)
      const isCarried = owner.info.rpcPort !== undefined && protocol === 'tcp' && kernel === null
      return { service, protocol, port, kernel, ...(isCarried && { transport }) }
    },
  )
  const notListening = declared.filter(({ service }) => !open.some(one => one.service === service))
  const texts = new Map<string, string[]>()
  for (const { service, protocol, transport = protocol, port, kernel, address } of [
    ...open,
    ...notListening,
  ]) {
    const location =
      kernel !== null ? `on the kernel's ${kernel} port ` : address ? `on the node's ${address} port ` : ''
    const key = `${service} ${location}${port}`
    texts.getOrInsert(key, []).push(transport)
  }
  const listening = [...texts].map(([key, protocols]) => `${key}/${protocols.toSorted().join('+')}`)
  const described = serviceInstances(features, services).flatMap(({ name, hosted, info, options }) =>
    unhealthy.includes(hosted ?? name) ? `${hosted ?? name} (unhealthy)` : (info.describe?.(options) ?? []),
  )
  return [...listening, ...described].join(', ') || 'none'
}
