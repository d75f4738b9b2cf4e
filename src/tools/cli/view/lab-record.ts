/** `putnext lab record`. */

import { truncate } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { WorkloadReports } from '../../../lab/play/workloads.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import { expectedKinds } from '../../../node/base/expected-deviations.ts'
import type { EntrySink, TimelineEntry } from '../../../node/watch/entries.ts'
import { anyAborted } from '../../../stack/base/delay.ts'
import type { Deviation, Verdict } from '../../../stack/base/verdict.ts'
import { VerdictError } from '../../../stack/base/verdict-rules.ts'
import { verdictBetween } from '../../../stack/base/verdict-span.ts'
import { CLEAN_VERDICT, deviationKey } from '../../../stack/base/verdict-sum.ts'
import type { Feed } from '../../view/feed.ts'
import { isSeriesFile, RecordingFile } from '../../view/recording-file.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../exit-codes.ts'
import { showVerdict } from '../verdict.ts'
import { findFeed } from './find-feed.ts'

/** Longest wait for the lab's verdict after a signal, in ms. */
const LAST_VERDICT_MS = 3_000
const PROGRESS_MS = 200
const INTERRUPTED_TEXT = 'the recording was interrupted here, before its planned end'

/** A test that `--seconds` has ended is worth a warning, but it has not failed. */
const downgradePlannedStop = (entry: TimelineEntry): TimelineEntry =>
  entry.type === 'finding' && entry.isCutShort ? { ...entry, isWarning: true } : entry

/** Reports the problems that a recording would show, and for which time series have no row. */
class SeriesFaults {
  hasFailed = false
  private readonly warn: (text: string) => void
  private readonly overloaded = new Set<string>()

  constructor(warn: (text: string) => void) {
    this.warn = warn
  }

  readonly take: EntrySink = entries => {
    for (const entry of entries)
      if (entry.type === 'finding' && entry.isProblem) {
        this.hasFailed ||= !entry.isWarning
        if (entry.deviation === undefined) this.warn(entry.text)
      } else if (entry.type === 'connection' && entry.isPartial && !this.overloaded.has(entry.node)) {
        this.overloaded.add(entry.node)
        this.warn(`${entry.node} has many connections, so some may be missing`)
      }
  }
}

/** After a signal, a lab that is silent adds nothing to what the recording has. */
function verdictSince(
  before: Promise<Verdict>,
  read: () => Promise<Verdict>,
  signal: AbortSignal,
): Promise<Verdict> {
  return Promise.race([
    before.then(async first => verdictBetween(first, await read())),
    anyAborted(signal).then(() => delay(LAST_VERDICT_MS, CLEAN_VERDICT, { ref: false })),
  ])
}

export const labRecord: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const [path, seconds] = [args.string('output'), args.number('seconds')]
  if (path === undefined) throw new UsageError('the file is missing', 'write: -o lab.jsonl.gz')
  await out.beginDaemon()
  let exitCode: number = EXIT_DONE
  const features = await invocation.host.features()
  const simulate = async (topology: Topology): Promise<Feed> => {
    const { fastSimFeed } = await import('../../view/sim-feed.ts')
    const { workloadExitCode } = await import('../lab/workload-results.ts')
    const checkWorkloads = (reports: WorkloadReports): void => {
      // A recording that is cut short on purpose is no failure. Its timeline shows the unfinished tests.
      if (seconds === undefined && !signal.aborted) exitCode = workloadExitCode(reports, out)
    }
    return fastSimFeed(features, topology, seconds, () => file.waitForDrain(), checkWorkloads)
  }
  const feed = await findFeed(invocation, { simulate })
  const file: RecordingFile = new RecordingFile(path, feed.outline)
  const isSeries = isSeriesFile(path)
  feed.hasPackets = !isSeries
  const faults = new SeriesFaults(text => out.warn(text))
  const deviations = new Map<string, Deviation>()
  let lastUs = 0
  const take: EntrySink = entries => {
    lastUs = entries.at(-1)?.us ?? lastUs
    for (const entry of entries)
      if (entry.type === 'finding' && entry.deviation)
        deviations.set(deviationKey(entry.deviation), entry.deviation)
    if (isSeries) faults.take(entries)
    file.take(seconds === undefined ? entries : entries.map(downgradePlannedStop))
  }
  await feed.prepare?.(signal)
  const readVerdict = async () => (await feed.verdict?.()) ?? CLEAN_VERDICT
  const before = out.json ? readVerdict() : null
  const isLive = feed.controls !== null
  const finished = new AbortController()
  const limit =
    isLive && seconds !== undefined ? setTimeout(() => finished.abort(), seconds * 1_000) : undefined
  const summary = (): string =>
    `${file.entries} ${isSeries ? 'samples' : 'entries'} in ${file.seconds.toFixed(1)} s`
  const progress = setInterval(() => void (file.entries > 0 && out.progress(summary())), PROGRESS_MS)
  out.note(`recording ${feed.outline.name} to ${path}${isLive ? '; press Ctrl-C to stop' : ''}`)
  let [isCutShort, hasDeviated] = [false, false]
  try {
    await feed.run(take, AbortSignal.any([signal, finished.signal, file.failed]))
    // Only a live lab without a limit is recorded until Ctrl-C.
    isCutShort = signal.aborted && !finished.signal.aborted && (!isLive || seconds !== undefined)
    if (isCutShort) file.take([{ type: 'finding', us: lastUs, text: INTERRUPTED_TEXT, isProblem: true }])
  } catch (error) {
    hasDeviated = error instanceof VerdictError && error.code === 'ERR_DEVIATION'
    throw error
  } finally {
    clearTimeout(limit)
    clearInterval(progress)
    out.progressDone()
    await file.close()
    // A recording shows the deviation on its timeline, but a time series has only figures. A pipe cannot be emptied.
    if (isSeries && hasDeviated) await truncate(path).catch(() => {})
  }
  if (isSeries && file.entries === 0)
    out.warn('nothing was sampled: no TCP connection was open, and no link has a rate')
  // The deviations are those of the recording, which are known even if the lab has gone down.
  const read = before === null ? CLEAN_VERDICT : await verdictSince(before, readVerdict, signal)
  // Accepted deviations are not on the timeline.
  const expect = expectedKinds(feed.expect)
  for (const one of read.deviations) if (expect.includes(one.kind)) deviations.set(deviationKey(one), one)
  const verdict = { deviations: [...deviations.values()], lateness: read.lateness }
  showVerdict(out, verdict, { expect })
  out.report(
    { file: path, entries: file.entries, seconds: file.seconds, verdict },
    isSeries ? summary() : `${summary()}; see them with: putnext view ${path}`,
  )
  if (isCutShort) {
    out.warn(`${path} is incomplete: the recording was cut short`)
    throw signal.reason
  }
  return faults.hasFailed ? EXIT_FAILED : exitCode
}
