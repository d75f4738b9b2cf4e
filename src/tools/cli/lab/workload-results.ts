/** The results of a lab's pings and throughput tests, as a command shows them. */

import { type IperfReport, iperfNotes } from '../../../lab/flows/iperf-plan.ts'
import { limitNote, totalLines, workloadLine } from '../../../lab/flows/lines.ts'
import { linkLines } from '../../../lab/flows/link-sums.ts'
import type { WorkloadReports } from '../../../lab/play/workloads.ts'
import { flowTitle } from '../../../lab/player/flow-names.ts'
import { trafficLine } from '../../../lab/sim/lab-traffic.ts'
import { formatBytes, formatRate } from '../../../node/services/iperf/text.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { EXIT_DONE, EXIT_FAILED } from '../exit-codes.ts'
import type { Output } from '../output.ts'

export const workloadLines = ({
  traffic,
  iperf,
  flows = [],
  total = null,
  links = [],
}: WorkloadReports): string[] => [
  ...traffic.map(one => trafficLine(one).text),
  ...iperf.map(one => `${flowTitle('iperf', one)}: ${formatIperf(one)}`),
  ...[...flows.map(workloadLine), ...totalLines(total, iperf.length + flows.length)].map(({ text }) => text),
  ...(flows.length > 0 ? linkLines(links) : []),
]

function formatIperf(report: IperfReport): string {
  if (report.failed !== null) return report.failed
  const { seconds, received, bitsPerSecond, retransmits } = report
  const retransmitText = retransmits === null ? '' : `, ${counted(retransmits, 'segment')} sent again`
  return `${formatBytes(received)} in ${seconds.toFixed(3)} s, ${formatRate(bitsPerSecond)}${retransmitText}${iperfNotes(report)}${limitNote(report)}`
}

/** Warns of each measurement that has no result. */
export function workloadExitCode({ traffic, iperf, flows = [] }: WorkloadReports, out: Output): number {
  const failures = [
    ...traffic,
    ...iperf.map(one => ({ ...one, kind: 'iperf' })),
    ...flows.map(one => ({ ...one, kind: 'flows' })),
  ].filter(one => one.failed !== null)
  for (const one of failures) out.warn(`${flowTitle(one.kind, one)} has no result: ${one.failed}`)
  return failures.length === 0 ? EXIT_DONE : EXIT_FAILED
}
