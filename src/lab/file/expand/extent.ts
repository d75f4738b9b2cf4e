/** Charges a lab's ranges, defaults and events to its file's budget, before any of them is expanded. */

import { resolve } from 'node:path'
import { type ExpansionBudget, overBudget, VALUE_CHARACTERS } from '../../../node/config/budget.ts'
import { splitWords } from '../../../node/config/impair-words.ts'
import type { ConfigPath } from '../../../node/config/network.ts'
import { fileBytes } from '../../../node/config/trace-file.ts'
import { WORKLOAD_FLOWS_MAX } from '../../../node/flows/orders.ts'
import { rangeLength } from '../../../stack/base/text/name-range.ts'
import { TEXT_BYTES_MAX } from '../../../stack/host/file/text-file.ts'
import type { LabDiagnostic } from '../../topology/diagnostics.ts'
import type { LabMode } from '../../topology/mode.ts'
import { type LabInput, LINKS_MAX, type LinkInput, MEMBERS_MAX, NODES_MAX } from '../../topology/schema.ts'
import type { LabEvent } from '../../topology/topology.ts'
import { requestedFlows } from '../events/workload-plan.ts'

const sumOf = <T>(all: readonly T[], part: (one: T) => number): number =>
  all.reduce((sum, one) => sum + part(one), 0)

function countValues(value: unknown): number {
  if (typeof value === 'string') return 1 + value.length / VALUE_CHARACTERS
  if (typeof value !== 'object' || value === null) return 1
  return 1 + sumOf(Object.entries(value), ([key, one]) => key.length / VALUE_CHARACTERS + countValues(one))
}

/** A range that is wrong in itself counts nothing, and gets its own message later. */
const countNames = (text: string): number => rangeLength(text, NODES_MAX)

const isSegment = (link: LinkInput): link is Extract<LinkInput, { segment: unknown }> =>
  typeof link !== 'string' && 'segment' in link

function countLinks(link: LinkInput): number {
  if (isSegment(link)) return 1
  return Math.max(...(typeof link === 'string' ? link.split('--', 2) : link.endpoints).map(countNames))
}

/** @returns the first entry that does not fit, if any */
export function chargeNodesAndLinks(
  { nodes, links, defaults }: LabInput,
  budget: ExpansionBudget,
): LabDiagnostic[] {
  const counts = { nodes: sumOf(Object.keys(nodes), countNames), links: sumOf(links, countLinks) }
  for (const [key, most] of [['nodes', NODES_MAX] as const, ['links', LINKS_MAX] as const])
    if (counts[key] > most)
      return [{ path: [key], message: `a lab has at most ${most} ${key}, not ${counts[key]}` }]
  const costs: (readonly [ConfigPath, number])[] = [
    [['defaults', 'node'], counts.nodes * countValues(defaults?.node)],
    [['defaults', 'link'], counts.links * countValues(defaults?.link)],
    ...Object.entries(nodes).map(
      ([key, node]) => [['nodes', key], countNames(key) * countValues(node)] as const,
    ),
    ...links.map((link, i) => {
      const members = isSegment(link) ? sumOf(link.members, countNames) : 0
      return [['links', i], countLinks(link) * countValues(link) + members] as const
    }),
  ]
  const [path] = costs.find(([, values]) => !budget.spend(values)) ?? []
  const message = overBudget('these settings for each node or link', 'shorten them, or give them to fewer')
  return path === undefined ? [] : [{ path, message }]
}

/** Counts the places that get an impairment which is written once, in a lab whose ranges are spelled out. */
export function countCopies({ nodes, links }: LabInput, mode: LabMode): (path: ConfigPath) => number {
  const copiesOn = (link: LinkInput): number => {
    const members = isSegment(link) ? Math.min(link.members.length, MEMBERS_MAX) : 1
    // In one process, each pair of members has a wire.
    return mode === 'netns' ? members : Math.max(1, (members * (members - 1)) / 2)
  }
  return ([top, key, inner]) => {
    if (top === 'defaults') return key === 'node' ? Object.keys(nodes).length : sumOf(links, copiesOn)
    return top === 'links' && inner !== 'from' ? copiesOn(links[Number(key)]!) : 1
  }
}

/** The nodes, the pairs and the table of an event `flows`. */
function countEventValues(text: string, directory: string): number {
  const [action, ...words] = splitWords(text)
  if (action !== 'flows') return 0
  const [senders = 0, receivers = 0] = words
    .filter(word => !word.includes('='))
    .map(target => sumOf(target.split(','), countNames))
  const pairs = words.includes('pairs=all') ? senders * receivers : 0
  const table = words.findLast(word => word.startsWith('sizes='))?.slice('sizes='.length)
  const tableBytes = table ? Math.min(fileBytes(resolve(directory, table)), TEXT_BYTES_MAX) : 0
  // An event with too many pairs is refused before they are formed.
  return senders + receivers + (pairs > WORKLOAD_FLOWS_MAX ? 0 : pairs) + tableBytes / VALUE_CHARACTERS
}

/** @returns the first event that does not fit, if any */
export function chargeEvents(
  events: readonly Readonly<Record<string, string>>[],
  directory: string,
  budget: ExpansionBudget,
): LabDiagnostic[] {
  const message = overBudget('the events up to here', 'use fewer events or fewer pairs of nodes')
  for (const [i, event] of events.entries())
    for (const [when, text] of Object.entries(event)) {
      // A program's own trace is one word, and is not taken apart.
      const words = text.replace(/ traceData=\S+/, '')
      const characters = words.length + (text.length - words.length) / VALUE_CHARACTERS
      if (!budget.spend(characters) || !budget.spend(countEventValues(words, directory)))
        return [{ path: ['events', i, when], message }]
    }
  return []
}

/**
 * Charges the flows, each of which keeps its results.
 * @param events - all that are written, as they were read
 * @returns the first event that does not fit, if any
 */
export function chargeFlows(
  written: readonly Readonly<Record<string, string>>[],
  events: readonly LabEvent[],
  budget: ExpansionBudget,
): LabDiagnostic[] {
  const paths = written.flatMap((event, i) => Object.keys(event).map(when => ['events', i, when]))
  const path = paths[events.findIndex(event => !budget.spend(requestedFlows(event)))]
  const message = overBudget('the flows up to here', 'start fewer, or share them out over several runs')
  return path === undefined ? [] : [{ path, message }]
}
