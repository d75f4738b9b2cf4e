/** Commands that process a finished measurement, as data; see {@link CommandSpec}. */
import type { CommandSpec } from '../command.ts'

const benchReport: CommandSpec = {
  name: 'bench report',
  summary: 'create an HTML report from a saved run of "bench copies"',
  description:
    'Reads the output of "putnext bench copies --json" and writes one self-contained HTML file. The ' +
    'report contains plots, tables, a description of the machine, and the original JSON.',
  arguments: [{ name: 'FILE', summary: 'JSON file of a saved run' }],
  options: {
    output: {
      type: 'string',
      short: 'o',
      value: 'FILE',
      summary: 'file to write the report to',
      fallback: 'stdout',
    },
  },
  examples: [
    {
      command: 'bench report copies.json -o report.html',
      text: 'Write a report that you can open in a browser',
    },
  ],
  load: async () => (await import('./bench-report.ts')).benchReport,
}

const benchCompare: CommandSpec = {
  name: 'bench compare',
  summary: 'compare two saved benchmark runs',
  description:
    'Compares two files that "putnext bench" wrote with --json, for example on two commits or on ' +
    'two machines.\n\n' +
    'A benchmark measures each result in several rounds, so each file has the median and the range ' +
    'of that result. A result counts as better or worse only if both of these conditions hold:\n\n' +
    '- The ranges of the two runs do not overlap.\n' +
    '- The medians differ by more than --tolerance.\n\n' +
    'If the ranges overlap, the result normally counts as unchanged. But if the ranges are so wide ' +
    'that they could hide a difference larger than --tolerance, the result is reported as unclear.',
  arguments: [
    { name: 'A', summary: 'JSON file of the first run' },
    { name: 'B', summary: 'JSON file of the second run' },
  ],
  options: {
    tolerance: {
      type: 'number',
      value: 'PERCENT',
      min: 0,
      max: 1_000,
      summary: 'largest difference, in percent, at which two results count as equal',
      fallback: '5',
    },
    all: { type: 'flag', short: 'a', summary: 'also show results that did not change' },
    check: { type: 'flag', summary: 'exit with code 3 if a result got worse' },
  },
  examples: [
    {
      command: 'bench compare before.json after.json --check',
      text: 'Fail if the second run is worse than the first',
    },
    { command: 'bench compare here.json there.json --all', text: 'Compare all results of two machines' },
  ],
  load: async () => (await import('./bench-report.ts')).benchCompare,
}

export const BENCH_REPORT_COMMANDS: readonly CommandSpec[] = [benchReport, benchCompare]
