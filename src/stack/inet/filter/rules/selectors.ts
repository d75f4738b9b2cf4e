/** The fields of a packet that rules can name, and the advice for words of nft(8) that this filter lacks. */
import { IPPROTO_ICMP, IPPROTO_ICMPV6, IPPROTO_SCTP, IPPROTO_TCP, IPPROTO_UDP } from '../../../base/wire.ts'
import * as field from '../fields.ts'
import type { KeyPart } from './rule-set.ts'
import type { RuleTokens } from './tokens.ts'
import * as types from './value-types.ts'
import { readOperand, valueText } from './values.ts'

type Fields = Readonly<Record<string, readonly [word: number, type: types.RuleValueType]>>
type Header = Pick<KeyPart, 'family' | 'protocol'> & { readonly fields: Fields }

const PORTS: Fields = {
  sport: [field.F_SOURCE_PORT, types.SERVICE],
  dport: [field.F_DESTINATION_PORT, types.SERVICE],
}
const NIBBLE = types.integerType(4)
const BYTE = types.integerType(8)
const SHORT = types.integerType(16)

const HEADERS: Readonly<Record<string, Header>> = {
  ip: {
    family: 4,
    fields: {
      saddr: [field.F_SOURCE + 3, types.IPV4_ADDRESS],
      daddr: [field.F_DESTINATION + 3, types.IPV4_ADDRESS],
      protocol: [field.F_PROTOCOL, types.PROTOCOL],
      version: [field.F_VERSIONS, NIBBLE],
      ttl: [field.F_HOP_LIMIT, BYTE],
      length: [field.F_LENGTH, SHORT],
      dscp: [field.F_DSCP, types.DSCP],
    },
  },
  ip6: {
    family: 6,
    fields: {
      saddr: [field.F_SOURCE, types.IPV6_ADDRESS],
      daddr: [field.F_DESTINATION, types.IPV6_ADDRESS],
      version: [field.F_VERSIONS + 1, NIBBLE],
      nexthdr: [field.F_NEXT_HEADER, types.PROTOCOL],
      hoplimit: [field.F_HOP_LIMIT, BYTE],
      length: [field.F_PAYLOAD_LENGTH, SHORT],
      dscp: [field.F_DSCP, types.DSCP],
    },
  },
  tcp: { protocol: IPPROTO_TCP, fields: { ...PORTS, flags: [field.F_TCP_FLAGS, types.TCP_FLAG] } },
  udp: { protocol: IPPROTO_UDP, fields: PORTS },
  sctp: { protocol: IPPROTO_SCTP, fields: PORTS },
  th: { fields: PORTS },
  icmp: {
    family: 4,
    protocol: IPPROTO_ICMP,
    fields: { type: [field.F_ICMP_TYPE, types.ICMP_TYPE], code: [field.F_ICMP_CODE, types.ICMP_CODE] },
  },
  icmpv6: {
    family: 6,
    protocol: IPPROTO_ICMPV6,
    fields: { type: [field.F_ICMP_TYPE, types.ICMP6_TYPE], code: [field.F_ICMP_CODE, types.ICMP6_CODE] },
  },
  ct: {
    fields: {
      state: [field.F_CT_STATE, types.CT_STATE],
      direction: [field.F_CT_DIRECTION, types.CT_DIRECTION],
    },
  },
  meta: {
    fields: {
      iif: [field.F_IN_LINK, types.INTERFACE_INDEX],
      oif: [field.F_OUT_LINK, types.INTERFACE_INDEX],
      iifname: [field.F_IN_LINK, types.INTERFACE_NAME],
      oifname: [field.F_OUT_LINK, types.INTERFACE_NAME],
      l4proto: [field.F_PROTOCOL, types.PROTOCOL],
      nfproto: [field.F_NF_PROTOCOL, types.NF_PROTOCOL],
      protocol: [field.F_ETHER_TYPE, types.ETHER_TYPE],
      pkttype: [field.F_PACKET_TYPE, types.PACKET_TYPE],
      length: [field.F_LENGTH, types.integerType(32)],
    },
  },
}
/** Fields of `meta` that may be written without that word. */
const BARE_META_KEYS = ['iif', 'oif', 'iifname', 'oifname', 'pkttype']

const ADVICE: readonly (readonly [words: string, hint: string])[] = [
  [
    'nat snat dnat masquerade redirect tproxy status',
    'this filter translates no addresses: remove this, and use routes or services.balancer',
  ],
  ['mark secmark priority dup fwd queue map', 'this filter changes and diverts no packets: remove this'],
  ['notrack helper flowtable flow synproxy zone', 'remove this: every connection is tracked, in one way'],
  ['nftrace', 'remove this, and run "putnext filter NODE trace"'],
  [
    'frag frag-off exthdr',
    'remove this: fragments share the verdict of their datagram, and rules see past extension headers',
  ],
  [
    'ether arp vlan bridge netdev ingress egress',
    'this filter sees IP only: use a table of the family ip, ip6 or inet',
  ],
  ['skuid skgid cgroup socket', 'a node has no users: match addresses and ports'],
  ['count quota', 'use "limit rate", for each source in a dynamic set'],
  ['fib rt', 'match "iifname" and the addresses that belong to that link'],
  ['include', 'put the text of that file here, or load it with "putnext filter NODE add --file FILE"'],
]

/** Refuses the next token: as a known feature of nftables if it is one, else as unexpected. */
export function refuseWord(tokens: RuleTokens, expected: string): never {
  const word = tokens.peek()
  const advice = ADVICE.find(([words]) => words.split(' ').includes(word))
  return advice === undefined
    ? tokens.unexpected(expected)
    : tokens.fail(`"${word}" is not supported`, advice[1])
}

export const isSelector = (word: string): boolean =>
  Object.hasOwn(HEADERS, word) || BARE_META_KEYS.includes(word) || word === '@th'

/** Reads `@th,OFFSET,16`, as older versions of nft name the ports. */
function readRawPort(tokens: RuleTokens): string {
  for (const word of ['@th', ',']) tokens.expect(word)
  const name = tokens.expect('0', '16') === '0' ? 'sport' : 'dport'
  for (const word of [',', '16']) tokens.expect(word)
  return name
}

function readPart(tokens: RuleTokens): KeyPart {
  if (!isSelector(tokens.peek())) refuseWord(tokens, 'a field, as "ip saddr" or "tcp dport"')
  const port = tokens.peek() === '@th' ? readRawPort(tokens) : null
  const header = port !== null ? 'th' : BARE_META_KEYS.includes(tokens.peek()) ? 'meta' : tokens.next().text
  const { fields, ...needs } = HEADERS[header]!
  if (!Object.hasOwn(fields, port ?? tokens.peek()))
    refuseWord(tokens, `one of ${Object.keys(fields).join(', ')}`)
  const name = port ?? tokens.next().text
  const [word, type] = fields[name]!
  const text = /^[io]if/.test(name) ? name : `${header} ${name}`
  if (tokens.peek() === 'set') tokens.fail('this filter changes no packets', 'remove this statement')
  if (type.isInterface || !tokens.take('&', 'and')) return { ...needs, word, type, text }
  const mask = readOperand(tokens, type)
  if (tokens.peek() === '|') tokens.fail('"&" binds more tightly than "|"', 'put the mask in parentheses')
  const maskText = valueText(mask, type)
  return {
    ...needs,
    word,
    type,
    mask,
    text: `${text} & ${maskText.includes('|') ? `(${maskText})` : maskText}`,
  }
}

/** Reads one field, or several joined by dots. */
export function readSelector(tokens: RuleTokens): KeyPart[] {
  const key = [readPart(tokens)]
  while (tokens.take('.')) {
    key.push(readPart(tokens))
    checkKeyLength(
      tokens,
      key.map(({ type }) => type),
    )
  }
  return key
}

export function checkKeyLength(tokens: RuleTokens, parts: readonly types.RuleValueType[]): void {
  if (parts.reduce((sum, type) => sum + types.wordCount(type), 0) > field.KEY_WORDS_MAX)
    tokens.fail(`this key is longer than ${4 * field.KEY_WORDS_MAX} bytes`, 'join fewer fields')
}

export const selectorText = (key: readonly KeyPart[]): string => key.map(({ text }) => text).join(' . ')
