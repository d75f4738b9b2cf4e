/** The impairment of each direction of a link, and the place where it is applied. */
import { StackError } from '../../stack/base/errors.ts'
import { SharedNumber } from '../../stack/base/shared-number.ts'
import { withoutPreset } from '../../stack/module/impair/impair-presets.ts'
import { endsHere } from '../topology/placement.ts'
import type { ImpairInput } from '../topology/schema.ts'
import { type LabLink, nodeOf, type Topology } from '../topology/topology.ts'
import { cableModules } from './link-modules.ts'

/** Prefix of the journal's keys for impairments. The link's name follows, and for one direction its sender. */
export const IMPAIR_FAULT = 'impair '

export type LinkImpairment = Pick<LabLink, 'impair' | 'impairFrom'>

/** The impairment of the packets that a node sends. The link's first node is the client, which has a preset's upload. */
export function impairOf({ impair, impairFrom = {}, ends }: LabLink, node: string): ImpairInput | null {
  const written = Object.hasOwn(impairFrom, node) ? impairFrom[node]! : impair
  return written && withoutPreset(written, node === ends[0]?.node ? 'out' : 'in')
}

/** Replaces the impairment of the direction that `from` sends, or else of all. */
export function withImpairment(
  { impairFrom, ...link }: LabLink,
  impair: ImpairInput | null,
  from?: string,
): LabLink {
  if (from === undefined) return { ...link, impair }
  if (!link.ends.some(({ node }) => node === from))
    throw new StackError('ERR_BAD_ARGUMENT', `"${from}" is not an end of ${link.name}`)
  return { ...link, impairFrom: { ...impairFrom, [from]: impair } }
}

export type ImpairStep = readonly [impair: ImpairInput | null, from?: string | undefined]

/** The arguments of {@link withImpairment} that lead to a link's values from any others. */
export const impairSteps = ({ impair, impairFrom = {} }: LinkImpairment): ImpairStep[] => [
  [impair],
  ...Object.entries(impairFrom).map(([from, own]): ImpairStep => [own, from]),
]

/** @param faults - the journal's faults, the oldest first */
export function impairedNow(link: LabLink, faults: ReadonlyMap<string, unknown>): LabLink {
  const key = `${IMPAIR_FAULT}${link.name}`
  let now = link
  for (const [faultKey, value] of faults) {
    if (!faultKey.startsWith(key)) continue
    const from = link.ends.find(({ node }) => faultKey === `${key} ${node}`)?.node
    if (faultKey === key || from !== undefined)
      now = value === undefined ? link : withImpairment(now, value as ImpairInput | null, from)
  }
  return now
}

/** In namespaces, only a stack with a link to one other node sees all that the link carries. */
export const isImpairedInCable = (topology: Topology, { kind, ends }: LabLink): boolean =>
  topology.mode === 'netns' &&
  (kind === 'segment' || ends.every(({ node }) => nodeOf(topology, node).kind === 'linux'))

export const needsCable = (topology: Topology, link: LabLink): boolean =>
  endsHere(topology, link).some(
    ({ node }) =>
      (impairOf(link, node) !== null && isImpairedInCable(topology, link)) ||
      Object.values(cableModules(topology, link, node)).flat().length > 0,
  )

/** The options of a stack's `impair` on a link: for its own packets, and for those of a kernel host at the other end. */
export function stackImpairment(topology: Topology, link: LabLink, node: string): object | null {
  if (isImpairedInCable(topology, link)) return null
  const out = impairOf(link, node)
  const host = topology.mode === 'netns' && link.ends.find(end => nodeOf(topology, end.node).kind === 'linux')
  const back = host ? impairOf(link, host.node) : null
  const randomStream = randomStreamOf(topology, link, node)
  if (back === null) return out && { ...out, direction: 'out', randomStream }
  return { ...(out === back ? { ...out, direction: 'both' } : { out: out ?? {}, in: back }), randomStream }
}

/** The name of a direction's random numbers. It is the same in every mode, and on every machine. */
export const randomStreamOf = ({ seed }: Topology, link: LabLink, sender: string): string =>
  `${seed} ${link.name} from ${sender}`

/** A segment is one medium, whose members share its rate. A member with another rate has that one to itself. */
export class SegmentRates {
  /** Nodes that share no rate with others. */
  readonly unshared = new Set<string>()
  private readonly rates = new Map<string, { readonly rate: unknown; readonly medium: SharedNumber }>()

  /** @returns null on a link between two nodes */
  mediumFor(link: LabLink, node: string): SharedNumber | null {
    if (link.kind === 'pair') return null
    const rate = rateOf(impairOf(link, node))
    const key = rate === rateOf(link.impair) && !this.unshared.has(node) ? link.name : `${link.name} ${node}`
    if (this.rates.get(key)?.rate !== rate) this.rates.set(key, { rate, medium: new SharedNumber() })
    return this.rates.get(key)!.medium
  }
}

/** The rate or the trace as it is written; 0 for none. */
export const rateOf = (impair: Readonly<Record<string, unknown>> | null): unknown =>
  impair?.['traceData'] ?? withoutPreset(impair ?? {}, 'in')['rate'] ?? 0
