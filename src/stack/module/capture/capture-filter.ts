/**
 * Capture filters such as `tcp port 80`, `host 10.77.1.2 or net fd77::/16` and `not (icmp or icmp6)`. Supports the
 * common subset of pcap-filter(7), which `putnext capture --help` lists. As in tcpdump, `and` and `or` have equal
 * precedence, and only the first fragment can match a port. These rules differ from tcpdump:
 * - Every primitive looks behind VLAN tags. `vlan 10 or vlan 20` tests one tag, and `vlan 100 and vlan 10` two (QinQ).
 * - Up to 16 IPv6 extension headers are skipped, and each counts for `proto`.
 * - `host` and `net` match ARP only after `arp` or `rarp`, and `vrrp` also matches IPv6.
 */
import { StackError } from '../../base/errors.ts'
import { PacketCursor, VLAN_MASK } from '../../packet/reader.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import {
  all,
  any,
  type FilterDirection,
  hasAddress,
  hasArpAddress,
  hasLength,
  hasPort,
  hasProtocol,
  hasTag,
  hasVersion,
  isArp,
  negate,
  PROTOCOLS,
  readFilterPrefix,
  readNet,
  readNumber,
  readPort,
  readPortRange,
  readProtocol,
  type Test,
  toMulticast,
} from './capture-tests.ts'

/** Whether a packet is wanted. @param mp - borrowed */
export type PacketFilter = (mp: BorrowedMblk) => boolean

const TEXT_MAX = 1_000
const WORDS_MAX = 200
const TOO_LONG = `longer than ${TEXT_MAX} characters or ${WORDS_MAX} words`
const LENGTH_MAX = 65_535

type Kind = 'host' | 'net' | 'port' | 'portrange' | 'proto'
const KINDS: readonly Kind[] = ['host', 'net', 'port', 'portrange', 'proto']
/** Protocol qualifiers for an address or port. On its own, each matches that protocol. */
const FAMILIES: readonly string[] = ['ip', 'ip6', 'arp', 'rarp', ...Object.keys(PROTOCOLS)]
const WITH_PORTS = ['tcp', 'udp', 'sctp']
/** Protocols that exist in only one IP version. */
const VERSIONS: Readonly<Record<string, 4 | 6>> = { icmp: 4, igmp: 4, icmp6: 6 }
const NETWORKS = ['ip', 'ip6', 'arp', 'rarp']
const OPERATORS = ['and', 'or', 'not', '&&', '||', '!', '(', ')']
/** Words that are never an address or a port. */
const KEYWORDS = new Set([
  ...OPERATORS,
  ...FAMILIES,
  ...KINDS,
  'src',
  'dst',
  'less',
  'greater',
  'multicast',
  'mask',
  'vlan',
])
const EXAMPLES = 'as "tcp port 80", "host 10.0.0.1 and not port 22", "src net 10.0.0.0/8"'

const PIPE =
  'record more, and let tcpdump or Wireshark choose: putnext capture NODE -w - | tcpdump -r - FILTER'

/** Unsupported pcap-filter(7) keywords, each with an explanation. */
const UNSUPPORTED: Readonly<Record<string, string>> = {
  ether: PIPE,
  mpls: PIPE,
  broadcast: 'write "dst host" with the address that the subnet has for it',
  gateway: PIPE,
  protochain: 'extension headers of IPv6 are passed over anyway: write "proto"',
  inbound: 'push the module capture with direction=in',
  outbound: 'push the module capture with direction=out',
}
/** Characters of byte comparisons: `tcp[tcpflags] & tcp-syn != 0`. */
const ARITHMETIC = /[[\]<>=+*%]|(?<!&)&(?!&)|(?<!\|)\|(?!\|)/

/**
 * The qualifiers of an address or a port: `udp dst port`. A bare value after "and" or "or" inherits the previous
 * value's qualifiers.
 */
interface Qualifiers {
  readonly family: string | null
  readonly side: FilterDirection
  readonly kind: Kind
}

const filterError = (message: string, hint: string = EXAMPLES): StackError =>
  new StackError('ERR_BAD_CONFIG', `capture: filter: ${message}`, { hint })

/**
 * Parses a capture filter, which is written in a subset of tcpdump's syntax.
 * @param options - with `frames: true`, the filter gets Ethernet frames instead of IP packets
 * @throws StackError `ERR_BAD_CONFIG` that names the offending word
 */
export function parseCaptureFilter(text: string, options: { readonly frames?: boolean } = {}): PacketFilter {
  const { frames = false } = options
  const words = tokenize(text)
  if (words.length === 0) return () => true
  const test = new FilterParser(words).parse()
  if (!frames && words.includes('vlan'))
    throw filterError(
      '"vlan" needs Ethernet frames, and IP packets pass here',
      'capture on the trunk, as with "--at eth0", or below the module ether, as with "--at eth0/ether"',
    )
  const fields = new PacketCursor()
  return mp => {
    fields.read(mp, frames)
    return test(mp, fields)
  }
}

/**
 * @param word - a value of `host`, in lower case
 * @param family - the only family that its qualifiers allow, if any
 * @returns at least one address that the word stands for; null to leave it as it is
 */
type HostLookup = (word: string, family: 4 | 6 | null) => readonly string[] | null

/**
 * Writes addresses in place of the names in a filter, so that a process that knows no names can parse it.
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function replaceFilterHosts(text: string, lookUp: HostLookup): string {
  const words = tokenize(text)
  if (words.length === 0) return text
  const parser = new FilterParser(words, lookUp)
  parser.parse()
  if (parser.replaced.size === 0) return text
  const result = words.map((word, at) => parser.replaced.get(at) ?? word).join(' ')
  if (isTooLong(result))
    throw filterError(`with the addresses of its names, it is ${TOO_LONG}`, 'name fewer hosts, or use "net"')
  return result
}

const split = (text: string): string[] => text.toLowerCase().match(/[()!]|&&|\|\||[^\s()!&|]+/g) ?? []
const isTooLong = (text: string): boolean => text.length > TEXT_MAX || split(text).length > WORDS_MAX

function tokenize(text: string): string[] {
  if (ARITHMETIC.test(text))
    throw filterError('comparisons of bytes, as tcp[tcpflags], are not supported', PIPE)
  if (isTooLong(text)) throw filterError(TOO_LONG)
  return split(text)
}

class FilterParser {
  /** The addresses of each name as text, by the index of its word. */
  readonly replaced = new Map<number, string>()
  private readonly words: readonly string[]
  private readonly lookUp: HostLookup | undefined
  private at = 0
  private last: Qualifiers | null = null
  /** Number of VLAN tags that the terms before an "and" have matched. The next `vlan` tests the tag behind them. */
  private tags = 0

  constructor(words: readonly string[], lookUp?: HostLookup) {
    this.words = words
    this.lookUp = lookUp
  }

  /** "and" and "or" have equal precedence and associate left to right, as in pcap-filter(7). */
  private expression(): Test {
    return this.joined(() => this.term())
  }

  parse(): Test {
    const test = this.expression()
    if (this.at === this.words.length) return test
    const word = this.words[this.at]!
    if (OPERATORS.includes(word)) this.fail('the end')
    return this.fail('"and", "or" or the end')
  }

  /** Unlike in tcpdump, both sides of "or" start at the same tag, so that `vlan 10 or vlan 20` selects both VLANs. */
  private joined(operand: () => Test): Test {
    const before = this.tags
    let left = operand()
    for (;;) {
      if (this.accept('and', '&&')) left = all(left, operand())
      else if (this.accept('or', '||')) {
        const afterLeft = this.tags
        this.tags = before
        left = any(left, operand())
        this.tags = Math.min(afterLeft, this.tags)
      } else return left
    }
  }

  private negated(): Test {
    const { tags } = this
    const test = negate(this.term())
    this.tags = tags
    return test
  }

  private term(): Test {
    if (this.accept('not', '!')) return this.negated()
    if (!this.accept('(')) return this.primitive()
    const test = this.expression()
    if (!this.accept(')')) this.fail('")"')
    return test
  }

  private primitive(): Test {
    const word = this.words[this.at]
    if (word === undefined || OPERATORS.includes(word)) return this.fail('a test')
    const refused = Object.hasOwn(UNSUPPORTED, word) ? UNSUPPORTED[word] : undefined
    if (refused !== undefined) throw filterError(`"${word}" is not supported`, refused)
    if (this.accept('less')) return hasLength(0, this.number(LENGTH_MAX))
    if (this.accept('greater')) return hasLength(this.number(LENGTH_MAX), Number.POSITIVE_INFINITY)
    if (this.accept('multicast')) return toMulticast(null)
    if (this.accept('vlan')) return this.vlan()
    const family = this.acceptOneOf(FAMILIES)
    if ((family === 'ip' || family === 'ip6') && this.accept('multicast')) return toMulticast(family)
    const side = this.side()
    const kind = this.acceptOneOf(KINDS)
    if (family === null && side === null && kind === null) {
      if (this.last === null) return this.fail(`a test, ${EXAMPLES},`)
      return this.values(this.last)
    }
    // A protocol by itself.
    const next = this.words[this.at]
    if (family !== null && side === null && kind === null && (next === undefined || KEYWORDS.has(next))) {
      this.last = null
      return familyTest(family)
    }
    // A bare protocol must be followed by an address. Anything else is a typo, as in "tcp prot 80".
    if (family !== null && side === null && kind === null && !/[\d.:(]/.test(next ?? ''))
      return this.fail(`"port" or "host"`)
    this.last = { family, side: side ?? 'either', kind: kind ?? 'host' }
    this.check(this.last)
    return this.values(this.last)
  }

  private vlan(): Test {
    const next = this.words[this.at]
    this.last = null
    return hasTag(this.tags++, next === undefined || KEYWORDS.has(next) ? null : this.number(VLAN_MASK))
  }

  /** Parses a direction: `src`, `dst`, `src or dst`, or `src and dst`. */
  private side(): FilterDirection | null {
    const first = this.acceptOneOf(['src', 'dst'])
    if (first === null) return null
    const [operator, second] = this.words.slice(this.at, this.at + 2)
    if ((operator !== 'or' && operator !== 'and') || (second !== 'src' && second !== 'dst')) return first
    this.at += 2
    return operator === 'or' ? 'either' : 'both'
  }

  private check({ family, side, kind }: Qualifiers): void {
    if (kind === 'proto' && side !== 'either')
      throw filterError('"proto" has no direction', 'remove "src" or "dst"')
    if (family === null) return
    const isPort = kind === 'port' || kind === 'portrange'
    if ((isPort ? WITH_PORTS : NETWORKS).includes(family)) return
    throw filterError(`"${family} ${kind}" is not a test`, `write "${family} and ${kind} ..."`)
  }

  /** One value, or several in parentheses: `port (80 or 443)`. */
  private values(qualifiers: Qualifiers): Test {
    if (!this.accept('(')) return this.value(qualifiers)
    const test = this.joined(() => this.values(qualifiers))
    if (!this.accept(')')) this.fail('")"')
    return test
  }

  private value({ family, side, kind }: Qualifiers): Test {
    const word = this.words[this.at] ?? ''
    const isHost = kind === 'host' && word !== '' && !OPERATORS.includes(word)
    const addresses = isHost && this.lookUp?.(word, family === null ? null : family === 'ip6' ? 6 : 4)
    if (addresses) this.replaced.set(this.at, `(${addresses.join(' or ')})`)
    const test = addresses
      ? addresses.map(one => this.valueTest(one, family, side, kind)!).reduce((a, b) => any(a, b))
      : this.valueTest(word, family, side, kind)
    if (test === null) return this.fail(EXPECTED[kind])
    this.at++
    return test
  }

  private valueTest(word: string, family: string | null, side: FilterDirection, kind: Kind): Test | null {
    if (kind === 'port' || kind === 'portrange') {
      const range = kind === 'port' ? readPort(word) : readPortRange(word)
      if (range === null) return null
      const test = hasPort(range, side)
      return family === null ? test : all(familyTest(family), test)
    }
    if (kind === 'proto') {
      const number = readProtocol(word)
      if (number === null) return null
      return family === null ? hasProtocol(number) : all(familyTest(family), hasProtocol(number))
    }
    const mask = kind === 'net' && this.words[this.at + 1] === 'mask' ? this.words[this.at + 2] : undefined
    const prefix = kind === 'host' ? readFilterPrefix(word) : readNet(word, mask)
    if (prefix === null) return null
    const version = prefix.address.length === 4 ? 4 : 6
    if ((family === 'ip' && version === 6) || (family === 'ip6' && version === 4))
      throw filterError(`${word} is not an address of "${family}"`)
    if (mask !== undefined) this.at += 2
    return family === 'arp' || family === 'rarp'
      ? all(familyTest(family), hasArpAddress(prefix, side))
      : hasAddress(prefix, side)
  }

  private number(most: number): number {
    const value = readNumber(this.words[this.at] ?? '', most) ?? this.fail(`a number up to ${most}`)
    this.at++
    return value
  }

  private accept(...words: readonly string[]): boolean {
    if (!words.includes(this.words[this.at] ?? '')) return false
    this.at++
    return true
  }

  private acceptOneOf<T extends string>(words: readonly T[]): T | null {
    const found = words.find(word => word === this.words[this.at])
    if (found === undefined) return null
    this.at++
    return found
  }

  private fail(expected: string): never {
    const word = this.words[this.at]
    const found = word === undefined ? 'at its end' : `at "${word}" (word ${this.at + 1})`
    throw filterError(`${expected} expected ${found}`)
  }
}

const EXPECTED: Readonly<Record<Kind, string>> = {
  host: 'an address (names are not looked up, except by a capture on a lab)',
  net: 'a prefix, such as 10.0.0.0/8',
  port: 'a port from 0 to 65535, or the name of a common service',
  portrange: 'two ports, such as 6000-6008,',
  proto: 'a protocol from 0 to 255, or its name',
}

function familyTest(family: string): Test {
  if (family === 'ip') return hasVersion(4)
  if (family === 'ip6') return hasVersion(6)
  const number = PROTOCOLS[family]
  if (number === undefined) return isArp(family === 'rarp')
  const version = VERSIONS[family]
  return version === undefined ? hasProtocol(number) : all(hasVersion(version), hasProtocol(number))
}
