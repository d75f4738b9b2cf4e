/** Reports to its readers which rules took a packet. */

import { StackError } from '../../base/errors.ts'
import { callGuarded } from '../../base/rethrow.ts'
import { FilterProgram, type FilterStep } from './compile.ts'
import type { Evaluation } from './evaluate.ts'
import { fieldsText } from './packet-fields.ts'
import { RateLimiter } from './rate-limiter.ts'
import { ruleText } from './rules/print.ts'
import { readRule } from './rules/read-rule.ts'
import { makeTable } from './rules/rule-set.ts'
import { RuleTokens } from './rules/tokens.ts'

/** Packets that one trace reports in a second, and at once. */
const PACKETS_PER_SECOND = 200
const TRACES_MAX = 8
const VERDICTS = ['accept', 'drop', 'reject'] as const

export interface FilterTraceLine {
  readonly packet: string
  readonly verdict: (typeof VERDICTS)[number]
  /** The rules that matched, in order; `handle` is null for the policy of a chain. */
  readonly rules: readonly { table: string; chain: string; handle: number | null; rule: string }[]
  /** The rules accepted the packet, but there was no room for its connection. */
  readonly isTableFull: boolean
  /** Packets that were left out before this one, because too many came. */
  readonly skipped: number
}

interface RunningTrace {
  readonly steps: readonly FilterStep[]
  readonly limiter: RateLimiter
  readonly report: (line: FilterTraceLine) => void
  skipped: number
}

function readMatches(text: string): readonly FilterStep[] {
  if (text.trim() === '') return []
  const tokens = new RuleTokens(text, 'trace')
  const { token } = tokens
  const table = makeTable('inet', 'trace')
  const rule = readRule({ tokens, table, onTarget: () => {}, defer: () => {} }, 0)
  if (tokens.peek() !== '' || rule.statements.some(({ kind }) => kind !== 'match'))
    tokens.fail('a trace takes only matches', 'write them as in a rule: tcp dport 22', token)
  return new FilterProgram(new Map()).rule(table, rule).steps
}

export class FilterTraces {
  running: readonly RunningTrace[] = []

  /** @param matches - selects packets; empty for all @returns a function that ends the trace */
  start(matches: string, report: RunningTrace['report']): () => void {
    if (this.running.length >= TRACES_MAX)
      throw new StackError('ERR_BUSY', `${TRACES_MAX} traces run on this filter`, { hint: 'end one of them' })
    const limiter = new RateLimiter({ rate: PACKETS_PER_SECOND, seconds: 1, burst: PACKETS_PER_SECOND })
    const trace = { steps: readMatches(matches), limiter, report, skipped: 0 }
    this.running = [...this.running, trace]
    return () => {
      this.running = this.running.filter(one => one !== trace)
    }
  }

  report(evaluation: Evaluation, verdict: number, isTableFull: boolean, now: Float64Array): void {
    for (const trace of this.running) {
      if (!evaluation.matches(trace.steps)) continue
      if (!trace.limiter.matches(now, 0)) {
        trace.skipped++
        continue
      }
      const rules = evaluation.matchedRules!.map(({ chain: { table, chain }, rule }) => ({
        table: `${table.family} ${table.name}`,
        chain: chain.name,
        handle: rule?.rule.handle ?? null,
        rule: rule === null ? `policy ${chain.policy}` : ruleText(rule.rule),
      }))
      const line = {
        packet: fieldsText(evaluation.fields),
        verdict: VERDICTS[verdict]!,
        rules,
        isTableFull,
        skipped: trace.skipped,
      }
      callGuarded(() => trace.report(line))
      trace.skipped = 0
    }
  }
}
