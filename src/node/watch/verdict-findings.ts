/** Turns a growing verdict into findings of the timeline. */
import type { Deviation, Verdict } from '../../stack/base/verdict.ts'
import { deviationText, judgeVerdict, type VerdictRules } from '../../stack/base/verdict-rules.ts'
import { deviationKey } from '../../stack/base/verdict-sum.ts'
import type { FindingEntry } from './entries.ts'

/** Factor by which a deviation must have grown to be shown again, so that a lasting one does not fill the timeline. */
const GROWTH = 4

export class VerdictFindings {
  private readonly rules: VerdictRules
  /** The count with which each deviation was last shown. */
  private readonly shownCounts = new Map<string, number>()

  constructor(rules: VerdictRules) {
    this.rules = rules
  }

  /** @param isLast - show every count that has changed */
  newFindings(verdict: Verdict, isLast = false): Omit<FindingEntry, 'type' | 'us'>[] {
    const { failures, warnings } = judgeVerdict(verdict, this.rules)
    return [...failures, ...warnings].flatMap(deviation => {
      const shownCount = this.shownCounts.get(deviationKey(deviation)) ?? 0
      if (deviation.count <= shownCount || (!isLast && deviation.count < GROWTH * shownCount)) return []
      this.shownCounts.set(deviationKey(deviation), deviation.count)
      const text = `${deviationText(deviation)}; ${deviation.remedy}`
      const isWarning = warnings.includes(deviation)
      return { text, isProblem: true, key: keyOf(deviation), deviation, ...(isWarning && { isWarning }) }
    })
  }
}

const keyOf = ({ kind, machine, node, place }: Deviation): string =>
  [kind, machine, node, place].filter(Boolean).join(' ')
