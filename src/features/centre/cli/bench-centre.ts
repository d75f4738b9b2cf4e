/** `putnext bench centre`. */

import { tableText } from '../../../stack/base/text/table.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../../../tools/cli/exit-codes.ts'
import { type ChangeRound, measureCentre, PROPAGATION_MS_MAX } from '../bench/centre.ts'

const ms = (value: number): string => `${Math.round(value)} ms`

export const benchCentre: CommandRun = async ({ host, args, out, signal }) => {
  const nodes = args.number('nodes') ?? 1_000
  const rounds = args.number('rounds') ?? 3
  const features = await host.features()
  const report = await measureCentre(features, {
    nodes,
    rounds,
    signal,
    onProgress: text => out.progress(text),
  })
  out.progressDone()
  const rowOf = ({ firstMs, medianMs, lastMs, processorMs }: ChangeRound, index: number): string[] => [
    ...[`${index + 1}`, ms(firstMs), ms(medianMs), ms(lastMs)],
    `${ms(processorMs)}, ${Math.round((processorMs * 1_000) / nodes)} µs for each node`,
  ]
  out.report(report, () =>
    [
      `${nodes} nodes under one centre; simulated time until a changed value is in force on`,
      tableText(
        [['change', 'the first', 'half', 'the last', "the centre's CPU"], ...report.rounds.map(rowOf)],
        out.columns,
      ),
      `limit of ${PROPAGATION_MS_MAX} ms: ${report.isWithinLimit ? 'met' : 'missed'}`,
      `without changes the centre needs ${(report.idleLoad * 100).toFixed(1)}% of a CPU core; "centre status" takes ${ms(report.statusMs)}`,
    ].join('\n'),
  )
  return args.flag('check') && !report.isWithinLimit ? EXIT_CHECK_FAILED : EXIT_DONE
}
