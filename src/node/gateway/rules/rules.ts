/** Rules such as `*.example.org:443`: their text, and the destinations that they match. No I/O. */

import { domainToASCII } from 'node:url'
import {
  addressBits,
  formatAddress,
  isMapped,
  LOOPBACK_V4,
  type Prefix,
  parseAddress,
  parsePrefix,
  prefixContains,
} from '../../../stack/base/address/address.ts'
import { canonicalName, isPort, splitHostPort } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { embeddedV4, scopeOf } from './rules-scope.ts'

/** The name under which a program reaches named ports of the host's loopback. */
export const HOST_NAME = 'host.putnext.internal'
const HINT =
  'write HOST[:PORT[-PORT]][/udp], as in *.example.org:443, 192.0.2.0/24:5000-5009/udp or [2001:db8::1]:22'

/** Most characters of a bad text that an error repeats. */
const SHOWN_MAX = 300

export const shortened = (text: string): string =>
  text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}...` : text

export interface DestinationRule {
  /** A name, `*.name`, `*`, or a prefix. */
  readonly host: string | Prefix
  /** First and last port; null for all. */
  readonly ports: readonly [number, number] | null
  /** `tcp`, `udp`, `icmp`, or `dns` for the lookup alone; null for all. */
  readonly protocol: string | null
}

export interface RuleTarget {
  readonly protocol: 'tcp' | 'udp' | 'icmp'
  readonly address: string
  readonly port: number
  /** Names that gave the address, the newest first. */
  readonly names: readonly string[]
}

/** Whether a name can stand in a rule: it has no escape or star, and cannot be read as an address. */
export const isPlainName = (name: string): boolean =>
  name.length <= 253 && /^([\w-]{1,63}\.)*(?!\d+$)[\w-]{1,63}$/.test(name)

/**
 * @param portProtocol - protocol of a rule that has a port and names none
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function parseRule(text: string, portProtocol: 'tcp' | null = 'tcp'): DestinationRule {
  const bad = (reason: string): StackError =>
    new StackError('ERR_BAD_ARGUMENT', `the rule ${JSON.stringify(shortened(text))} ${reason}`, {
      hint: HINT,
    })
  if (text.includes('://')) throw bad('is a URL')
  const [, hostPort = '', protocol] = /^(.*?)(?:\/(tcp|udp|icmp|dns))?$/s.exec(text.trim().toLowerCase())!
  const [hostText = hostPort, portText] = splitHostPort(hostPort, 'anyPort')
  const host = parseHost(hostText)
  if (host === null) throw bad('has no valid name, address or prefix')
  if (typeof host !== 'string') {
    const { family, words } = host.address
    if (protocol === 'dns') throw bad('has /dns, which needs a name')
    if (family === 6 && isMapped(words[0], words[1], words[2])) throw bad('has an IPv4 address in IPv6 form')
    const isNarrow = host.length >= (family === 4 ? 8 : addressBits(family))
    // A fault may mean such an address of the program's own loopback.
    if (portProtocol !== null && isNarrow && scopeOf(host.address) === 'loopback')
      throw bad("cannot be reached: only localhost:PORT opens the host's loopback")
  }
  if (portText === undefined) {
    if (host === HOST_NAME && portProtocol !== null)
      throw bad("needs a port, since it names the host's loopback")
    return { host, ports: null, protocol: protocol ?? null }
  }
  if (protocol === 'icmp' || protocol === 'dns') throw bad(`has a port, but /${protocol} has none`)
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(portText) ?? []
  const ports = [Number(first), Number(last)] as const
  if (!(ports.every(isPort) && ports[0] <= ports[1]))
    throw bad('needs a port or a rising range of ports from 1 to 65535, and then at most /tcp or /udp')
  return { host, ports, protocol: protocol ?? portProtocol }
}

/** Whether a prefix names 127.0.0.1 or ::1, and no address beyond the loopback. */
function isLocalhost(prefix: Prefix): boolean {
  const { address, length } = prefix
  if (address.family === 4) return length >= 8 && prefixContains(prefix, LOOPBACK_V4)
  return length === 128 && ['::1', '::ffff:127.0.0.1'].includes(formatAddress(address))
}

function parseHost(text: string): string | Prefix | null {
  if (text === '*') return text
  const prefix = parsePrefix(text)
  if (prefix !== null) return isLocalhost(prefix) ? HOST_NAME : prefix
  const star = text.startsWith('*.') ? '*.' : ''
  const rest = text.slice(star.length)
  // The URL parser would cut a name at a slash, and decode percent signs.
  if (/[^\w.\P{ASCII}-]/u.test(rest)) return null
  const name = canonicalName(/\P{ASCII}/u.test(rest) ? domainToASCII(rest) : rest)
  if (!isPlainName(name)) return null
  return star + name === 'localhost' ? HOST_NAME : star + name
}

/** The narrowest rule for a flow to a name or an address. */
export function formatRule(host: string, { protocol, port }: Pick<RuleTarget, 'protocol' | 'port'>): string {
  if (protocol === 'icmp') return `${host}/icmp`
  return `${host.includes(':') ? `[${host}]` : host}:${port}${protocol === 'udp' ? '/udp' : ''}`
}

/** Rules by their name, `*.name`, `*` or single address. Wider prefixes are under `PREFIXES`. */
type RuleIndex = Map<string, DestinationRule[]>
const PREFIXES = '/'
const indexes = new WeakMap<readonly DestinationRule[], RuleIndex>()

function keyOf({ host }: DestinationRule): string {
  if (typeof host === 'string') return host
  return host.length === addressBits(host.address.family) ? formatAddress(host.address) : PREFIXES
}

const indexOf = (rules: readonly DestinationRule[]): RuleIndex =>
  indexes.getOrInsertComputed(rules, () => Map.groupBy(rules, rule => keyOf(rule)))

type RuleTest = (rule: DestinationRule) => boolean

function someForName(index: RuleIndex, name: string, test: RuleTest): boolean {
  let isFound = index.get(name)?.some(test) === true
  for (let dot = name.indexOf('.'); dot >= 0 && !isFound; dot = name.indexOf('.', dot + 1))
    isFound = index.get(`*${name.slice(dot)}`)?.some(test) === true
  return isFound && isPlainName(name)
}

/** Whether a rule has this name, with any port. @param name - in lower case, without a final dot */
export function matchesName(rules: readonly DestinationRule[], name: string): boolean {
  const index = indexOf(rules)
  return index.has('*') || someForName(index, name, () => true)
}

/**
 * Whether a rule that passes `test` matches a target: by one of its names, by its address, or by the IPv4 address
 * inside that. The cost does not grow with the number of rules for other names and single addresses.
 */
export function matchesRules(
  rules: readonly DestinationRule[],
  { protocol, address, port, names }: RuleTarget,
  test: RuleTest = () => true,
): boolean {
  const index = indexOf(rules)
  const matches: RuleTest = rule =>
    (rule.protocol ?? protocol) === protocol &&
    (rule.ports === null || (port >= rule.ports[0] && port <= rule.ports[1])) &&
    test(rule)
  if (index.get('*')?.some(matches) || names.some(name => someForName(index, name, matches))) return true
  const parsed = parseAddress(address)
  return [parsed, parsed?.family === 6 ? embeddedV4(parsed) : null].some(
    one =>
      one !== null &&
      (index.get(formatAddress(one))?.some(matches) ||
        index.get(PREFIXES)?.some(rule => matches(rule) && prefixContains(rule.host as Prefix, one))),
  )
}

/** Ports of DNS and of DNS over TLS, through which a program could ask for any name. */
export const DNS_PORTS = [53, 853]

/**
 * Whether rules let a flow out. A match is not enough: a rule must name the host's loopback, a private address and a
 * port of DNS outright.
 * @param rules - null allows all but the loopback
 * @param target - with the address as the host would call it
 */
export function isAllowed(rules: readonly DestinationRule[] | null, target: RuleTarget): boolean {
  const scope = scopeOf(parseAddress(target.address))
  if (rules === null) return scope !== 'loopback'
  const names = { loopback: [HOST_NAME], private: [], public: target.names }[scope]
  return matchesRules(rules, { ...target, names }, ({ host, ports }) => {
    if (DNS_PORTS.includes(target.port) && (ports === null || ports[0] !== ports[1])) return false
    return scope === 'loopback' ? host === HOST_NAME : scope === 'public' || typeof host !== 'string'
  })
}

/** The host that a rule must name to allow a flow. */
export function hostToAllow({ address, names }: RuleTarget): string {
  const scope = scopeOf(parseAddress(address))
  return scope === 'loopback' ? HOST_NAME : ((scope === 'public' ? names[0] : null) ?? address)
}
