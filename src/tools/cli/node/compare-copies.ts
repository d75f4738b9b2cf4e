/** `putnext copies --compare BEFORE AFTER`: reports whether the second program copies less, and whether that paid. */
import { ROUNDS_DEFAULT } from '../../bench/programs/changes.ts'
import { comparePrograms } from '../../bench/programs/comparison.ts'
import { programsPage, programsText } from '../../bench/report/programs-report.ts'
import { summarizePrograms } from '../../bench/report/programs-summary.ts'
import type { Invocation } from '../command.ts'
import { readPayload, save } from './program-copies.ts'

const TIMEOUT_MS = 60_000

export async function compareCopies(
  invocation: Invocation,
  before: string,
  after: string,
): Promise<undefined> {
  const { args, out, host, signal } = invocation
  const payloadBytes = readPayload(args.string('bytes'))
  const file = args.string('output')
  // A wrong path fails before the runs, and a failed run leaves no earlier report behind.
  save(file, '')
  const settings = {
    rounds: args.number('rounds') ?? ROUNDS_DEFAULT,
    timeoutMs: args.number('timeout') ?? TIMEOUT_MS,
    tracedBytes: args.number('shortest'),
    payloadBytes,
    env: host.env,
    signal,
    onProgress: (text: string, isFirstStep?: boolean) => out.progress(text, isFirstStep),
  }
  const comparison = await comparePrograms({ before, after }, settings).finally(() => out.progressDone())
  const cwd = process.cwd()
  const document = { ...summarizePrograms(comparison, cwd), ...comparison }
  out.report(document, () => programsText(comparison, cwd, out.columns))
  save(
    file,
    file?.endsWith('.json') ? `${JSON.stringify(document, null, 2)}\n` : programsPage(comparison, cwd),
  )
}
