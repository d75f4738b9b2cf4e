/** `putnext centre status`, `nodes` and `forget`. */

import { setTimeout as delay } from 'node:timers/promises'
import { printable } from '../../../stack/base/text/printable.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../../../tools/cli/exit-codes.ts'
import type { CentreOverview, NodeOverview, NodeProblem, NodesPage } from '../service/protocol/overview.ts'
import { openCentre } from './call-centre.ts'

const POLL_MS = 250
/** Sentences of the centre that are shown, and characters of one reason. `--json` has all. */
const PROBLEMS_MAX = 8
const REASON_MAX = 120

const FAULT_TEXTS: Readonly<Record<NodeProblem, readonly [title: string, advice: string]>> = {
  twin: ['name used twice', 'give each node its own name'],
  absent: ['absent', 'if gone for good: putnext centre forget NODE'],
  refused: ['refused a change', 'correct it, or: putnext config undo'],
  failing: ['failed checks', 'putnext console NODE'],
  crashed: ['crashed in the last hour', 'the log of "node run" has keeper.node-failed'],
  starting: ['catching up, not serving yet', ''],
  pending: ['restart needed', 'putnext config restart'],
  behind: ['change not applied yet', ''],
  drift: ['other version', 'putnext upgrade start PACKAGE'],
  unheard: ['not heard from since this centre took over', ''],
}

const truncate = (text: string): string =>
  printable(text.length > REASON_MAX ? `${text.slice(0, REASON_MAX)}...` : text)

function formatAge(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000))
  if (seconds < 120) return `${seconds} s`
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`
  return seconds < 172_800 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} days`
}

const isHealthy = ({ troubles, problems }: CentreOverview): boolean => troubles.length + problems.length === 0

export function formatStatus(status: CentreOverview): string {
  const { centre, activeForMs, standbys, nodes, present, healthy, troubles, problems } = status
  const lines = [
    `centre ${centre}: active for ${formatAge(activeForMs)}, ${standbys === 0 ? 'no standby' : counted(standbys, 'standby')}`,
    `${counted(nodes, 'node')}: ${present} present, ${healthy} healthy`,
  ]
  for (const [index, { trouble, reason, count, nodes: names }] of troubles.entries()) {
    const [title, advice] = FAULT_TEXTS[trouble] ?? [trouble, '']
    if (troubles[index - 1]?.trouble !== trouble) lines.push(`${title}${advice === '' ? '' : ` (${advice})`}`)
    const list = names.join(', ') + (count > names.length ? ', ...' : '')
    lines.push(`  ${String(count).padStart(5)}  ${list}${reason === '' ? '' : `: ${truncate(reason)}`}`)
  }
  lines.push(...problems.slice(0, PROBLEMS_MAX).map(printable))
  if (problems.length > PROBLEMS_MAX) lines.push(`and ${problems.length - PROBLEMS_MAX} more: see --json`)
  if (isHealthy(status)) lines.push('all nodes are healthy')
  return lines.join('\n')
}

export const centreStatus: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const call = await openCentre(invocation)
  const expected = args.number('nodes') ?? 0
  const fetchStatus = async (): Promise<CentreOverview> => {
    const found = await call<CentreOverview>('centre.status')
    if (found.nodes >= expected) return found
    return {
      ...found,
      problems: [`${expected - found.nodes} of ${expected} nodes have never reported`, ...found.problems],
    }
  }
  const end = performance.now() + (args.number('wait') ?? 0)
  let status = await out.waitFor('waiting for the centre', fetchStatus())
  while (!isHealthy(status) && performance.now() < end) {
    out.progress(`${status.healthy} of ${Math.max(expected, status.nodes)} nodes are healthy`)
    await delay(POLL_MS, undefined, { signal })
    status = await fetchStatus()
  }
  out.progressDone()
  out.report(status, () => formatStatus(status))
  return isHealthy(status) ? EXIT_DONE : EXIT_CHECK_FAILED
}

function nodeRow({ name, address, version, labels, reportedMs, troubles }: NodeOverview): string[] {
  const states = troubles.map(({ trouble, reason }) => {
    if (trouble === 'absent') return `absent, last known report ${formatAge(Date.now() - reportedMs)} ago`
    return reason === '' ? trouble : `${trouble}: ${reason}`
  })
  const pairs = Object.entries(labels).map(([key, value]) => `${key}=${value}`)
  return [name, address ?? '-', version, pairs.join(',') || '-', states.join('; ') || 'ok'].map(printable)
}

export const centreNodes: CommandRun = async invocation => {
  const { args, out } = invocation
  const call = await openCentre(invocation)
  const filters = args.list('FILTER')
  const request = {
    names: filters.filter(word => !word.includes('=')),
    labels: Object.fromEntries(filters.filter(word => word.includes('=')).map(word => word.split(/=(.*)/s))),
    trouble: args.string('only'),
  }
  const nodes: NodeOverview[] = []
  for (let after: string | null = ''; after !== null;) {
    const page: NodesPage = await call('centre.nodes', { ...request, after })
    nodes.push(...page.nodes)
    after = page.next
  }
  out.report({ nodes }, () =>
    nodes.length === 0
      ? 'no nodes'
      : tableText(
          [['node', 'address', 'putnext', 'labels', 'state'], ...nodes.map(nodeRow)],
          invocation.out.columns,
        ),
  )
}

export const centreForget: CommandRun = async invocation => {
  const call = await openCentre(invocation)
  const nodes = [...new Set(invocation.args.list('NODE'))]
  // Fail for an unknown name before any node is removed.
  if (nodes.length > 1) await call('centre.nodes', { names: nodes })
  for (const node of nodes) await call('centre.forget', { node })
  invocation.out.report({ forgotten: nodes }, `forgot ${nodes.join(', ')}`)
}
