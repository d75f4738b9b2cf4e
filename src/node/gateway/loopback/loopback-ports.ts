/**
 * Chooses the packets of the guest's loopback that the node must see. It loads no stack.
 *
 * Those are the packets of host ports, and of ports that a fault names. With more than about 64 such ports, it sees
 * all.
 */

import { parsePrefix, prefixContains } from '../../../stack/base/address/address.ts'
import { ALL_PORTS, type DivertedPorts, type GuestLoopback } from '../../../stack/host/guest/loopback.ts'
import { parseDestinations } from '../faults/fault-options.ts'
import { hostsFile } from '../names/dns-host.ts'
import { type DestinationRule, HOST_NAME, parseRule } from '../rules/rules.ts'
import type { GatewayOptions } from '../types.ts'

/** The open ports of the host's loopback. */
export function hostPortRules(options: Pick<GatewayOptions, 'hostPorts' | 'allow'>): DestinationRule[] {
  const { hostPorts = [], allow = [] } = options
  return [
    ...hostPorts.map(port => parseRule(`${HOST_NAME}:${port}`, null)),
    ...allow.map(text => parseRule(text)).filter(({ host }) => host === HOST_NAME),
  ]
}

/** The destinations of a fault that name the program's own loopback. A wider prefix or a star does not. */
export function loopbackDestinations(to: string, loopback: GuestLoopback): DestinationRule[] {
  const texts = to.split(',')
  const own = loopback.prefixes.map(text => parsePrefix(text)!)
  return parseDestinations(to).flatMap((rule, i): DestinationRule[] => {
    if (rule.host === HOST_NAME) return texts[i]!.toLowerCase().includes(HOST_NAME) ? [] : [rule]
    // The hosts file may have further names for the loopback.
    const hosts =
      typeof rule.host === 'string'
        ? [...(hostsFile().addresses.get(rule.host) ?? [])].flatMap(address => parsePrefix(address) ?? [])
        : [rule.host]
    return hosts
      .filter(host => own.some(one => host.length >= one.length && prefixContains(one, host.address)))
      .map(host => ({ ...rule, host }))
  })
}

export const portsOf = (rules: readonly DestinationRule[]): DivertedPorts[] =>
  rules.map(({ ports }) => ports ?? ALL_PORTS)

/** Diverts before the node runs, so that a program's first packets wait for it. @returns false if the kernel cannot */
export function divertAtStart(
  loopback: GuestLoopback,
  options: Pick<GatewayOptions, 'hostPorts' | 'allow'>,
  faults: readonly Record<string, unknown>[],
): boolean {
  try {
    const own = faults.flatMap(({ to }) => loopbackDestinations(String(to), loopback))
    const open = hostPortRules(options)
    loopback.divert(portsOf([...open, ...own]))
    return true
  } catch {
    // The node tries again, and reports the reason.
    return false
  }
}
