/** A node's services and their ports, as its status shows them. */

import { kernelAddressOf } from '../services/kernel-options.ts'
import { placedServices, type ServicesConfig, servicePlaces } from './services.ts'

/** Formats the services for display, such as `echo 7/tcp+udp` or `files 80/tcp`. */
export function servicesText(
  services: ServicesConfig,
  transport = 'tcp',
  unhealthy: readonly string[] = [],
): string {
  const texts = new Map<string, string[]>()
  for (const { service, owner, protocol, port } of servicePlaces(services)) {
    const kernel = kernelAddressOf(owner.entry)
    const key = `${service} ${kernel === null ? '' : `on the kernel's ${kernel} port `}${port}`
    const isRpc = owner.info.rpcPort !== undefined
    texts.set(key, [
      ...(texts.get(key) ?? []),
      isRpc && protocol === 'tcp' && kernel === null ? transport : protocol,
    ])
  }
  const listening = [...texts].map(([key, protocols]) => `${key}/${protocols.toSorted().join('+')}`)
  const described = placedServices(services).flatMap(({ name, hosted, info, options }) =>
    unhealthy.includes(hosted ?? name) ? `${hosted ?? name} (unhealthy)` : (info.describe?.(options) ?? []),
  )
  return [...listening, ...described].join(', ') || 'none'
}
