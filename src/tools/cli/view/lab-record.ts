/** `putnext lab record`. */
import { RecordingFile } from '../../view/recording-file.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_DONE, UsageError } from '../exit-codes.ts'
import type { WorkloadReports } from '../lab/workloads.ts'
import { findFeed } from './find-feed.ts'

const PROGRESS_MS = 200

export const labRecord: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const [path, seconds] = [args.string('output'), args.number('seconds')]
  if (path === undefined) throw new UsageError('the file is missing', 'write: -o lab.jsonl.gz')
  await out.beginDaemon()
  let exitCode: number = EXIT_DONE
  const feed = await findFeed(invocation, async topology => {
    const { fastSimFeed } = await import('../../view/sim-feed.ts')
    const { workloadExitCode } = await import('../lab/workload-results.ts')
    const judge = (reports: WorkloadReports): void => {
      // A recording that is cut short on purpose is no failure. Its timeline shows the unfinished tests.
      if (seconds === undefined && !signal.aborted) exitCode = workloadExitCode(reports, out)
    }
    return fastSimFeed(topology, seconds, () => file.hasRoom(), judge)
  })
  const file: RecordingFile = new RecordingFile(path, feed.outline)
  const isLive = feed.controls !== null
  const over = new AbortController()
  const limit = isLive && seconds !== undefined ? setTimeout(() => over.abort(), seconds * 1_000) : undefined
  const sum = (): string => `${file.entries} entries in ${file.seconds.toFixed(1)} s`
  const progress = setInterval(() => void (file.entries > 0 && out.progress(sum())), PROGRESS_MS)
  out.note(`recording ${feed.outline.name} to ${path}${isLive ? '; Ctrl-C ends it' : ''}`)
  try {
    await feed.run(file.take, AbortSignal.any([signal, over.signal, file.failed]))
  } finally {
    clearTimeout(limit)
    clearInterval(progress)
    out.progressDone()
    await file.close()
  }
  out.report(
    { file: path, entries: file.entries, seconds: file.seconds },
    `${sum()}; see them with: putnext view ${path}`,
  )
  return exitCode
}
