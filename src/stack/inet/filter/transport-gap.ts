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
  type RuleOutcome,
  ruleOutcomes,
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
function* listFlows({ served, called, forwards }: TransportUse, isOnLink: boolean): Generator<Flow> {
  const ranges = (ports: Iterable<number>): Flow['ports'][] =>
    [...ports].map(port => (port === 0 ? [EPHEMERAL_FIRST, EPHEMERAL_LAST] : [port, port]))
  const forwarded = forwards ? [FORWARDED_PORTS] : []
  const directions = [
    [[...ranges(served), ...(isOnLink ? forwarded : [])], PATH_INPUT, PATH_OUTPUT],
    [[...ranges(called), ...(isOnLink ? forwarded : [])], PATH_OUTPUT, PATH_INPUT],
    [isOnLink ? [] : forwarded, PATH_FORWARD, PATH_FORWARD],
  ] as const
  for (const [all, there, back] of directions)
    for (const ports of all)
      for (const family of [4, 6] as const) {
        yield { path: there, ports, isReply: false, isFirst: true, family }
        for (const isReply of [true, false])
          yield { path: isReply ? back : there, ports, isReply, isFirst: false, family }
      }
}

function flowFields({ ports, isReply, isFirst, family }: Flow, claim: ChosenTransport['over']): KnownFields {
  const protocol = 'ip' in claim ? claim.ip : IPPROTO_UDP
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
  return known.set(PORT_WORDS[isReply ? 0 : 1]!, 'udp' in claim ? [claim.udp, claim.udp] : ports)
}

const readsFields = (one: RuleStatement, words: readonly number[]): boolean =>
  isLookup(one) && one.key.some(({ word }) => words.includes(word))
const matchesFields = ({ statements }: FilterRule, words: readonly number[]): boolean =>
  statements.some(one => readsFields(one, words) && !(one.kind === 'match' && one.not))
const isFinal = ({ verdict }: RuleOutcome): boolean => verdict.kind === 'accept' || verdict.kind === 'drop'

interface ChainVisit {
  readonly table: FilterTable
  readonly chain: FilterChain
  /** The rule that leads here, unless it is a base chain. A chain is read again for each such rule. */
  readonly via?: AnalyzedRule | undefined
}

/** A rule, as it acts on TCP and on the transport. */
interface AnalyzedRule extends ChainVisit {
  readonly rule: FilterRule
  readonly tcp: readonly RuleOutcome[]
  readonly own: readonly RuleOutcome[]
  readonly isAlike: boolean
}

/** Where neighbouring rules do to the transport exactly what others do to TCP, each pair counts as one rule for both. */
function mergeEquivalentRules(rules: readonly AnalyzedRule[]): AnalyzedRule[] {
  const runs: AnalyzedRule[][] = []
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
interface TcpPath {
  readonly isAccepted: boolean
  readonly conditions: readonly string[]
  /** The last rule on the way that acts otherwise on the transport. */
  readonly onlyTcp: AnalyzedRule | undefined
  /** The jumps that lead to the verdict, and its rule. */
  readonly rules: readonly AnalyzedRule[]
  /** The number of rules that the walk had seen. */
  readonly position: number
}

/** `meant`: a rule that names the transport accepts it. `back`: it may leave the chain without a verdict. */
type Disposition = 'dropped' | 'meant' | 'back' | AnalyzedRule

class FlowCheck {
  private readonly flow: Flow
  private readonly transport: ChosenTransport
  private readonly tcp: KnownFields
  private readonly transportFields: KnownFields
  private readonly port: number[]
  private readonly chains = new Map<AnalyzedRule | undefined, Map<FilterChain, AnalyzedRule[]>>()
  /** The order in which TCP's packets first reach the rules. */
  private readonly positions = new Map<AnalyzedRule, number>()
  /** The last rule by which only TCP may leave a chain. */
  private exit: AnalyzedRule | undefined
  /** The first rule that has sent only the transport elsewhere, in the current run of {@link dispositionIn}. */
  private divertingRule: AnalyzedRule | undefined

  constructor(flow: Flow, transport: ChosenTransport) {
    this.flow = flow
    this.transport = transport
    this.tcp = flowFields(flow, { ip: IPPROTO_TCP })
    this.transportFields = flowFields(flow, transport.over)
    this.port = [PORT_WORDS[flow.isReply ? 0 : 1]!]
  }

  *gaps(bases: readonly ChainVisit[]): Generator<FilterGap> {
    for (const base of bases)
      for (const tcpPath of this.pathsFrom(base)) {
        if (tcpPath.isAccepted && tcpPath.onlyTcp === undefined) continue
        let divertingRule: AnalyzedRule | undefined
        const fates = bases.map(one => {
          this.divertingRule = undefined
          const disposition = this.dispositionIn(
            one,
            tcpPath.conditions,
            one === base && !tcpPath.isAccepted ? tcpPath : null,
          )
          if (one === base) divertingRule = this.divertingRule
          return disposition === 'back' && one.chain.policy === 'drop' ? 'dropped' : disposition
        })
        const disposition = fates[bases.indexOf(base)]!
        if (tcpPath.isAccepted) {
          if (disposition === 'dropped') yield { isBypass: false, text: this.text(tcpPath.onlyTcp!, false) }
        } else if (disposition !== 'meant' && !fates.includes('dropped')) {
          const cause =
            tcpPath.onlyTcp ??
            (typeof disposition === 'object' && !disposition.isAlike
              ? disposition
              : (divertingRule ?? disposition))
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
    visit: ChainVisit,
    side: 'tcp' | 'own',
    before: readonly string[] = [],
    earlier?: AnalyzedRule,
  ): Generator<RuleOutcome & { readonly cause: AnalyzedRule | undefined }> {
    const { table } = visit
    for (const read of this.analyzeRules(visit))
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

  private analyzeRules({ table, chain, via }: ChainVisit): AnalyzedRule[] {
    const read = (rule: FilterRule): AnalyzedRule => {
      // A rule that names only the client's port is about another service.
      const isForOtherPorts = matchesFields(rule, PORT_WORDS) && !matchesFields(rule, this.port)
      const [tcp = [], own = []] = isForOtherPorts
        ? []
        : [this.tcp, this.transportFields].map(known => ruleOutcomes(table, rule, known))
      return { table, chain, via, rule, tcp, own, isAlike: JSON.stringify(tcp) === JSON.stringify(own) }
    }
    const chains = this.chains.getOrInsertComputed(via, () => new Map())
    return chains.getOrInsertComputed(chain, () =>
      mergeEquivalentRules(chain.rules.map(read).filter(one => one.tcp.length + one.own.length > 0)),
    )
  }

  /** @param before - the way to this chain, unless it is a base chain */
  private *pathsFrom(
    visit: ChainVisit,
    before?: Pick<TcpPath, 'conditions' | 'onlyTcp' | 'rules'>,
  ): Generator<TcpPath> {
    const { table, chain } = visit
    const { positions } = this
    let mayHaveLeft = false
    for (const read of this.analyzeRules(visit)) {
      if (this.exit === undefined && !positions.has(read)) positions.set(read, positions.size)
      for (const outcome of read.tcp) {
        const { verdict } = outcome
        const conditions = [...(before?.conditions ?? []), ...outcome.conditions]
        const rules = [...(before?.rules ?? []), read]
        const tcpPath = { conditions, rules, onlyTcp: read.isAlike ? (before?.onlyTcp ?? this.exit) : read }
        if ('chain' in verdict)
          yield* this.pathsFrom({ table, chain: table.chains.get(verdict.chain)!, via: read }, tcpPath)
        else if (isFinal(outcome))
          yield { ...tcpPath, isAccepted: verdict.kind === 'accept', position: positions.size }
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

  /** @param tcpPath - the way on which TCP is dropped in this base chain, if it is this one */
  private dispositionIn(
    visit: ChainVisit,
    conditions: readonly string[],
    tcpPath: TcpPath | null,
  ): Disposition {
    let mayLeave = false
    for (const read of this.analyzeRules(visit)) {
      // TCP has got past this rule, and the transport does so too.
      const isPassed =
        tcpPath !== null &&
        read.isAlike &&
        this.divertingRule === undefined &&
        (this.positions.get(read) ?? Infinity) < tcpPath.position
      for (const { verdict, conditions: own } of read.own) {
        if (!read.isAlike && !isFinal({ verdict, conditions }) && verdict.kind !== 'continue')
          this.divertingRule ??= read
        const isCertain = own.every(one => conditions.includes(one))
        const target = 'chain' in verdict && {
          table: visit.table,
          chain: visit.table.chains.get(verdict.chain)!,
          via: read,
        }
        let disposition: Disposition | null = target
          ? this.dispositionIn(target, [...conditions, ...own], tcpPath)
          : null
        if (verdict.kind === 'drop') disposition = 'dropped'
        else if (verdict.kind === 'accept')
          disposition = isPassed ? null : this.isIntended(read, tcpPath) ? 'meant' : read
        else if (verdict.kind === 'return') disposition = 'back'
        if (
          disposition === null ||
          (disposition === 'back' &&
            (verdict.kind === 'jump' ||
              (isPassed && !isCertain && tcpPath.rules.some(one => one.via === read.via))))
        )
          continue
        if (typeof disposition === 'object' || (disposition === 'meant' && tcpPath === null))
          return disposition
        if (isCertain) return mayLeave ? 'back' : disposition
        mayLeave ||= disposition === 'back'
      }
    }
    return 'back'
  }

  /** A rule that names the transport, and the port if TCP's rule does, is the user's decision about it. */
  private isIntended({ table, rule, tcp }: AnalyzedRule, tcpPath: TcpPath | null): boolean {
    if (tcp.length > 0) return false
    if ('ip' in this.transport.over) {
      const needsPort = tcpPath?.onlyTcp !== undefined && matchesFields(tcpPath.onlyTcp.rule, this.port)
      return matchesFields(rule, PROTOCOL_WORDS) && (!needsPort || matchesFields(rule, this.port))
    }
    return rule.statements.filter(isLookup).some(one => {
      const at = one.key.findIndex(({ word }) => this.port.includes(word))
      const elements = at < 0 ? [] : lookUp(table, one, this.transportFields).elements
      return elements.some(({ ranges }) => ranges[at]![0] === ranges[at]![1])
    })
  }

  /** @param cause - a rule for TCP, or one that accepts only other protocols */
  private text(cause: AnalyzedRule, isBypass: boolean): string {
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
    const forTcp = this.analyzeRules(cause).filter(one => one.tcp.length > 0 && !one.isAlike)
    const at = forTcp.indexOf(cause)
    const equivalents = forTcp
      .slice(Math.max(0, at + 1 - RULES_MAX), at + 1)
      .flatMap(one => this.equivalentRules(one))
    const problem = isBypass ? 'would get around the rule' : 'is dropped, since it does not match the rule'
    const lines = [`${traffic}, which ${problem} "${ruleText(rule)}". ${add}`, ...equivalents]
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
  private equivalentRules({ rule, tcp }: AnalyzedRule): string[] {
    const lost = [...PROTOCOL_WORDS, field.F_TCP_FLAGS, ...('udp' in this.transport.over ? this.port : [])]
    const isLost = (one: RuleStatement): boolean => readsFields(one, lost)
    const isWider = rule.statements.some(one => isLookup(one) && isLost(one) && one.key.length > 1)
    const words = rule.statements.map(one => {
      if (one.kind === 'reject' && one.rejection === 'reset') return 'reject'
      if (!isLost(one)) return forAnyProtocol(one.text)
      return readsFields(one, [field.F_TCP_FLAGS]) && this.flow.isFirst ? 'ct state new' : ''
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
const distinguishesLaterPackets = ({ table }: ChainVisit): boolean =>
  [...table.chains.values()].some(({ rules }) =>
    rules.some(rule => rule.statements.some(one => readsFields(one, [field.F_CT_STATE, field.F_TCP_FLAGS]))),
  )

/** @returns the first place where the transport gets around a rule, or else the first where only TCP gets through */
export function transportGap(
  program: FilterProgram,
  transport: ChosenTransport,
  use: TransportUse,
  isOnLink: boolean,
): FilterGap | null {
  let blocked: FilterGap | null = null
  for (const flow of program.isEmpty ? [] : listFlows(use, isOnLink)) {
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
