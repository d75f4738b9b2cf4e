/** `putnext bench report` and `putnext bench compare`: commands that work on saved results. */

import { StackError } from '../../../stack/base/errors.ts'
import { parseJson } from '../../../stack/base/text/json.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import { replaceFile } from '../../../stack/host/file/write-file.ts'
import type { CopiesResult } from '../../bench/copies/copies-result.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../exit-codes.ts'

/** Maximum size of a report file in bytes. A typical report is about 100 KB. */
const REPORT_BYTES_MAX = 64 * 1024 * 1024

export const benchReport: CommandRun = async ({ args, out }) => {
  const { isCopies, reportIn } = await import('../../bench/report/saved.ts')
  const file = args.required('FILE')
  const report = reportIn(readJson(file), file)
  if (!isCopies(report)) {
    const hint = `putnext bench ${report.kind} prints its own; putnext bench compare takes two of them`
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `${file} is a report of bench ${report.kind}: only reports of bench copies can be plotted`,
      { hint },
    )
  }
  const to = args.string('output')
  const page = await renderCopiesPage(report)
  if (to !== undefined) replaceFile(to, page)
  out.report({ file: to ?? null, bytes: Buffer.byteLength(page) }, to === undefined ? page.trimEnd() : '')
  if (to !== undefined) out.note(`report: ${to}`)
}

export const benchCompare: CommandRun = async ({ args, out }) => {
  const { compareRuns, formatComparison } = await import('../../bench/report/compare.ts')
  const names = [args.required('A'), args.required('B')] as const
  const [a, b] = names.map(readJson)
  const percent = args.number('tolerance')
  const comparison = compareRuns(a, b, {
    names,
    ...(percent === undefined ? {} : { tolerance: percent / 100 }),
  })
  out.report(comparison, () => formatComparison(comparison, args.flag('all'), out.columns))
  for (const warning of comparison.warnings) out.warn(warning)
  const isWorse = comparison.rows.some(({ change }) => change === 'worse')
  return isWorse && args.flag('check') ? EXIT_CHECK_FAILED : EXIT_DONE
}

/** Renders a run's report as HTML. The drawing code is loaded on demand. */
export async function renderCopiesPage(result: CopiesResult): Promise<string> {
  const { copiesPage } = await import('../../bench/report/copies-page.ts')
  return copiesPage(result)
}

function readJson(file: string): unknown {
  const text = readTextFile(file, { maxBytes: REPORT_BYTES_MAX })
  if (text.trim() === '') throw new StackError('ERR_BAD_ARGUMENT', `${file} is empty`)
  try {
    return parseJson(text)
  } catch (cause) {
    const hint =
      'it takes what putnext bench wrote with --json; a file that was cut off has to be copied again'
    throw new StackError('ERR_BAD_ARGUMENT', `${file} is not JSON: ${(cause as Error).message}`, {
      cause,
      hint,
    })
  }
}
