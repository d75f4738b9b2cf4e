/** Compares nodes with their assignments, and groups the differences. */
import { counted } from '../../../../stack/base/text/quantities.ts'
import type { Assignment } from '../protocol/messages.ts'
import {
  NODE_PROBLEMS,
  type NodeOverview,
  type NodeProblem,
  type ProblemGroup,
} from '../protocol/overview.ts'
import type { KnownNode } from './parts.ts'

/** Reasons that are shown for one problem, and names for one reason. */
const REASONS_MAX = 3
const NAMES_MAX = 4

export interface NodeProblemContext {
  /** The version of Putnext that most nodes run. */
  readonly usualVersion: string
  readonly hasDuplicate: boolean
  /** True if the centre has just become active, and the node may still be looking for it. */
  readonly isExpected: boolean
}

export function mostCommonVersion(nodes: Iterable<KnownNode>): string {
  const counts = new Map<string, number>()
  for (const { report } of nodes) counts.set(report.version, (counts.get(report.version) ?? 0) + 1)
  return [...counts].sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? 1 : -1))[0]?.[0] ?? ''
}

export function findNodeProblems(
  { report, isPresent }: KnownNode,
  assignment: Assignment,
  { usualVersion, hasDuplicate, isExpected }: NodeProblemContext,
): NodeOverview['troubles'] {
  if (!isPresent) return [{ trouble: isExpected ? 'unheard' : 'absent', reason: '' }]
  const found: { trouble: NodeProblem; reason: string }[] = []
  const add = (trouble: NodeProblem, reason = ''): void => void found.push({ trouble, reason })
  if (hasDuplicate) add('twin')
  const isRefused = report.refused !== null && report.seen === assignment.id
  if (isRefused) add('refused', report.refused!)
  for (const problem of new Set(report.health.problems)) add('failing', problem)
  const { crashes } = report
  if (crashes !== undefined) add('crashed', `${counted(crashes.count, 'time')}, last: ${crashes.reason}`)
  if (!report.serving) add('starting')
  if (report.pending.length > 0) add('pending', report.pending.join(', '))
  const missing = assignment.packages.filter(({ name, digest }) => report.packages[name] !== digest)
  if (!isRefused && report.serving && (report.applied !== assignment.id || missing.length > 0))
    add('behind', missing.map(({ name, version }) => `needs ${name} ${version}`).join(', '))
  // An upgrade decides the version of a node that gets Putnext as a package.
  if (report.version !== usualVersion && !assignment.packages.some(({ kind }) => kind === 'putnext'))
    add('drift', `putnext ${report.version}, not ${usualVersion}`)
  return found
}

/** Returns at most {@link REASONS_MAX} groups for each problem; the last one takes all further reasons. */
export function groupProblems(nodes: readonly NodeOverview[]): ProblemGroup[] {
  return NODE_PROBLEMS.flatMap(problem => {
    const byReason = new Map<string, string[]>()
    const asReported = new Map<string, string>()
    for (const { name, troubles } of nodes)
      for (const one of troubles) {
        if (one.trouble !== problem) continue
        // Reasons that differ only in the node's name are one reason.
        const reason = one.reason.replace(/[\w.-]*\w/g, word => (word === name ? 'NODE' : word))
        const names = byReason.get(reason) ?? []
        names.push(name)
        byReason.set(reason, names)
        asReported.set(reason, names.length === 1 ? one.reason : reason)
      }
    const groups = [...byReason].sort((a, b) => b[1].length - a[1].length)
    if (groups.length > REASONS_MAX) {
      const rest = groups.splice(REASONS_MAX - 1)
      groups.push([`${rest.length} other reasons`, [...new Set(rest.flatMap(([, names]) => names))]])
    }
    return groups.map(([reason, names]) => ({
      trouble: problem,
      reason: asReported.get(reason) ?? reason,
      count: names.length,
      nodes: names.slice(0, NAMES_MAX),
    }))
  })
}
