/**
 * Runs a rule set over imagined packets. Unlike `evaluate.ts`, it changes no counter, limit or set, and the caller
 * decides whether a limit is exceeded.
 */
import type { HookedChain } from './compile.ts'
import type { RuleStatement } from './rules/rule-set.ts'
import {
  elementsOf,
  type FilterChain,
  type FilterRule,
  type FilterTable,
  type KeyPart,
} from './rules/rule-set.ts'
import type { RuleVerdict, SetElement, ValueRange } from './rules/set-element.ts'
import { largestOf } from './rules/value-types.ts'

export interface SamplePacket {
  /** Values by the position of their field. The others are {@link UNNAMED}. */
  readonly fields: ReadonlyMap<number, bigint>
  /** Texts of the statements whose limit is exceeded, or whose dynamic set has the packet. */
  readonly excess: readonly string[]
}

export interface PlacedRule {
  readonly table: FilterTable
  readonly chain: FilterChain
  readonly rule: FilterRule
}

export interface SampleRun {
  readonly isAccepted: boolean
  /** The rules that gave a verdict, in order. */
  readonly taken: readonly PlacedRule[]
}

type Lookup = Extract<RuleStatement, { kind: 'match' | 'vmap' }>

/** Bits of an address or a link that no rule names. */
const UNNAMED = 0x6d5a_c3b1_6d5a_c3b1_6d5a_c3b1_c633_6401n
/** Most elements of one set from which packets are derived. */
const ELEMENTS_MAX = 64
/** Most packets that are derived from one rule. */
const PACKETS_MAX = 256

export const fieldOf = ({ fields }: SamplePacket, { word, type, mask }: KeyPart): bigint =>
  (fields.get(word) ?? UNNAMED) & (mask ?? largestOf(type))

const isDynamic = (table: FilterTable, one: RuleStatement): boolean =>
  'set' in one && typeof one.set === 'string' && table.sets.get(one.set)!.dynamic !== null

/** Whether a statement's result depends on earlier packets. */
const dependsOnLoad = (table: FilterTable, one: RuleStatement): boolean =>
  'limiter' in one ? one.limiter !== null : one.kind === 'match' && isDynamic(table, one)

export class SampleFilter {
  /** Work done so far, in units of one rule. */
  work = 0
  /** Results of lookups by their key, since most samples differ in one field and a set may be large. */
  private readonly found = new Map<Lookup, Map<string, SetElement | undefined>>()
  private readonly chains: readonly HookedChain[]

  /** @param chains - those of one path and family, in their order */
  constructor(chains: readonly HookedChain[]) {
    this.chains = chains
  }

  run(packet: SamplePacket): SampleRun {
    const taken: PlacedRule[] = []
    const isAccepted = this.chains.every(
      ({ compiled: { table, chain } }) =>
        (this.chain(table, chain, packet, taken) ?? chain.policy) === 'accept',
    )
    return { isAccepted, taken }
  }

  /** @returns null if the rule does not match */
  verdictOf(table: FilterTable, { statements }: FilterRule, packet: SamplePacket): RuleVerdict | null {
    this.work++
    for (const one of statements) {
      if (dependsOnLoad(table, one)) {
        const matchesExcess = one.kind === 'match' ? !one.not : / over /.test(one.text)
        if (packet.excess.includes(one.text) !== matchesExcess) return null
      } else if (one.kind === 'match' || one.kind === 'vmap') {
        const found = this.find(table, one, packet)
        if (one.kind === 'vmap') return found?.verdict ?? null
        if ((found !== undefined) === one.not) return null
      } else if (one.kind === 'verdict') return one.verdict
      else if (one.kind === 'reject') return { kind: 'drop' }
    }
    return { kind: 'continue' }
  }

  /** Yields packets that reach a rule and match it, with the fields that `base` has. */
  *samples(base: SamplePacket): Generator<readonly [PlacedRule, SamplePacket]> {
    for (const { compiled } of this.chains) yield* this.samplesIn(compiled.table, compiled.chain, base)
  }

  private *samplesIn(
    table: FilterTable,
    chain: FilterChain,
    base: SamplePacket,
  ): Generator<readonly [PlacedRule, SamplePacket]> {
    for (const rule of chain.rules) {
      const packets = rule.statements.reduce(
        (all, one) => all.flatMap(packet => variantsFor(table, one, packet)).slice(0, PACKETS_MAX),
        [base],
      )
      for (const packet of packets) {
        const verdict = this.verdictOf(table, rule, packet)
        // A packet that exceeds the limit of an accepting rule falls to the next rules.
        if (verdict !== null || packet.excess !== base.excess) yield [{ table, chain, rule }, packet]
        if (verdict !== null && 'chain' in verdict)
          yield* this.samplesIn(table, table.chains.get(verdict.chain)!, packet)
      }
    }
  }

  private chain(
    table: FilterTable,
    chain: FilterChain,
    packet: SamplePacket,
    taken: PlacedRule[],
  ): 'accept' | 'drop' | null {
    for (const rule of chain.rules) {
      const verdict = this.verdictOf(table, rule, packet)
      if (verdict === null || verdict.kind === 'continue') continue
      taken.push({ table, chain, rule })
      if (!('chain' in verdict)) return verdict.kind === 'return' ? null : verdict.kind
      const inner = this.chain(table, table.chains.get(verdict.chain)!, packet, taken)
      if (inner !== null || verdict.kind === 'goto') return inner
    }
    return null
  }

  private find(table: FilterTable, one: Lookup, packet: SamplePacket): SetElement | undefined {
    const values = one.key.map(part => fieldOf(packet, part))
    const known = this.found.get(one) ?? new Map<string, SetElement | undefined>()
    this.found.set(one, known)
    if (!known.has(values.join())) {
      const elements = elementsOf(table, one.set)
      const holds = ([low, high]: ValueRange, i: number): boolean => low <= values[i]! && values[i]! <= high
      this.work += elements.length >> 4
      known.set(
        values.join(),
        elements.find(({ ranges }) => ranges.every(holds)),
      )
    }
    return known.get(values.join())
  }
}

/** The packet, and packets at the edges of a statement's elements. A field that the packet has stays as it is. */
function variantsFor(table: FilterTable, one: RuleStatement, packet: SamplePacket): SamplePacket[] {
  if (dependsOnLoad(table, one)) return [packet, { ...packet, excess: [...packet.excess, one.text] }]
  if ((one.kind !== 'match' && one.kind !== 'vmap') || one.key.every(({ word }) => packet.fields.has(word)))
    return [packet]
  const beyond = one.kind === 'match' && one.not ? 1n : 0n
  const edges = elementsOf(table, one.set)
    .slice(0, ELEMENTS_MAX)
    .flatMap(({ ranges }) => [ranges.map(([low]) => low - beyond), ranges.map(([, high]) => high + beyond)])
    .filter((values, at, all) => at === 0 || values.join() !== all[at - 1]!.join())
  const variants = edges.map(values => {
    const set = one.key.map(({ word }, i) => [word, values[i]!] as const)
    return { ...packet, fields: new Map([...set, ...packet.fields]) }
  })
  return beyond === 0n ? variants : [packet, ...variants]
}
