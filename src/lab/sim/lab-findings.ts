/** Puts the results of a simulated lab's programs on the timeline, each when it is known. */

import type { LabAttacks } from '../../distributed/parts/lecture/lab-attacks.ts'
import type { LabFallacies } from '../../distributed/parts/lecture/lab-fallacies.ts'
import type { CommitReport } from '../../distributed/parts/store/lab-commits.ts'
import type { LabGroups } from '../../distributed/parts/store/lab-groups.ts'
import type { LabWatch } from '../lab-watch.ts'
import type { LabIperf } from './lab-iperf.ts'
import {
  attackLine,
  beliefLine,
  commitLine,
  countLine,
  iperfLine,
  type ResultLine,
  trafficLine,
} from './lab-results.ts'
import type { LabTraffic } from './lab-traffic.ts'

interface FindingSources {
  readonly traffic: LabTraffic
  readonly iperf: LabIperf
  readonly groups: LabGroups
  readonly fallacies: LabFallacies
  readonly attacks: LabAttacks
}

/** Interval between two looks at the results, in µs. */
const LOOK_US = 100_000

export class LabFindings {
  private readonly watch: LabWatch
  private readonly sources: FindingSources
  /** Reports that are shown; for counts, the names of their stores. */
  private readonly shown = new Set<unknown>()
  private lookAtUs = 0

  constructor(watch: LabWatch, sources: FindingSources) {
    this.watch = watch
    this.sources = sources
  }

  /** Shows the results that are new, if it is time to look. */
  look(): void {
    const { watch } = this
    if (!watch.isFollowed || watch.nowUs() < this.lookAtUs) return
    this.lookAtUs = watch.nowUs() + LOOK_US
    this.showEnded()
    for (const report of this.sources.groups.reports())
      if (report.twice.length > 0) this.showOnce(report.stores.join(), () => countLine(report))
  }

  /** Shows the results that sum up a run. */
  conclude(commits: readonly CommitReport[]): void {
    this.showEnded()
    const { traffic, groups } = this.sources
    const lines = [
      ...traffic.orderedReports().map(trafficLine),
      ...commits.map(commitLine),
      ...groups.reports().map(countLine),
    ]
    for (const line of lines) this.watch.find(line)
  }

  private showEnded(): void {
    const { iperf, fallacies, attacks } = this.sources
    for (const report of iperf.reported) this.showOnce(report, () => iperfLine(report))
    for (const report of fallacies.reported) this.showOnce(report, () => beliefLine(report))
    for (const report of attacks.reported) this.showOnce(report, () => attackLine(report))
  }

  private showOnce(report: unknown, lineOf: () => ResultLine): void {
    if (this.shown.has(report)) return
    this.shown.add(report)
    this.watch.find(lineOf())
  }
}
