/** Expands and checks a link's keys `impair`, `from` and `at`. */
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { overlayImpair } from '../../../stack/module/impair/impair-keys.ts'
import { parseImpairOptions } from '../../../stack/module/impair/impair-options.ts'
import { attempt, type LabKeyPath, type ReportDiagnostic } from '../../topology/diagnostics.ts'
import type { LinkInput } from '../../topology/schema.ts'
import { type LabLink, nodeOf, type Topology } from '../../topology/topology.ts'
import { checkMacs } from '../end-mac.ts'
import { cableModules } from '../link-modules.ts'

export function withDirections(
  link: LabLink,
  input: LinkInput,
  path: LabKeyPath,
  report: ReportDiagnostic,
): LabLink {
  if (typeof input === 'string') return link
  const nodes = link.ends.map(({ node }) => node)
  for (const key of ['from', 'at'] as const)
    for (const node of Object.keys(input[key] ?? {}).filter(name => !nodes.includes(name)))
      report([...path, key, node], `${node} is not an end of ${link.name}; ${didYouMean(node, nodes)}`)
  const field = <T>(name: keyof LabLink, ends: Record<string, T> = {}, pick: (end: T) => unknown): object => {
    const entries = Object.entries(ends).flatMap(([node, end]) => (pick(end) ? [[node, pick(end)]] : []))
    return entries.length === 0 ? {} : { [name]: Object.fromEntries(entries) }
  }
  return {
    ...link,
    ends: link.ends.map(end => {
      const mac = input.at?.[end.node]?.mac
      return mac === undefined ? end : { ...end, mac: mac.toLowerCase() }
    }),
    ...field('impairFrom', input.from, ({ impair }) => impair && overlayImpair(link.impair, impair)),
    ...field('modulesFrom', input.from, ({ modules }) => modules),
    ...field('modulesAt', input.at, ({ modules }) => modules),
  }
}

export function checkDirections(
  topology: Topology,
  link: LabLink,
  path: LabKeyPath,
  report: ReportDiagnostic,
): void {
  if (attempt(() => parseImpairOptions(link.impair), null, [...path, 'impair'], report) !== null)
    for (const [node, impair] of Object.entries(link.impairFrom ?? {}))
      attempt(() => parseImpairOptions(impair), null, [...path, 'from', node, 'impair'], report)
  checkMacs(topology, link, path, report)
  if (link.kind === 'pair' && link.ends.every(({ node }) => nodeOf(topology, node).kind !== 'switch')) return
  const end = link.ends.find(({ node }) => cableModules(topology, link, node).above.length > 0)
  if (end !== undefined)
    report(
      path,
      `the kernel of ${end.node} has several neighbours on ${link.name}, so its modules get frames: list them after "ether", or make it a stack`,
    )
}
