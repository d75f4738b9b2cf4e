/** Ranges of nodes in a lab file: `n1..25` stands for n1 to n25. */
import { NAME_RANGE, spellOutRange } from '../../../stack/base/text/name-range.ts'
import type { LabDiagnostic, ReportDiagnostic } from '../../topology/diagnostics.ts'
import { isName, type LabInput, type LinkInput, MEMBERS_MAX, NODES_MAX } from '../../topology/schema.ts'

/** A lab file without ranges. */
export interface ExpandedRanges {
  readonly input: LabInput
  /** Moves a diagnostic about a node or a link to the line that the user wrote. */
  asWritten(complaint: LabDiagnostic): LabDiagnostic
}

function expandRange(text: string, report: (message: string) => void): string[] {
  const all = spellOutRange(text, NODES_MAX)
  if (all.length === 0) report(`a range counts upwards, and has at most ${NODES_MAX} nodes, as n1..25`)
  return all
}

function expandLinkRanges(link: LinkInput, report: (message: string) => void): LinkInput[] {
  if (typeof link !== 'string' && 'segment' in link) {
    const members = link.members.flatMap(member => expandRange(member, report))
    if (members.length < 2) report('a segment needs two members or more')
    else if (members.length > MEMBERS_MAX)
      report(
        `a segment has at most ${MEMBERS_MAX} members, not ${members.length}: split it, and put a router between`,
      )
    else return [{ ...link, members }]
    return []
  }
  const ends = typeof link === 'string' ? link.split('--') : link.endpoints
  if (ends.filter(end => NAME_RANGE.test(end)).length > 1) {
    report('only one end of a link may be a range')
    return []
  }
  if (typeof link === 'string')
    // Spaces keep the dashes of "a--n1..5" out of the range's name.
    return NAME_RANGE.test(link)
      ? expandRange(link.includes(' -- ') ? link : ends.join(' -- '), report)
      : [link]
  const [left, right] = link.endpoints
  return expandRange(left, report).flatMap(a =>
    expandRange(right, report).map((b): LinkInput => ({ ...link, endpoints: [a, b] })),
  )
}

/** @param written - has passed `chargeNodesAndLinks`, which bounds the result */
export function expandRanges(written: LabInput, report: ReportDiagnostic): ExpandedRanges {
  const keyOf = new Map<string, string>()
  for (const key of Object.keys(written.nodes)) {
    const atKey = (message: string): void => report(['nodes', key], message)
    for (const name of expandRange(key, atKey)) {
      if (!isName(name)) atKey('a name has 1 to 15 lower-case letters, digits and inner dashes')
      if (keyOf.has(name)) atKey(`${name} is also under ${keyOf.get(name)}: give each node one entry`)
      else keyOf.set(name, key)
    }
  }
  const links = written.links.flatMap((link, index) =>
    expandLinkRanges(link, message => report(['links', index], message)).map(one => ({ one, index })),
  )
  const nodes = Object.fromEntries([...keyOf].map(([name, key]) => [name, written.nodes[key] ?? null]))
  return {
    input: { ...written, nodes, links: links.map(({ one }) => one) },
    asWritten({ path, message }) {
      const [top = '', key, ...rest] = path
      const origin =
        top === 'nodes' ? keyOf.get(String(key)) : top === 'links' ? links[Number(key)]?.index : key
      return { path: origin === undefined ? path : [top, origin, ...rest], message }
    },
  }
}
