/** Expands and checks a link's keys `driver` and `lower`. A lower link has no addresses, and no route leads over it. */
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import type { LabKeyPath, ReportDiagnostic } from '../../topology/diagnostics.ts'
import type { LabMode } from '../../topology/mode.ts'
import type { LabInput, LinkInput } from '../../topology/schema.ts'
import type { LabLink, LabNode } from '../../topology/topology.ts'

type PairInput = Extract<LinkInput, { endpoints: unknown }>

const nodesOf = ({ ends }: LabLink): string =>
  ends
    .map(({ node }) => node)
    .sort()
    .join(' and ')

/** @returns the reason why the ends of a link cannot run a driver, or null */
function endProblem(link: LabLink, nodes: readonly LabNode[], input: LabInput, mode: LabMode): string | null {
  if (link.kind === 'segment') return 'a segment has no driver: use a link between two nodes'
  if (mode === 'netns' && input.ethernet !== true)
    return 'in namespaces, the links of a driver carry frames: add "ethernet: true"'
  for (const { name, kind, processors } of nodes.filter(node =>
    link.ends.some(end => end.node === node.name),
  )) {
    if (kind !== 'stack' && kind !== 'switch')
      return `${name} is of kind ${kind}, but a driver needs a stack or a switch at both ends`
    if (processors !== undefined && mode === 'netns')
      return `a driver of your own runs in one thread, so ${name} needs "processors: 1"`
  }
  return null
}

/** @param earlier - the links before this one, by name */
function lowerProblem(
  link: LabLink,
  name: string,
  earlier: ReadonlyMap<string, LabLink>,
  all: string[],
): string | null {
  const lower = earlier.get(name)
  if (name === link.name) return 'a link cannot be its own lower link'
  if (!all.includes(name)) return `there is no link ${name}; ${didYouMean(name, all)}`
  if (lower === undefined) return `list the link ${name} before ${link.name}, which uses it`
  if (lower.kind !== 'pair' || nodesOf(lower) !== nodesOf(link))
    return `${name} must be a link between ${nodesOf(link)}, as ${link.name} is`
  if (lower.cost !== undefined || lower.ends.some(({ mac }) => mac !== undefined))
    return `IP does not see the lower link ${name}: move its "cost" or "mac" to ${link.name}`
  return null
}

const asLower = (link: LabLink, upper: string): LabLink => ({
  ...link,
  upper: link.upper ?? upper,
  subnets: [],
  ends: link.ends.map(end => ({ ...end, addresses: [] })),
})

/** @param links - each with its place in the file */
export function withDrivers(
  links: ReadonlyMap<LabLink, number>,
  input: LabInput,
  nodes: readonly LabNode[],
  mode: LabMode,
  report: ReportDiagnostic,
): Map<LabLink, number> {
  const done = new Map<string, LabLink>()
  const names = [...links.keys()].map(({ name }) => name)
  for (const [link, position] of links) {
    const path: LabKeyPath = ['links', position]
    // A link that is written as text has no keys, but a string has a method `at`.
    const { driver, lower = [], at, mtu }: Partial<PairInput> = { ...Object(input.links[position]) }
    const entries = link.ends.map(({ node }) => [node, at?.[node]?.driver ?? driver] as const)
    const lacking = entries.filter(([, entry]) => entry === undefined)
    if (lacking.length === entries.length && lower.length === 0) {
      done.set(link.name, link)
      continue
    }
    const problem = endProblem(link, nodes, input, mode)
    if (problem !== null) report([...path, 'driver'], problem)
    else if (lacking.length > 0) report(path, `the end at ${lacking[0]![0]} needs a "driver"`)
    for (const [i, name] of lower.entries()) {
      const problem =
        lower.indexOf(name) < i
          ? `${name} is a lower link of ${link.name} already`
          : lowerProblem(link, name, done, names)
      if (problem === null) done.set(name, asLower(done.get(name)!, link.name))
      else report([...path, 'lower', i], problem)
    }
    const given = lower.length > 0 ? mtu : (mtu ?? input.defaults?.link?.mtu)
    done.set(link.name, {
      ...link,
      mtu:
        given ??
        Math.min(
          ...lower.map(name => done.get(name)?.mtu ?? link.mtu),
          lower.length > 0 ? Infinity : link.mtu,
        ),
      driver: { at: Object.fromEntries(entries) as never, lower, ...(given !== undefined && { mtu: given }) },
    })
  }
  return new Map([...links].map(([{ name }, position]) => [done.get(name)!, position]))
}
