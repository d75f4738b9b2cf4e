/** Puts the results of a simulated lab's programs and its deviations on the timeline, each when it is known. */

import { VerdictFindings } from '../../node/watch/verdict-findings.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import type { VerdictRules } from '../../stack/base/verdict-rules.ts'
import type { LabWatch } from '../inproc/lab-watch.ts'
import type { Player, ResultLine } from '../player/player.ts'

/** Interval between two polls of the results, in µs. */
const POLL_US = 100_000

export class LabFindings {
  private readonly watch: LabWatch
  private readonly players: readonly Player[]
  private readonly verdict: () => Verdict
  private readonly deviations: VerdictFindings
  /** The keys of the findings that are shown. */
  private readonly shown = new Set<unknown>()
  private pollAtUs = 0

  constructor(watch: LabWatch, players: readonly Player[], verdict: () => Verdict, rules: VerdictRules) {
    this.watch = watch
    this.players = players
    this.verdict = verdict
    this.deviations = new VerdictFindings(rules)
  }

  /** Shows the results that are new, if it is time to poll. */
  poll(): void {
    const { watch } = this
    if (!watch.isFollowed || watch.nowUs() < this.pollAtUs) return
    this.pollAtUs = watch.nowUs() + POLL_US
    this.showNew()
  }

  /** Shows the results that sum up a run. */
  conclude(): void {
    this.showNew(true)
    for (const line of this.players.flatMap(player => player.summary?.() ?? [])) this.watch.find(line)
  }

  private showNew(isLast = false): void {
    for (const finding of this.deviations.newFindings(this.verdict(), isLast)) this.watch.find(finding)
    for (const [key, line] of this.players.flatMap(player => player.findings?.() ?? []))
      this.showOnce(key, line)
  }

  private showOnce(key: unknown, line: ResultLine): void {
    if (!this.shown.has(key)) this.watch.find(line)
    this.shown.add(key)
  }
}
