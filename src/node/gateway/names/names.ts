/** Applies the rules to a program's lookups and flows, and links the two by the addresses that names gave. */

import { isLoopback, parseAddress } from '../../../stack/base/address/address.ts'
import { u16 } from '../../../stack/base/bytes.ts'
import { type CountersOf, declareCounters, PROTOCOL, REQUESTED, TALLY } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { RCODE, TYPE } from '../../dns/constants.ts'
import { addressesIn } from '../../dns/queries.ts'
import { GATEWAY_FULL } from '../counters.ts'
import {
  type DestinationRule,
  DNS_PORTS,
  formatRule,
  HOST_NAME,
  hostToAllow,
  isAllowed,
  isPlainName,
  matchesName,
  parseRule,
  type RuleTarget,
} from '../rules/rules.ts'
import { DestinationList } from '../rules/rules-list.ts'
import { scopeOf } from '../rules/rules-scope.ts'
import type { GatewayContext, GatewayFlow, GatewayPart, NamedFlow } from '../types.ts'
import { KnownDestinations } from './destinations.ts'
import { hostsAddress, hostsFile, searchedNames, searchStem } from './dns-host.ts'
import { type GuestAnswer, type GuestQuery, serveDns } from './dns-server.ts'
import type { UpstreamDns } from './dns-upstream.ts'

const COUNTERS = declareCounters({
  questions: TALLY,
  // A question that goes upstream counts as `forwarded` if it gets an answer, and otherwise as `unanswered`.
  forwarded: TALLY,
  unanswered: PROTOCOL,
  // Lookups that no rule allows, and flows that are refused for their destination.
  'refused-names': REQUESTED,
  'refused-flows': REQUESTED,
  forgotten: TALLY,
  'refused-full': GATEWAY_FULL,
})
/** SVCB, HTTPS (RFC 9460) and ANY: their answers would carry real addresses beside the invented ones. */
const TYPES_WITH_ADDRESSES = [64, 65, TYPE.ANY]
/** Most real addresses of one name that a flow tries. */
const ADDRESS_ATTEMPTS_MAX = 16
/** Most names of one address in the hosts file that are listed for a flow. */
const LISTED_MAX = 8

export class GatewayNames implements GatewayPart {
  readonly counters: CountersOf<typeof COUNTERS>
  readonly list: DestinationList
  readonly destinations: KnownDestinations
  private readonly context: GatewayContext
  private readonly rules: readonly DestinationRule[] | null
  private readonly closers: (() => void)[]
  private upstream: Promise<UpstreamDns> | null = null
  private hasResolvedHostName = false

  constructor(context: GatewayContext) {
    this.counters = context.node.runtime.drops.counters(COUNTERS, 'gateway')
    const { node, options, limits, addresses } = context
    this.context = context
    this.rules = options.allow?.map(text => parseRule(text)) ?? null
    this.destinations = new KnownDestinations(context)
    this.list = new DestinationList(limits.names)
    this.closers = addresses.map(address =>
      serveDns(node.runtime, address, query => {
        this.counters.questions++
        return this.answer(query)
      }),
    )
  }

  /** The flow as `connect` and `calls` show it. */
  toNamedFlow(flow: GatewayFlow, target = this.targetOf(flow)): NamedFlow {
    const { connect, hostsAliases } = this.context.options
    // With `connect` the address says which name was called. Without it, a name that no rule allows is unlikely.
    const allowed = connect ? undefined : target.names.find(name => this.allows({ ...target, names: [name] }))
    const address = hostsAliases?.has(flow.address) ? target.address : flow.address
    return { ...flow, address, name: allowed ?? target.names[0] ?? null }
  }

  private targetOf({ protocol, address, port }: GatewayFlow): RuleTarget {
    return { protocol, port, ...this.destinations.identify(address) }
  }

  /** Judges a flow before `connect` sees it. @returns null if it is refused */
  admit(flow: GatewayFlow): NamedFlow | null {
    const { protocol, address, port } = flow
    const parsed = parseAddress(address)
    // Only crafted packets have such a destination, and no rule allows it.
    const isMapped = address.startsWith('::ffff:')
    if (
      scopeOf(parsed) === 'loopback' ||
      isMapped ||
      address.includes('%') ||
      (port === 0 && protocol !== 'icmp')
    ) {
      this.counters['refused-flows']++
      return null
    }
    const target = this.targetOf(flow)
    return this.rules === null || this.check(target) ? this.toNamedFlow(flow, target) : null
  }

  /** Adds a flow that was let through to the list. */
  listCall(flow: NamedFlow): void {
    if (this.context.options.skipsList) return
    const target = this.targetOf(flow)
    if (!this.allows(target)) return
    // After lookups in parallel, the flow may also be for an older name of the address that has had none yet.
    const unused = target.names.filter(name => this.list.isUnused(name))
    // Without stand-ins, nothing says which name of the hosts file it is for.
    const listed = this.context.options.connect ? [] : [...(hostsFile().names.get(flow.address) ?? [])]
    const names = [...(flow.name === null ? [] : [flow.name]), ...unused, ...listed.slice(0, LISTED_MAX)]
    const allowed = names.filter(name => this.allows({ ...target, names: [name] }))
    this.list.addCall({ ...target, names: allowed.length > 0 ? allowed : names })
  }

  /** The addresses that the host may call for an admitted flow; none if it is refused. Rejects if its lookup fails. */
  hostAddresses(flow: NamedFlow): string[] | Promise<string[]> {
    const name = this.destinations.cache.synthetic.get(flow.address)
    if (name !== undefined) return this.realAddresses(flow, name)
    if (!this.context.addresses.includes(flow.address)) return [flow.address]
    const target = this.targetOf(flow)
    const { address } = target
    if (!this.check(target)) return []
    // The host's name has both families, but many servers listen on only one.
    const other = address === '::1' ? '127.0.0.1' : '::1'
    return this.allows({ ...target, address: other }) ? [address, other] : [address]
  }

  private async realAddresses(flow: GatewayFlow, name: string): Promise<string[]> {
    const family = flow.address.includes(':') ? 6 : 4
    const found = await (this.context.options.outside?.lookup(name, family) ??
      this.find(searchedNames(name).filter(this.mayQuery), family))
    if (found === null) throw new StackError('ERR_NOT_FOUND', `the host cannot resolve ${name}`)
    this.destinations.addReal(flow.address, found)
    const names = this.destinations.withOrigins([found.name])
    const targets = found.addresses.map(address => ({ ...flow, address, names }))
    const allowed = targets.filter(target => this.allows(target)).slice(0, ADDRESS_ATTEMPTS_MAX)
    if (!this.check(allowed[0] ?? targets[0]!)) return []
    for (const [host, target] of new Map(allowed.map(one => [hostToAllow(one), one])))
      if (host !== name) this.list.addCall({ ...target, names: found.name === name ? [] : [found.name] })
    return allowed.map(({ address }) => address)
  }

  private async find(names: readonly string[], family: 4 | 6): ReturnType<UpstreamDns['find']> {
    const found = await (await this.openUpstream()).find(names, family)
    if (found !== null) this.destinations.addAliases(found.name, found.aliases)
    return found
  }

  private readonly mayQuery = (name: string): boolean =>
    this.rules === null || this.destinations.withOrigins([name]).some(one => matchesName(this.rules!, one))

  /** The allowed name that a forbidden one is short for. Only with `connect` does the gateway apply the search list. */
  private async expandName(name: string): Promise<string | null> {
    const { connect, outside } = this.context.options
    const names = connect && !outside ? searchedNames(name).filter(this.mayQuery) : []
    if (names.length === 0) return null
    const found = await this.find(names, 4)
    // A single label that no server knows may be a mock's.
    return found?.name ?? (name.includes('.') ? null : names[0]!)
  }

  private allows(target: RuleTarget): boolean {
    const isHostPort = this.context.options.hostPorts?.includes(target.port) === true
    return (isHostPort && isLoopback(parseAddress(target.address)!)) || isAllowed(this.rules, target)
  }

  /** Like `allows`, and counts and reports a refusal. */
  private check(target: RuleTarget): boolean {
    if (this.allows(target)) return true
    this.counters['refused-flows']++
    const host = hostToAllow(target)
    const rule = formatRule(host, target)
    const caution = DNS_PORTS.includes(target.port) ? ', which lets the program ask there for any name' : ''
    const remedy =
      host === HOST_NAME
        ? `name ${target.port} as a host port${this.shadowingNote}`
        : `add the rule ${rule}${caution}`
    this.report(formatRule(target.names[0] ?? target.address, target), rule, remedy)
    return false
  }

  /** A program that has not looked up the host's name may mean a server with the gateway's address. */
  private get shadowingNote(): string {
    if (this.hasResolvedHostName) return ''
    return `. To reach a server that has ${this.context.addresses.join(' or ')}, choose another subnet (--subnet)`
  }

  private report(refused: string, rule: string, remedy = `add the rule ${rule}`): void {
    if (!this.list.addRefusal(rule)) return
    const message = `refused ${refused}; to allow it, ${remedy}`
    const { node, options } = this.context
    node.runtime.event('info', 'gateway.refused', message)
    // In a tick of its own, since a verdict must not throw.
    if (options.onRefused !== undefined) process.nextTick(options.onRefused, message)
  }

  private async answer(query: GuestQuery): Promise<GuestAnswer> {
    const { name, type } = query
    const { addresses, options } = this.context
    this.hasResolvedHostName ||= name === HOST_NAME
    if (name === HOST_NAME) return addresses
    // RFC 6761 §6.3. It is the program's own loopback.
    if (/(^|\.)localhost$/.test(name)) return ['127.0.0.1', '::1']
    const isAddress = type === TYPE.A || type === TYPE.AAAA
    if (!this.mayQuery(name)) {
      const long = isAddress ? await this.expandName(name) : null
      if (long !== null) return this.answer({ ...query, name: long })
      this.counters['refused-names']++
      if (this.isExplicitName(name)) this.report(`the lookup of ${name}`, name)
      // Any other code would end a resolver's walk through its search list, or make it ask again.
      return RCODE.NXDOMAIN
    }
    if (this.isExplicitName(name)) this.list.addLookup(name)
    const listed = isAddress ? hostsFile().addresses.get(name) : undefined
    if (listed !== undefined) {
      const known = [...listed].map(address => this.destinations.guestAddress(name, address))
      return this.cacheAddresses(name, known)
    }
    if (options.connect === undefined) return this.forward(query)
    if (!isPlainName(name)) return RCODE.NXDOMAIN
    // Without rules, nothing says yet that this name may be asked.
    if (!isAddress)
      return this.rules === null || TYPES_WITH_ADDRESSES.includes(type) ? [] : this.forward(query)
    const synthetic = this.destinations.cache.synthesize(name, type === TYPE.A ? 4 : 6)
    if (synthetic !== null) return [synthetic]
    this.counters['refused-full']++
    return RCODE.SERVFAIL
  }

  /** Whether a name is worth listing: not one that a resolver made from a known name and its search list. */
  private isExplicitName(name: string): boolean {
    const stem = searchStem(name)
    if (stem === null) return isPlainName(name)
    const isKnown = this.list.hasName(stem) || (this.rules !== null && this.mayQuery(stem))
    return isPlainName(name) && !isKnown && stem !== HOST_NAME
  }

  private async forward(query: GuestQuery): Promise<GuestAnswer> {
    const { name, type: queryType, bytes, limit } = query
    const { outside } = this.context.options
    const servers =
      outside && queryType !== TYPE.A && queryType !== TYPE.AAAA ? await outside.dns.servers() : []
    if (outside && servers.length === 0) {
      const found = isPlainName(name) ? await outside.find(name) : []
      this.counters[found === null ? 'unanswered' : 'forwarded']++
      if (found === null) return RCODE.SERVFAIL
      return found.length === 0 ? RCODE.NXDOMAIN : this.cacheAddresses(name, found)
    }
    const answer = await (outside?.dns.query(bytes, limit, servers) ??
      (await this.openUpstream()).query(query))
    this.counters[answer === null ? 'unanswered' : 'forwarded']++
    if (answer === null || !isPlainName(name)) return answer ?? RCODE.SERVFAIL
    if (u16(answer, 6) > 0 && !this.list.hasName(name)) this.list.addLookup(name)
    const aliases: string[] = []
    this.cacheAddresses(name, [
      ...addressesIn(answer, name, TYPE.A, aliases),
      ...addressesIn(answer, name, TYPE.AAAA),
    ])
    this.destinations.addAliases(name, aliases)
    return answer
  }

  private cacheAddresses(name: string, addresses: readonly string[]): readonly string[] {
    for (const address of addresses)
      if (this.destinations.cache.add(hostsAddress(address)!, name)) this.counters.forgotten++
    return addresses
  }

  private openUpstream(): Promise<UpstreamDns> {
    if (this.closers.length === 0) return Promise.reject(new Error('the gateway is closed'))
    this.upstream ??= import('./dns-upstream.ts').then(({ UpstreamDns }) => new UpstreamDns())
    return this.upstream
  }

  async close(): Promise<void> {
    for (const close of this.closers.splice(0)) close()
    await (await this.upstream)?.close()
  }
}
