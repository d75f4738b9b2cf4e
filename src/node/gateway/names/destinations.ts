/** The one place that says which destination an address means: its names, their aliases, and its real addresses. */

import { formatAddress, parseAddress } from '../../../stack/base/address/address.ts'
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import {
  type DestinationRule,
  HOST_NAME,
  isPlainName,
  matchesName,
  matchesRules,
  type RuleTarget,
} from '../rules/rules.ts'
import { embeddedV4 } from '../rules/rules-scope.ts'
import type { GatewayContext } from '../types.ts'
import { hostResolvConf, hostsFile, searchedNames } from './dns-host.ts'
import type { HostsAliases } from './guest-hosts.ts'
import { NameMemory } from './name-cache.ts'

/** A flow's destination as the program addressed it. */
export type DialedAddress = Omit<RuleTarget, 'names'>

export class KnownDestinations {
  /** Grows when a stand-in gets other real addresses, so that results of `matches` are stale. */
  version = 0
  readonly cache: NameMemory
  private readonly gateway: readonly string[]
  private readonly hostsAliases: HostsAliases
  /** Names to which a name led, through the search list and CNAME records. */
  private readonly targets: BoundedMap<string, readonly string[]>
  /** The reverse: names whose CNAME records led to a name. */
  private readonly origins: NameMemory
  /** Real addresses, by stand-in. */
  private readonly real = new Map<string, readonly string[]>()

  constructor({ addresses, options, limits }: GatewayContext) {
    this.gateway = addresses
    this.hostsAliases = options.hostsAliases ?? new Map()
    this.cache = new NameMemory(limits.names, this.hostsAliases.size)
    this.targets = new BoundedMap(limits.names)
    this.origins = new NameMemory(limits.names)
  }

  /** The address as the host would call it, and the names that gave it, the most likely first. */
  identify(dialed: string): Pick<RuleTarget, 'address' | 'names'> {
    if (this.gateway.includes(dialed))
      return { address: dialed.includes(':') ? '::1' : '127.0.0.1', names: [HOST_NAME] }
    const alias = this.hostsAliases.get(dialed)
    const address = alias?.address ?? dialed
    const inner = address.includes(':') ? embeddedV4(parseAddress(address)!) : null
    const names = (inner === null ? [address] : [address, formatAddress(inner)]).flatMap(one => [
      ...this.cache.namesOf(one),
      // Programs read the hosts file without asking the gateway.
      ...(hostsFile().names.get(one) ?? []),
    ])
    return { address, names: this.withOrigins(alias === undefined ? names : [alias.name, ...names]) }
  }

  /** Adds the names for which these are aliases, whose rules cover them too. */
  withOrigins(names: readonly string[]): readonly string[] {
    return names.concat(...names.map(name => this.origins.namesOf(name)).filter(({ length }) => length > 0))
  }

  /** The address under which the guest knows a name of the hosts file. */
  guestAddress(name: string, address: string): string {
    for (const [synthetic, alias] of this.hostsAliases)
      if (alias.name === name && alias.address === address) return synthetic
    return address
  }

  /** Notes the targets of a name's CNAME records. */
  addAliases(name: string, targets: readonly string[]): void {
    const aliases = targets.filter(isPlainName)
    if (aliases.length > 0) this.targets.set(name, aliases)
    for (const alias of aliases) this.origins.add(alias, name)
  }

  /** Notes the result of a stand-in's lookup, in which the search list may have extended its name. */
  addReal(synthetic: string, found: { readonly name: string; readonly addresses: readonly string[] }): void {
    const name = this.cache.synthetic.get(synthetic)!
    if (found.name !== name) this.targets.set(name, [found.name, ...(this.targets.get(found.name) ?? [])])
    const addresses = found.addresses.toSorted()
    if (addresses.join() !== this.real.get(synthetic)?.join()) this.version++
    this.real.set(synthetic, addresses)
  }

  /** True if a rule matches any known name or address of the flow's destination. */
  matches(rules: readonly DestinationRule[], flow: DialedAddress): boolean {
    // Lookups go to the same address as host ports, but not to localhost or to its other names.
    if (flow.port === 53 && this.gateway.includes(flow.address))
      return matchesRules(
        rules,
        { ...flow, names: [HOST_NAME] },
        one => one.host !== HOST_NAME || !!one.ports,
      )
    const known = this.identify(flow.address)
    const { search } = hostResolvConf()
    const names = [...known.names, ...(hostsFile().names.get(known.address) ?? [])].flatMap(name => [
      name,
      ...(this.targets.get(name) ?? []),
      ...search.flatMap(domain => (name.endsWith(`.${domain}`) ? name.slice(0, -domain.length - 1) : [])),
    ])
    const realAddresses = this.real.get(flow.address) ?? [known.address]
    return (
      matchesRules(rules, { ...flow, names }) ||
      realAddresses.some(address => matchesRules(rules, { ...flow, address, names: [] }))
    )
  }

  /** True if the address is a stand-in, and a rule might match once its real addresses are known. */
  mayMatchLater(rules: readonly DestinationRule[], address: string): boolean {
    const name = this.cache.synthetic.get(address)
    if (name === undefined || this.real.has(address)) return false
    const longer = searchedNames(name).filter(one => one !== name)
    return rules.some(({ host }) => typeof host !== 'string') || longer.some(one => matchesName(rules, one))
  }
}
