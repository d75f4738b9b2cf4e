/**
 * Finds where a filter treats a node's chosen transport otherwise than TCP. Rules for `tcp` match no other transport,
 * so a switch could open a port that they close. Each sample packet is judged once as TCP, and once as the transport.
 */
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6, IPPROTO_TCP, IPPROTO_UDP } from '../../base/wire.ts'
import type { ChosenTransport, FilterGap } from '../../transport/rpc-transport.ts'
import { type FilterProgram, PATH_FORWARD, PATH_INPUT, PATH_OUTPUT } from './compile.ts'
import * as field from './fields.ts'
import { ruleText } from './rules/print.ts'
import type { FilterRule, KeyPart, RuleStatement } from './rules/rule-set.ts'
import { verdictText } from './rules/set-element.ts'
import { valueText } from './rules/values.ts'
import { fieldOf, type PlacedRule, SampleFilter, type SamplePacket } from './sample-packets.ts'

const PORT_WORDS = [field.F_SOURCE_PORT, field.F_DESTINATION_PORT]
const PROTOCOL_WORDS = [field.F_PROTOCOL, field.F_NEXT_HEADER]
const TRANSPORT_WORDS = [...PORT_WORDS, ...PROTOCOL_WORDS, field.F_TCP_FLAGS]
const [SYN, ACK] = [0x02, 0x10]
/** A client's port, and that of a server that takes any free one. */
const ANY_PORT = 54_321
/** Most rules that are tried for one flow. That suffices for a chain of about 100 rules with different addresses. */
const WORK_MAX = 100_000
/** Most rules in one message. */
const RULES_MAX = 8

/** The packets of one direction of the connections to a port, on one path through the node. */
interface Flow {
  readonly path: number
  readonly port: number
  readonly isReply: boolean
  readonly family: 4 | 6
}

function* flowsOf({ served, called, forwards }: ChosenTransport): Generator<Flow> {
  const ways = [
    [served, PATH_INPUT, PATH_OUTPUT],
    [called, PATH_OUTPUT, PATH_INPUT],
    [forwards ? called : [], PATH_FORWARD, PATH_FORWARD],
  ] as const
  for (const [ports, there, back] of ways)
    for (const port of ports)
      for (const family of [4, 6] as const)
        for (const isReply of [false, true])
          yield { path: isReply ? back : there, port: port || ANY_PORT, isReply, family }
}

const withFields = (packet: SamplePacket, values: readonly (readonly [number, number])[]): SamplePacket => ({
  ...packet,
  fields: new Map([...packet.fields, ...values.map(([word, value]) => [word, BigInt(value)] as const)]),
})

/** The first segment of a connection, or an answer. Any other gets through only after these. */
function segmentOf({ port, isReply, family }: Flow): SamplePacket {
  return withFields({ fields: new Map(), excess: [] }, [
    [field.F_NF_PROTOCOL, family === 4 ? field.NF_IPV4 : field.NF_IPV6],
    [field.F_ETHER_TYPE, family === 4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6],
    [field.F_VERSIONS, 4],
    [field.F_VERSIONS + 1, 6],
    [field.F_PACKET_TYPE, field.TO_HOST],
    ...PROTOCOL_WORDS.map(word => [word, IPPROTO_TCP] as const),
    [field.F_SOURCE_PORT, isReply ? port : ANY_PORT],
    [field.F_DESTINATION_PORT, isReply ? ANY_PORT : port],
    [field.F_TCP_FLAGS, isReply ? ACK : SYN],
    [field.F_CT_STATE, isReply ? field.CT_ESTABLISHED : field.CT_NEW],
    [field.F_CT_DIRECTION, Number(isReply)],
  ])
}

const keyOf = (one: RuleStatement): readonly KeyPart[] => ('key' in one ? one.key : [])
const reads = (one: RuleStatement, words: readonly number[]): boolean =>
  keyOf(one).some(({ word }) => words.includes(word))
const names = ({ statements }: FilterRule, words: readonly number[]): boolean =>
  statements.some(one => reads(one, words) && !(one.kind === 'match' && one.not))

/** Compares TCP and the transport for one flow. */
class FlowCheck {
  private readonly filter: SampleFilter
  private readonly flow: Flow
  private readonly transport: ChosenTransport

  constructor(program: FilterProgram, flow: Flow, transport: ChosenTransport) {
    const chains = [...program.untracked[flow.path]!, ...program.tracked[flow.path]!]
    this.filter = new SampleFilter(chains.filter(({ family }) => family === 0 || family === flow.family))
    this.flow = flow
    this.transport = transport
  }

  *gaps(): Generator<FilterGap, void> {
    const segment = segmentOf(this.flow)
    yield* this.compare(segment)
    for (const base of [segment, this.carried(segment)])
      for (const [, { fields, excess }] of this.filter.samples(base)) {
        if (this.filter.work > WORK_MAX) {
          const text = `the filter is too large to compare the transport ${this.transport.name} with TCP on all rules`
          yield { isBypass: false, text: `${text}: check its rules for port ${this.flow.port} by hand` }
          return
        }
        yield* this.compare({ fields: new Map([...fields, ...segment.fields]), excess })
      }
  }

  /** The packet that the transport sends in place of a segment. */
  private carried(segment: SamplePacket): SamplePacket {
    const { over } = this.transport
    const protocol = 'ip' in over ? over.ip : IPPROTO_UDP
    return withFields(segment, [
      ...PROTOCOL_WORDS.map(word => [word, protocol] as const),
      [field.F_TCP_FLAGS, 0],
      ...('ip' in over ? [] : [[PORT_WORDS[this.flow.isReply ? 0 : 1]!, over.udp] as const]),
    ])
  }

  private *compare(segment: SamplePacket): Generator<FilterGap> {
    const { filter, transport } = this
    const packet = this.carried(segment)
    const [tcp, own] = [filter.run(segment), filter.run(packet)]
    if (tcp.isAccepted === own.isAccepted) return
    const onlyTcp = tcp.taken.findLast(({ table, rule }) => filter.verdictOf(table, rule, packet) === null)
    // A rule that names the transport is the user's decision about it.
    const needsPort = 'udp' in transport.over || (onlyTcp !== undefined && names(onlyTcp.rule, PORT_WORDS))
    const isMeant = own.taken.some(
      ({ table, rule }) =>
        filter.verdictOf(table, rule, segment) === null &&
        names(rule, PROTOCOL_WORDS) &&
        (!needsPort || !own.isAccepted || names(rule, PORT_WORDS)),
    )
    if (isMeant || (!own.isAccepted && onlyTcp === undefined)) return
    yield { isBypass: own.isAccepted, text: this.text(own.isAccepted, segment, onlyTcp, own.taken.at(-1)) }
  }

  private text(
    isBypass: boolean,
    segment: SamplePacket,
    onlyTcp?: PlacedRule,
    lastOfOwn?: PlacedRule,
  ): string {
    const { name } = this.transport
    const { table, chain, rule } = (onlyTcp ?? lastOfOwn)!
    const place = `chain ${chain.name} of table ${table.family} ${table.name}`
    const traffic = `port ${this.flow.port} runs over the transport ${name}`
    if (onlyTcp === undefined)
      return `${traffic}, which "${ruleText(rule)}" accepts although TCP is dropped. Before it in ${place}, add:\n  ${this.match(true)} drop`
    // The rules before it may make exceptions, which the transport needs too.
    const samples = new Map([[rule, segment]])
    for (const [other, sample] of this.filter.samples(segmentOf(this.flow))) {
      if (samples.size === RULES_MAX || this.filter.work > 2 * WORK_MAX) break
      const isOnlyTcp =
        other.chain === chain && !this.filter.verdictOf(table, other.rule, this.carried(sample))
      if (isOnlyTcp && !samples.has(other.rule) && this.filter.verdictOf(table, other.rule, sample))
        samples.set(other.rule, sample)
    }
    const twins = chain.rules.flatMap(one =>
      samples.has(one) ? this.twin({ table, chain, rule: one }, samples.get(one)!) : [],
    )
    const problem = isBypass ? 'would get around the rule' : 'is dropped, since it does not match the rule'
    const lines = [`${traffic}, which ${problem} "${ruleText(rule)}". Beside it in ${place}, add:`, ...twins]
    if (isBypass)
      lines.push(`or, to admit the transport on purpose: ${this.match(names(rule, PORT_WORDS))} accept`)
    return lines.join('\n  ')
  }

  /** The expression for the transport's packets of this flow. */
  private match(hasPort: boolean): string {
    const { over } = this.transport
    const side = this.flow.isReply ? 'sport' : 'dport'
    if ('udp' in over) return `udp ${side} ${over.udp}`
    return `meta l4proto ${over.ip}${hasPort ? ` th ${side} ${this.flow.port}` : ''}`
  }

  /** A TCP rule, written for the transport. */
  private twin({ table, rule }: PlacedRule, segment: SamplePacket): string {
    const words = rule.statements.flatMap(one => {
      if (one.kind === 'reject') return one.rejection === 'reset' ? 'reject' : one.text
      if (!reads(one, TRANSPORT_WORDS) || !(one.kind === 'match' || one.kind === 'vmap'))
        return one.text.replace(/\btcp (?=[sd]port)/g, 'th ')
      const others = one.key.filter(({ word }) => !TRANSPORT_WORDS.includes(word))
      return [
        ...others.map(part => `${part.text} ${valueText(fieldOf(segment, part), part.type)}`),
        reads(one, [field.F_TCP_FLAGS]) && !this.flow.isReply ? 'ct state new' : '',
        one.kind === 'vmap' ? verdictText(this.filter.verdictOf(table, rule, segment)!) : '',
      ]
    })
    return [this.match(names(rule, PORT_WORDS)), ...words].filter(word => word !== '').join(' ')
  }
}

/** @returns the first place where the transport gets around a rule, or else the first where only TCP gets through */
export function transportGap(program: FilterProgram, transport: ChosenTransport): FilterGap | null {
  let blocked: FilterGap | null = null
  for (const flow of program.isEmpty ? [] : flowsOf(transport))
    for (const gap of new FlowCheck(program, flow, transport).gaps()) {
      if (gap.isBypass) return gap
      blocked ??= gap
    }
  return blocked
}
