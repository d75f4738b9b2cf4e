/** The state of nodes and cables at a moment, in the words and classes that the map shows. */

import { FAILED_ROLE, UNHEALTHY_ROLE } from '../../../node/base/failure-words.ts'
import type { OutlineLink, OutlineNode } from '../../../node/watch/entries.ts'
import { nameLines, settingLines } from '../../map/labels.ts'
import type { Cable } from '../../map/layout.ts'
import type { LinkState, Moment, NodeState, Rates, TrafficState } from '../../timeline/api-types.ts'
import { flowLevel } from '../canvas/flow.ts'
import { bitsText, bytesText, counted, countText } from '../format.ts'

/** Roles that stand out. */
const LEADING = /^(leader|master|coordinator|elected|active|holder)\b/

/** Settings that describe a sound link, if they are those of the lab file. */
const SOUND_KEYS = /\b(delay|rate|trace|queue|limit|target|interval|ecn)$/

export const KIND_TEXTS = { stack: 'node', linux: 'kernel host', switch: 'switch' } as const

interface Grouping {
  /** The number of each node's group. The nodes that no group names form one more. */
  readonly groups: ReadonlyMap<string, number>
  readonly sizes: readonly number[]
}

/** Each node and cable asks for the grouping, so it is made once for a moment. */
const groupings = new WeakMap<Moment, Grouping>()

function groupingOf(moment: Moment): Grouping {
  const known = groupings.get(moment)
  if (known !== undefined) return known
  const named = moment.partition ?? []
  const groups = new Map(Object.keys(moment.nodes).map(node => [node, named.length]))
  for (const [group, nodes] of named.entries()) for (const node of nodes) groups.set(node, group)
  const grouping = {
    groups,
    sizes: [...named.map(({ length }) => length), groups.size - named.flat().length],
  }
  groupings.set(moment, grouping)
  return grouping
}

const groupOf = (moment: Moment, node: string): number => groupingOf(moment).groups.get(node) ?? 0

export const isAlone = (moment: Moment, node: string): boolean =>
  moment.partition !== null && groupingOf(moment).sizes[groupOf(moment, node)] === 1

/** The node's place in a partition. Empty if there is none, or if all nodes outside its group are alone. */
export function groupText(moment: Moment, node: string, isShort = false): string {
  if (isAlone(moment, node)) return isShort ? 'off' : 'cut off'
  return groupingOf(moment).sizes.filter(size => size > 1).length > 1
    ? `${isShort ? '' : 'group '}${groupOf(moment, node) + 1}`
    : ''
}

export const rolesText = (roles: NodeState['roles']): string =>
  Object.entries(roles)
    .map(([part, role]) => `${role} (${part})`)
    .join(', ')

export const trafficText = ({ target, way, impair }: TrafficState): string =>
  [target, impair === null ? 'cut' : settingLines(impair).join(', '), way].filter(Boolean).join(' ')

/** Fits a badge. The node's card has the details. */
function shortTrafficText(faults: readonly TrafficState[]): string {
  if (faults.length !== 1) return faults.length === 0 ? '' : `${faults.length} faults`
  const { target, impair } = faults[0]!
  return `${/:\d+$/.exec(target)?.[0] ?? target} ${impair === null ? 'cut' : 'impaired'}`
}

export const ratesText = (rates: Rates | undefined): string =>
  `${bitsText(rates?.bitsPerSecond ?? 0)}, ${counted(rates?.packetsPerSecond ?? 0, 'packet')}/s`

export function lossText(ends: readonly (Rates | undefined)[]): string {
  const sum = (key: keyof Rates): number => ends.reduce((total, end) => total + (end?.[key] ?? 0), 0)
  return `${countText(sum('lostPerSecond'))}/s, ${bytesText(sum('queuedBytes'))}`
}

export interface NodeAppearance {
  readonly state: NodeState['state']
  readonly role: string
  readonly leads: boolean
  /** True if a module has failed, or a program is missing. */
  readonly hasFailed: boolean
  readonly group: string
  /** The group, as it fits on a compact tile. */
  readonly shortGroup: string
  /** The faults of its ports, and those between it and another node. */
  readonly traffic: string
  /** The node's rate, or its state if it does not run. */
  readonly status: string
  readonly spoken: string
}

export function nodeAppearance({ name, kind }: OutlineNode, moment: Moment): NodeAppearance {
  const { state = 'runs', roles = {}, term, bitsPerSecond = 0, traffic = [] } = moment.nodes[name] ?? {}
  const all = Object.values(roles)
  const leading = all.find(role => LEADING.test(role))
  const failure = [FAILED_ROLE, UNHEALTHY_ROLE].find(role => all.includes(role))
  const group = groupText(moment, name)
  const ofTerm = term !== undefined && `term ${term}`
  return {
    state,
    group,
    shortGroup: groupText(moment, name, true),
    traffic: shortTrafficText(traffic),
    hasFailed: failure !== undefined,
    role: failure ?? [leading ?? all[0], ofTerm].filter(Boolean).join(', '),
    leads: leading !== undefined,
    status: state !== 'runs' ? state : bitsPerSecond > 0 ? bitsText(bitsPerSecond) : 'idle',
    spoken: [
      `${KIND_TEXTS[kind]} ${name}`,
      state,
      rolesText(roles),
      ofTerm,
      group,
      ...traffic.map(trafficText),
    ]
      .filter(Boolean)
      .join(', '),
  }
}

export type LinkFault = 'none' | 'impaired' | 'cut' | 'one-way' | 'parted'

export function faultOf(link: OutlineLink, state: LinkState | undefined): LinkFault {
  if (state?.isCut) return state.cutFrom === undefined ? 'cut' : 'one-way'
  const isSound = Object.entries(state?.impair ?? {}).every(
    ([key, value]) => SOUND_KEYS.test(key) && link.impair?.[key] === value,
  )
  return isSound ? 'none' : 'impaired'
}

export function linkStateText(link: LinkState | undefined): string {
  const cut = link?.isCut && (link.cutFrom === undefined ? 'cut' : `cut from ${link.cutFrom}`)
  return (
    [cut, link?.impair && `impaired: ${settingLines(link.impair).join(', ')}`].filter(Boolean).join(', ') ||
    'works'
  )
}

/** True if a partition keeps the cable's node from all others that the cable leads to. */
export function isParted({ link, nodes: [node] }: Pick<Cable, 'link' | 'nodes'>, moment: Moment): boolean {
  if (moment.partition === null) return false
  const group = groupOf(moment, node)
  return link.ends.every(end => end.node === node || groupOf(moment, end.node) !== group)
}

export interface LabelLine {
  readonly text: string
  readonly kind: LinkFault | 'title'
}

const linesOf = (kind: LabelLine['kind'], texts: readonly (string | false)[]): LabelLine[] =>
  texts.flatMap(text => (text === false ? [] : { text, kind }))

/** A link's fault in words, and its settings while anything passes. */
export const stateLines = (fault: LinkFault, state: LinkState | undefined): LabelLine[] =>
  fault === 'cut' || fault === 'parted'
    ? linesOf(fault, [fault === 'cut' ? 'cut' : 'partition'])
    : linesOf(fault, [
        fault === 'one-way' && `cut from ${state?.cutFrom}`,
        ...settingLines(state?.impair ?? null),
      ])

export interface CableAppearance {
  readonly fault: LinkFault
  /** True if a one-way cut loses the packets of the cable's second node. */
  readonly isCutBack: boolean
  /** Levels of the traffic from its first node, and from its second. */
  readonly forth: number
  readonly back: number
  readonly lines: readonly LabelLine[]
  readonly spoken: string
}

/** @param links - all links of the lab; null for a map without labels */
export function cableAppearance(
  cable: Cable,
  moment: Moment,
  links: readonly OutlineLink[] | null,
): CableAppearance {
  const { link, nodes } = cable
  const state = moment.links[link.name]
  const isMember = nodes[1] === null
  const fault = isParted(cable, moment) ? 'parted' : faultOf(link, state)
  const ends = nodes.map(node =>
    node === null || moment.nodes[node]?.state === 'dead' ? undefined : state?.ends[node],
  )
  const sum = (key: keyof Rates): number => (ends[0]?.[key] ?? 0) + (ends[1]?.[key] ?? 0)
  const isOpen = fault !== 'cut' && fault !== 'parted'
  const level = (end: 0 | 1): number =>
    isOpen && state?.cutFrom !== nodes[end] && moment.nodes[nodes[end] ?? '']?.state === 'runs'
      ? flowLevel(ends[end]?.packetsPerSecond ?? 0)
      : 0
  const name = isMember ? `cable of ${nodes[0]} to ${link.name}` : `link ${link.name}`
  return {
    fault,
    isCutBack: state?.cutFrom === nodes[1],
    forth: level(0),
    back: level(1),
    // A segment shows its own faults, and its members their rates.
    lines:
      links === null
        ? []
        : [
            ...linesOf('title', nameLines(link, links)),
            ...(isMember && fault !== 'parted' ? [] : stateLines(fault, state)),
            ...linesOf('none', [
              isOpen && !isMember && sum('bitsPerSecond') > 0 && bitsText(sum('bitsPerSecond')),
            ]),
            ...linesOf('cut', [sum('lostPerSecond') > 0 && `${countText(sum('lostPerSecond'))}/s lost`]),
            ...linesOf('none', [sum('queuedBytes') > 0 && `${bytesText(sum('queuedBytes'))} in transit`]),
          ],
    spoken: `${name}, ${fault === 'parted' ? 'cut by a partition' : linkStateText(state)}`,
  }
}
