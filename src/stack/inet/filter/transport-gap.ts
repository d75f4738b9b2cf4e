/**
 * Finds where a filter treats a node's chosen transport otherwise than TCP. Rules for `tcp` match no other transport,
 * so a switch could open a port that they close.
 *
 * For each way in which TCP can get a verdict, the transport's packets go through the rules under the same conditions.
 * A rule protects them only if those conditions include all of its own. So the check errs towards asking for a rule
 * that is not needed.
 *
 * A node checks its main filter and the `filter` modules on its links, for the ports of its servers and clients and all
 * forwarded ports from 1024 up. In a lab, a router whose rules for forwarded packets name a port, or a protocol other
 * than ICMP, must have the lab's `transport` too. A router that has not loaded the transport tracks all its connections
 * between two addresses as one.
 */
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6, IPPROTO_TCP, IPPROTO_UDP } from '../../base/wire.ts'
import { EPHEMERAL_FIRST, EPHEMERAL_LAST } from '../../transport/ephemeral-ports.ts'
import type { ChosenTransport, FilterGap, TransportUse } from '../../transport/rpc-transport.ts'
import { type FilterProgram, PATH_FORWARD, PATH_INPUT, PATH_OUTPUT } from './compile.ts'
import * as field from './fields.ts'
import {
  forAnyProtocol,
  isLookup,
  type KnownFields,
  lookUp,
  outcomesOf,
  type RuleOutcome,
} from './rule-outcomes.ts'
import { ruleText } from './rules/print.ts'
import type { FilterChain, FilterRule, FilterTable, RuleStatement } from './rules/rule-set.ts'
import { verdictText } from './rules/set-element.ts'

const PORT_WORDS = [field.F_SOURCE_PORT, field.F_DESTINATION_PORT]
const PROTOCOL_WORDS = [field.F_PROTOCOL, field.F_NEXT_HEADER]
const [SYN, ACK] = [0x02, 0x10]
/** A router does not know the ports of other nodes' servers. Those below are the standard ones of other protocols. */
const FORWARDED_PORTS = [1_024, 65_535] as const
/** Most rules in one message. */
const RULES_MAX = 8

/** The packets of one direction of the connections to some ports, on one path through the filter. */
interface Flow {
  readonly path: number
  readonly ports: readonly [low: number, high: number]
  readonly isReply: boolean
  /** The packet that opens a connection. */
  readonly isFirst: boolean
  readonly family: 4 | 6
}

/** @param isOnLink - forwarded packets pass this filter's hooks for input and output */
function* flowsOf({ served, called, forwards }: TransportUse, isOnLink: boolean): Generator<Flow> {
  const ranges = (ports: Iterable<number>): Flow['ports'][] =>
    [...ports].map(port => (port === 0 ? [EPHEMERAL_FIRST, EPHEMERAL_LAST] : [port, port]))
  const forwarded = forwards ? [FORWARDED_PORTS] : []
  const ways = [
    [[...ranges(served), ...(isOnLink ? forwarded : [])], PATH_INPUT, PATH_OUTPUT],
    [[...ranges(called), ...(isOnLink ? forwarded : [])], PATH_OUTPUT, PATH_INPUT],
    [isOnLink ? [] : forwarded, PATH_FORWARD, PATH_FORWARD],
  ] as const
  for (const [all, there, back] of ways)
    for (const ports of all)
      for (const family of [4, 6] as const) {
        yield { path: there, ports, isReply: false, isFirst: true, family }
        for (const isReply of [true, false])
          yield { path: isReply ? back : there, ports, isReply, isFirst: false, family }
      }
}

function fieldsOf({ ports, isReply, isFirst, family }: Flow, over: ChosenTransport['over']): KnownFields {
  const protocol = 'ip' in over ? over.ip : IPPROTO_UDP
  const values = [
    [field.F_NF_PROTOCOL, family === 4 ? field.NF_IPV4 : field.NF_IPV6],
    [field.F_ETHER_TYPE, family === 4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6],
    [field.F_PACKET_TYPE, field.TO_HOST],
    ...PROTOCOL_WORDS.map(word => [word, protocol] as const),
    [field.F_TCP_FLAGS, isFirst ? SYN : ACK],
    [field.F_CT_STATE, isFirst ? field.CT_NEW : field.CT_ESTABLISHED],
    [field.F_CT_DIRECTION, Number(isReply)],
  ] as const
  const known = new Map<number, Flow['ports']>(values.map(([word, value]) => [word, [value, value]]))
  return known.set(PORT_WORDS[isReply ? 0 : 1]!, 'udp' in over ? [over.udp, over.udp] : ports)
}

const reads = (one: RuleStatement, words: readonly number[]): boolean =>
  isLookup(one) && one.key.some(({ word }) => words.includes(word))
const names = ({ statements }: FilterRule, words: readonly number[]): boolean =>
  statements.some(one => reads(one, words) && !(one.kind === 'match' && one.not))
const isFinal = ({ verdict }: RuleOutcome): boolean => verdict.kind === 'accept' || verdict.kind === 'drop'

interface PlacedChain {
  readonly table: FilterTable
  readonly chain: FilterChain
  /** The rule that leads here, unless it is a base chain. A chain is read again for each such rule. */
  readonly via?: ReadRule | undefined
}

/** A rule, as it acts on TCP and on the transport. */
interface ReadRule extends PlacedChain {
  readonly rule: FilterRule
  readonly tcp: readonly RuleOutcome[]
  readonly own: readonly RuleOutcome[]
  readonly isAlike: boolean
}

/** Where neighbouring rules do to the transport exactly what others do to TCP, each pair counts as one rule for both. */
function joinTwins(rules: readonly ReadRule[]): ReadRule[] {
  const runs: ReadRule[][] = []
  for (const read of rules)
    if (runs.at(-1)?.[0]?.isAlike === read.isAlike) runs.at(-1)!.push(read)
    else runs.push([read])
  return runs.flatMap(run => {
    const [tcp, own] = [run.flatMap(one => one.tcp), run.flatMap(one => one.own)]
    if (JSON.stringify(tcp) !== JSON.stringify(own)) return run
    return run.filter(one => one.tcp.length > 0).map(one => ({ ...one, own: one.tcp, isAlike: true }))
  })
}

/** One way in which TCP gets a verdict. */
interface TcpWay {
  readonly isAccepted: boolean
  readonly conditions: readonly string[]
  /** The last rule on the way that acts otherwise on the transport. */
  readonly onlyTcp: ReadRule | undefined
  /** The jumps that lead to the verdict, and its rule. */
  readonly rules: readonly ReadRule[]
  /** The number of rules that the walk had seen. */
  readonly position: number
}

/** `meant`: a rule that names the transport accepts it. `back`: it may leave the chain without a verdict. */
type Fate = 'dropped' | 'meant' | 'back' | ReadRule

class FlowCheck {
  private readonly flow: Flow
  private readonly transport: ChosenTransport
  private readonly tcp: KnownFields
  private readonly own: KnownFields
  private readonly port: number[]
  private readonly chains = new Map<ReadRule | undefined, Map<FilterChain, ReadRule[]>>()
  /** The order in which TCP's packets first reach the rules. */
  private readonly positions = new Map<ReadRule, number>()
  /** The last rule by which only TCP may leave a chain. */
  private exit: ReadRule | undefined
  /** The first rule that has sent only the transport elsewhere, in the current run of {@link fateIn}. */
  private detour: ReadRule | undefined

  constructor(flow: Flow, transport: ChosenTransport) {
    this.flow = flow
    this.transport = transport
    this.tcp = fieldsOf(flow, { ip: IPPROTO_TCP })
    this.own = fieldsOf(flow, transport.over)
    this.port = [PORT_WORDS[flow.isReply ? 0 : 1]!]
  }

  *gaps(bases: readonly PlacedChain[]): Generator<FilterGap> {
    for (const base of bases)
      for (const way of this.waysFrom(base)) {
        if (way.isAccepted && way.onlyTcp === undefined) continue
        let detour: ReadRule | undefined
        const fates = bases.map(one => {
          this.detour = undefined
          const fate = this.fateIn(one, way.conditions, one === base && !way.isAccepted ? way : null)
          if (one === base) detour = this.detour
          return fate === 'back' && one.chain.policy === 'drop' ? 'dropped' : fate
        })
        const fate = fates[bases.indexOf(base)]!
        if (way.isAccepted) {
          if (fate === 'dropped') yield { isBypass: false, text: this.text(way.onlyTcp!, false) }
        } else if (fate !== 'meant' && !fates.includes('dropped')) {
          const cause = way.onlyTcp ?? (typeof fate === 'object' && !fate.isAlike ? fate : (detour ?? fate))
          if (typeof cause === 'object') yield { isBypass: true, text: this.text(cause, true) }
        }
      }
    for (const base of bases) {
      const own = [...this.additionsIn(base, 'own')]
      for (const { addition, conditions, cause } of this.additionsIn(base, 'tcp')) {
        const isMatched = own.some(
          one => one.addition === addition && one.conditions.every(each => conditions.includes(each)),
        )
        if (cause !== undefined && !isMatched) yield { isBypass: true, text: this.text(cause, true) }
      }
    }
  }

  /** A rule that bans a source needs no verdict of its own. `cause`: the last rule on the way that is not for both. */
  private *additionsIn(
    placedChain: PlacedChain,
    side: 'tcp' | 'own',
    before: readonly string[] = [],
    earlier?: ReadRule,
  ): Generator<RuleOutcome & { readonly cause: ReadRule | undefined }> {
    const { table } = placedChain
    for (const read of this.rulesOf(placedChain))
      for (const outcome of read[side]) {
        const { verdict } = outcome
        const conditions = [...before, ...outcome.conditions]
        const cause = read.isAlike ? earlier : read
        if (outcome.addition !== undefined) yield { ...outcome, conditions, cause }
        else if ('chain' in verdict)
          yield* this.additionsIn(
            { table, chain: table.chains.get(verdict.chain)!, via: read },
            side,
            conditions,
            cause,
          )
        else if (side === 'tcp' && isFinal(outcome) && outcome.conditions.length === 0) return
      }
  }

  private rulesOf({ table, chain, via }: PlacedChain): ReadRule[] {
    const read = (rule: FilterRule): ReadRule => {
      // A rule that names only the client's port is about another service.
      const isForOthers = names(rule, PORT_WORDS) && !names(rule, this.port)
      const [tcp = [], own = []] = isForOthers
        ? []
        : [this.tcp, this.own].map(known => outcomesOf(table, rule, known))
      return { table, chain, via, rule, tcp, own, isAlike: JSON.stringify(tcp) === JSON.stringify(own) }
    }
    const chains = this.chains.getOrInsertComputed(via, () => new Map())
    return chains.getOrInsertComputed(chain, () =>
      joinTwins(chain.rules.map(read).filter(one => one.tcp.length + one.own.length > 0)),
    )
  }

  /** @param before - the way to this chain, unless it is a base chain */
  private *waysFrom(
    placedChain: PlacedChain,
    before?: Pick<TcpWay, 'conditions' | 'onlyTcp' | 'rules'>,
  ): Generator<TcpWay> {
    const { table, chain } = placedChain
    const { positions } = this
    let mayHaveLeft = false
    for (const read of this.rulesOf(placedChain)) {
      if (this.exit === undefined && !positions.has(read)) positions.set(read, positions.size)
      for (const outcome of read.tcp) {
        const { verdict } = outcome
        const conditions = [...(before?.conditions ?? []), ...outcome.conditions]
        const rules = [...(before?.rules ?? []), read]
        const way = { conditions, rules, onlyTcp: read.isAlike ? (before?.onlyTcp ?? this.exit) : read }
        if ('chain' in verdict)
          yield* this.waysFrom({ table, chain: table.chains.get(verdict.chain)!, via: read }, way)
        else if (isFinal(outcome))
          yield { ...way, isAccepted: verdict.kind === 'accept', position: positions.size }
        const leaves = verdict.kind === 'return' || verdict.kind === 'goto'
        mayHaveLeft ||= leaves
        // TCP then skips rules that the transport meets.
        if (leaves && !read.isAlike) this.exit = read
        if (isFinal(outcome) && outcome.conditions.length === 0 && !mayHaveLeft) return
      }
    }
    if (before === undefined && chain.policy === 'drop')
      yield { isAccepted: false, conditions: [], rules: [], onlyTcp: this.exit, position: positions.size }
  }

  /** @param way - the way on which TCP is dropped in this base chain, if it is this one */
  private fateIn(placedChain: PlacedChain, conditions: readonly string[], way: TcpWay | null): Fate {
    let mayLeave = false
    for (const read of this.rulesOf(placedChain)) {
      // TCP has got past this rule, and the transport does so too.
      const isPassed =
        way !== null &&
        read.isAlike &&
        this.detour === undefined &&
        (this.positions.get(read) ?? Infinity) < way.position
      for (const { verdict, conditions: own } of read.own) {
        if (!read.isAlike && !isFinal({ verdict, conditions }) && verdict.kind !== 'continue')
          this.detour ??= read
        const isCertain = own.every(one => conditions.includes(one))
        const target = 'chain' in verdict && {
          table: placedChain.table,
          chain: placedChain.table.chains.get(verdict.chain)!,
          via: read,
        }
        let fate: Fate | null = target ? this.fateIn(target, [...conditions, ...own], way) : null
        if (verdict.kind === 'drop') fate = 'dropped'
        else if (verdict.kind === 'accept') fate = isPassed ? null : this.isMeant(read, way) ? 'meant' : read
        else if (verdict.kind === 'return') fate = 'back'
        if (
          fate === null ||
          (fate === 'back' &&
            (verdict.kind === 'jump' ||
              (isPassed && !isCertain && way.rules.some(one => one.via === read.via))))
        )
          continue
        if (typeof fate === 'object' || (fate === 'meant' && way === null)) return fate
        if (isCertain) return mayLeave ? 'back' : fate
        mayLeave ||= fate === 'back'
      }
    }
    return 'back'
  }

  /** A rule that names the transport, and the port if TCP's rule does, is the user's decision about it. */
  private isMeant({ table, rule, tcp }: ReadRule, way: TcpWay | null): boolean {
    if (tcp.length > 0) return false
    if ('ip' in this.transport.over) {
      const needsPort = way?.onlyTcp !== undefined && names(way.onlyTcp.rule, this.port)
      return names(rule, PROTOCOL_WORDS) && (!needsPort || names(rule, this.port))
    }
    return rule.statements.filter(isLookup).some(one => {
      const at = one.key.findIndex(({ word }) => this.port.includes(word))
      const elements = at < 0 ? [] : lookUp(table, one, this.own).elements
      return elements.some(({ ranges }) => ranges[at]![0] === ranges[at]![1])
    })
  }

  /** @param cause - a rule for TCP, or one that accepts only other protocols */
  private text(cause: ReadRule, isBypass: boolean): string {
    const { name, over } = this.transport
    const { table, chain, rule } = cause
    const [low, high] = this.flow.ports
    const traffic = `${low === high ? `port ${low} runs` : `ports from ${low} to ${high} may run`} over the transport ${name}`
    const add = `Before it in chain ${chain.name} of table ${table.family} ${table.name}, add:`
    if (cause.tcp.length === 0) {
      const ports = low === high ? low : `${low}-${high}`
      const own = `${this.match()}${'ip' in over ? ` th ${this.side} ${ports}` : ''} drop`
      return `${traffic}, which "${ruleText(rule)}" lets pass although TCP is dropped. ${add}\n  ${own}`
    }
    // Other rules of the chain may make exceptions, which the transport needs too.
    const forTcp = this.rulesOf(cause).filter(one => one.tcp.length > 0 && !one.isAlike)
    const at = forTcp.indexOf(cause)
    const twins = forTcp.slice(Math.max(0, at + 1 - RULES_MAX), at + 1).flatMap(one => this.twinsOf(one))
    const problem = isBypass ? 'would get around the rule' : 'is dropped, since it does not match the rule'
    const lines = [`${traffic}, which ${problem} "${ruleText(rule)}". ${add}`, ...twins]
    if (isBypass) lines.push('(To admit the transport there on purpose, end the last rule with "accept".)')
    if ('udp' in over) lines.push(`(A rule for UDP port ${over.udp} applies to all ports of ${name}.)`)
    return lines.join('\n  ')
  }

  private get side(): string {
    return this.flow.isReply ? 'sport' : 'dport'
  }

  private match(): string {
    const { over } = this.transport
    return 'udp' in over ? `udp ${this.side} ${over.udp}` : `meta l4proto ${over.ip}`
  }

  /** A TCP rule, written for the transport. A match that has no equivalent is left out, which only a drop can afford. */
  private twinsOf({ rule, tcp }: ReadRule): string[] {
    const lost = [...PROTOCOL_WORDS, field.F_TCP_FLAGS, ...('udp' in this.transport.over ? this.port : [])]
    const isLost = (one: RuleStatement): boolean => reads(one, lost)
    const isWider = rule.statements.some(one => isLookup(one) && isLost(one) && one.key.length > 1)
    const words = rule.statements.map(one => {
      if (one.kind === 'reject' && one.rejection === 'reset') return 'reject'
      if (!isLost(one)) return forAnyProtocol(one.text)
      return reads(one, [field.F_TCP_FLAGS]) && this.flow.isFirst ? 'ct state new' : ''
    })
    const start = [this.match(), ...words].filter(word => word !== '').join(' ')
    const verdicts = tcp.filter(one => one.addition === undefined).map(({ verdict }) => verdictText(verdict))
    const isMap = rule.statements.some(one => one.kind === 'vmap' && isLost(one))
    if (!isMap) return isWider && verdicts.includes('accept') ? [] : [start]
    const refusals = verdicts.filter(verdict => verdict !== 'accept')
    return (verdicts.length > 1 || isWider ? refusals : verdicts).map(verdict => `${start} ${verdict}`)
  }
}

/** Whether a table may treat a client's later packets otherwise than its first. */
const distinguishesLaterPackets = ({ table }: PlacedChain): boolean =>
  [...table.chains.values()].some(({ rules }) =>
    rules.some(rule => rule.statements.some(one => reads(one, [field.F_CT_STATE, field.F_TCP_FLAGS]))),
  )

/** @returns the first place where the transport gets around a rule, or else the first where only TCP gets through */
export function transportGap(
  program: FilterProgram,
  transport: ChosenTransport,
  use: TransportUse,
  isOnLink: boolean,
): FilterGap | null {
  let blocked: FilterGap | null = null
  for (const flow of program.isEmpty ? [] : flowsOf(use, isOnLink)) {
    const hooked = [...program.untracked[flow.path]!, ...program.tracked[flow.path]!]
    const bases = hooked
      .filter(({ family }) => family === 0 || family === flow.family)
      .map(one => one.compiled)
    if (!flow.isFirst && !flow.isReply && !bases.some(distinguishesLaterPackets)) continue
    for (const gap of new FlowCheck(flow, transport).gaps(bases)) {
      if (gap.isBypass) return gap
      // A router may well admit other ports only for TCP.
      if (flow.ports !== FORWARDED_PORTS) blocked ??= gap
    }
  }
  return blocked
}
