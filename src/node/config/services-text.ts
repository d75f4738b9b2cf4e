/** A node's services and their ports, as its status shows them. */

import { kernelAddressOf } from '../services/kernel-options.ts'
import { configured, declaredServices, type ServicesConfig, servicePlaces } from './services.ts'

/** Formats the services for display, such as `echo 7/tcp+udp` or `files 80/tcp`. */
export function servicesText(
  services: ServicesConfig,
  transport = 'tcp',
  unhealthy: readonly string[] = [],
): string {
  const texts = new Map<string, string[]>()
  for (const { service, protocol, port } of servicePlaces(services)) {
    const kernel = kernelAddressOf(services[service])
    const key = `${service} ${kernel === null ? '' : `on the kernel's ${kernel} port `}${port}`
    const isRpc = declaredServices().some(([name, { rpcPort }]) => name === service && rpcPort !== undefined)
    texts.set(key, [
      ...(texts.get(key) ?? []),
      isRpc && protocol === 'tcp' && kernel === null ? transport : protocol,
    ])
  }
  const listening = [...texts].map(([key, protocols]) => `${key}/${protocols.toSorted().join('+')}`)
  const described = configured(services).flatMap(({ name, info, options }) =>
    unhealthy.includes(name) ? `${name} (unhealthy)` : (info.describe?.(options) ?? []),
  )
  return [...listening, ...described].join(', ') || 'none'
}
