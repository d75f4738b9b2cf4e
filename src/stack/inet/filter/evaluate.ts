/** Runs the chains of a path over the fields of one packet. */
import {
  ACCEPT,
  ADD,
  CONTINUE,
  COUNT,
  type CompiledChain,
  type CompiledRule,
  DELETE,
  DROP,
  type FilterProgram,
  type FilterStep,
  GOTO,
  type HookedChain,
  JUMP,
  LIMIT,
  LOG,
  MATCH,
  PATH_FORWARD,
  REJECT,
  RETURN,
  UPDATE,
  VMAP,
} from './compile.ts'
import type { FilterCounters } from './counters.ts'
import { BUCKET, TIME_WORDS } from './dynamic-set.ts'
import { F_HOP_LIMIT, F_LENGTH, F_OUT_LINK, F_VERSIONS, FIELD_WORDS, KEY_WORDS_MAX, SIGN } from './fields.ts'
import type { Rejection, RuleStatement } from './rules/rule-set.ts'

/** Most counters that a cached verdict can add to. Their numbers take 16 bits each. */
export const CACHED_COUNTERS = 4

/** A rule that matched, or with `rule` null the policy of a chain. */
export interface MatchedRule {
  readonly chain: CompiledChain
  readonly rule: CompiledRule | null
}

export class Evaluation {
  readonly fields = new Int32Array(FIELD_WORDS)
  /** Whether the verdict may differ for the next packet of the connection. */
  isVolatile = false
  /** Numbers of the counters that the packet was added to; 0 behind the last. */
  readonly counted = new Int32Array(CACHED_COUNTERS)
  /** Gets the number of each counter that a first fragment is added to. */
  onCount: ((counter: number) => void) | null = null
  isByPolicy = false
  rejection: Rejection = 'reset'
  /** Collects the rules that match, while a trace runs. */
  matchedRules: MatchedRule[] | null = null
  private countedLength = 0
  private readonly key = new Int32Array(KEY_WORDS_MAX)
  private program: FilterProgram | null = null
  private readonly now: Float64Array
  private readonly counters: FilterCounters
  private readonly log: (statement: RuleStatement) => void

  /** @param now - holds the time in µs */
  constructor(now: Float64Array, counters: FilterCounters, log: (statement: RuleStatement) => void) {
    this.fields.set([4, 6], F_VERSIONS)
    this.now = now
    this.counters = counters
    this.log = log
  }

  /** @returns `ACCEPT`, `DROP` or `REJECT` */
  run(
    program: FilterProgram,
    chains: readonly HookedChain[],
    path: number,
    family: number,
    outLink: Int32Array,
  ): number {
    const { fields } = this
    const hopLimit = fields[F_HOP_LIMIT]!
    this.program = program
    this.isVolatile = false
    this.countedLength = 0
    for (let i = 0; i < CACHED_COUNTERS; i++) this.counted[i] = 0
    let verdict = ACCEPT
    for (let i = 0; i < chains.length && verdict === ACCEPT; i++) {
      const hooked = chains[i]!
      if (hooked.family !== 0 && hooked.family !== family) continue
      for (let k = 0; k < 4; k++) fields[F_OUT_LINK + k] = hooked.isBeforeRouting ? 0 : outLink[k]!
      fields[F_HOP_LIMIT] = path === PATH_FORWARD && !hooked.isBeforeRouting ? hopLimit - 1 : hopLimit
      verdict = this.chain(hooked.compiled)
      this.isByPolicy = verdict === RETURN
      if (verdict !== RETURN) continue
      verdict = hooked.policy
      this.matchedRules?.push({ chain: hooked.compiled, rule: null })
    }
    fields[F_HOP_LIMIT] = hopLimit
    for (let k = 0; k < 4; k++) fields[F_OUT_LINK + k] = outLink[k]!
    return verdict
  }

  /** Whether the packet passes all of these matches. */
  matches(steps: readonly FilterStep[]): boolean {
    return steps.every(step => this.find(step) >= 0 !== step.not)
  }

  private chain(chain: CompiledChain): number {
    const { blocks } = chain
    for (let b = 0; b < blocks.length; b++) {
      const { index, rules } = blocks[b]!
      const { candidates } = index
      index.select(this.fields)
      for (let i = 0; i < candidates.length; i++)
        for (let bits = candidates[i]!; bits !== 0;) {
          const bit = 31 - Math.clz32(bits & (~bits + 1))
          bits ^= 1 << bit
          const verdict = this.rule(chain, rules[32 * i + bit]!)
          if (verdict !== CONTINUE) return verdict
        }
    }
    return RETURN
  }

  private rule(chain: CompiledChain, rule: CompiledRule): number {
    const { steps } = rule
    let last: FilterStep | null = null
    for (let i = 0; i < steps.length && last === null; i++) {
      const step = steps[i]!
      if (step.isVolatile) this.isVolatile = true
      if (step.kind === MATCH) {
        if (this.find(step) >= 0 === step.not) return CONTINUE
      } else if (step.kind === VMAP) {
        const found = this.find(step)
        if (found < 0) return CONTINUE
        if (step.verdicts[found]!.kind !== CONTINUE) last = step.verdicts[found]!
      } else if (step.kind <= GOTO) last = step
      else if (!this.execute(step)) return CONTINUE
    }
    this.matchedRules?.push({ chain, rule })
    return last === null ? CONTINUE : this.verdict(last)
  }

  private verdict({ kind, target, statement }: FilterStep): number {
    if (kind === REJECT && statement?.kind === 'reject') this.rejection = statement.rejection
    if (kind !== JUMP && kind !== GOTO) return kind
    const verdict = this.chain(target!)
    return kind === JUMP && verdict !== ACCEPT && verdict !== DROP && verdict !== REJECT ? CONTINUE : verdict
  }

  private load({ key: parts }: FilterStep): Int32Array {
    const { key, fields } = this
    for (let i = 0; i < parts.length; i += 2) key[i >> 1] = (fields[parts[i]!]! & parts[i + 1]!) ^ SIGN
    return key
  }

  /** @returns the index of the element that holds the packet's key, or -1 */
  private find(step: FilterStep): number {
    const key = this.load(step)
    return step.ranges !== null ? step.ranges.find(key, this.now) : step.dynamic!.find(key, this.now) - 1
  }

  /** Runs a statement that has an effect. @returns whether the rule goes on */
  private execute(step: FilterStep): boolean {
    const bytes = this.fields[F_LENGTH]!
    switch (step.kind) {
      case COUNT: {
        const counter = this.program!.counters[step.counter]!
        counter.packets++
        counter.bytes += bytes
        this.onCount?.(step.counter)
        if (this.countedLength === CACHED_COUNTERS || step.counter > 0xffff) this.isVolatile = true
        else this.counted[this.countedLength++] = step.counter
        return true
      }
      case LIMIT:
        return step.limiter!.matches(this.now, bytes)
      case LOG:
        this.log(step.statement!)
        return true
      case DELETE:
        step.dynamic!.delete(this.load(step))
        return true
      case ADD:
      case UPDATE: {
        const set = step.dynamic!
        const element = set.add(this.load(step), this.now, step.timeoutMs, step.kind === UPDATE)
        if (element === 0) this.counters['set-full']++
        if (element === 0 || step.limiter === null) return element !== 0
        return step.limiter.matches(this.now, bytes, set.times, element * TIME_WORDS + BUCKET)
      }
      default:
        return true
    }
  }
}
