/** Shows how a seed of a campaign failed. */

import { LabWatch } from '../../../../lab/inproc/lab-watch.ts'
import { outlineOf } from '../../../../lab/inspect/outline.ts'
import type { Topology } from '../../../../lab/topology/topology.ts'
import type { Features } from '../../../../node/features.ts'
import type { FindingEntry } from '../../../../node/watch/entries.ts'
import type { Opening } from '../../../../tools/timeline/api-types.ts'
import { Timeline } from '../../../../tools/timeline/timeline.ts'
import { historyProblems } from '../../lab/campaign/judge.ts'
import { type CampaignResult, runCampaign } from '../../lab/campaign/run.ts'

export interface ReplayedRun {
  readonly timeline: Timeline
  /** Selects the first problem, among the events of its key. */
  readonly opening: Opening
  /** The same as that of the first run, unless the lab has `trust`. */
  readonly trace: string
}

/**
 * Runs a seed again, watched. The first run has shown where the problems are, so each finding follows right after the
 * operation that cannot be explained.
 * @param seconds - of virtual time with faults
 */
export async function replayWatched(
  features: Features,
  topology: Topology,
  first: CampaignResult,
  seconds: number,
): Promise<ReplayedRun> {
  const timeline = new Timeline(outlineOf(topology))
  const shown = new Set<string>()
  let opening: Opening | undefined
  const add = (finding: FindingEntry): void => {
    timeline.add([finding])
    const { key, text } = finding
    // A lost ping is a finding too, but no failure of a campaign.
    if (shown.has(text) || first.problems.includes(text))
      opening ??= { selected: timeline.extent.last, ...(key !== undefined && { filter: { key } }) }
  }
  const watch = new LabWatch(topology)
  watch.follow(entries => {
    for (const entry of entries) entry.type === 'finding' ? add(entry) : timeline.add([entry])
  })
  const problems = historyProblems(first.history)
  const onHistory = (index: number): void => {
    for (const { at, text, key } of problems) {
      if (at !== index) continue
      shown.add(text)
      watch.find({ text, isProblem: true, ...(key !== undefined && { key }) })
    }
  }
  const { trace } = await runCampaign(features, topology, first.seed, {
    seconds,
    faults: first.faults,
    watch,
    onHistory,
  })
  const end = { type: 'finding', us: watch.nowUs() } as const
  for (const text of first.problems) if (!shown.has(text)) add({ ...end, text, isProblem: true })
  if (first.problems.length === 0) add({ ...end, text: 'the checkers find no problem', isProblem: false })
  return { timeline, opening: opening ?? {}, trace }
}
