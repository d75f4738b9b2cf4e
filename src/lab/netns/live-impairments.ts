/** Impairments changed while a lab runs, through the control ports of its nodes. */
import { isDeepStrictEqual } from 'node:util'
import { ControlClient } from '../../node/control/client.ts'
import type { InstanceView } from '../../node/plumbing/plumbing.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { StackError } from '../../stack/base/errors.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { spoiledAt } from '../file/ethernet.ts'
import { IMPAIR_FAULT, type ImpairModule, impairModules } from '../file/impairments.ts'
import { NODE_LINK } from '../file/node-file.ts'
import type { ImpairInput } from '../file/schema.ts'
import { findLink, type LabLink, type LabModule, type LabNode, type Topology } from '../file/topology.ts'
import type { JournalSummary } from '../journal.ts'
import type { RunningLab } from '../running-lab.ts'

const IMPAIR = 'impair'
/**
 * The "bypass" module counts as part of the cable: impairments go above it, since below it large frames are replaced by
 * notes.
 */
const BYPASS = 'bypass'
/** Matches the labels of "impair" instances. The second is `impair#2`. */
const IMPAIR_LABEL = /^impair(?:#\d+)?$/

/** The topology with all impairment changes made since the lab came up. */
export function asImpairedNow(topology: Topology, summary: JournalSummary): Topology {
  const links = topology.links.map((link): LabLink => {
    const changed = summary.faults.get(`${IMPAIR_FAULT}${link.name}`)
    return changed === undefined ? link : { ...link, impair: changed as ImpairInput | null }
  })
  return { ...topology, links }
}

/**
 * Sets a link's impairment, replacing any previous one.
 * @throws StackError `ERR_BAD_CONFIG` for invalid options, `ERR_NOT_SUPPORTED` for a link without a stack at its ends
 */
export async function impairLink(lab: RunningLab, name: string, impair: ImpairInput): Promise<void> {
  parseImpairOptions(impair)
  const link = lab.link(name)
  const hosts = link.ends.filter(end => lab.node(end.node).kind === 'linux')
  if (hosts.length > 1) {
    throw new StackError('ERR_NOT_SUPPORTED', `${link.name} joins kernel hosts, and only stacks impair`, {
      hint: 'lab fault down cuts any link',
    })
  }
  await change(lab, link, impair)
}

/** Removes a link's impairment, including one set in the lab file. */
export async function clearImpairment(lab: RunningLab, name: string): Promise<void> {
  await change(lab, lab.link(name), null)
}

async function change(lab: RunningLab, link: LabLink, impair: ImpairInput | null): Promise<void> {
  const what = `${IMPAIR_FAULT}${link.name}`
  const announce = (value: unknown): void =>
    lab.record(journal => journal.write({ kind: 'applying', what, value, us: hostNowUs() }))
  announce(impair)
  try {
    await (lab.topology.ethernet === true ? changeEnds : changeStacks)(lab, link, impair)
  } catch (error) {
    announce(lab.summary().faults.get(what))
    throw error
  }
  lab.record(journal => journal.write({ kind: 'fault', what, value: impair }))
}

async function changeStacks(lab: RunningLab, link: LabLink, impair: ImpairInput | null): Promise<void> {
  const before = asImpairedNow(lab.topology, lab.summary())
  const links = before.links.map(one => (one.name === link.name ? { ...one, impair } : one))
  const after: Topology = { ...before, links }
  for (const node of lab.topology.nodes) {
    // A node that does not run reads the journal when it is started again.
    if (node.kind === 'linux' || lab.process(node.name) === null) continue
    await matchImpairments(lab, node, before, after)
  }
}

/**
 * Changes the impairment at each end of an Ethernet link. The lab's `impair` instance is the lowest; others may sit
 * above it.
 */
async function changeEnds(lab: RunningLab, link: LabLink, impair: ImpairInput | null): Promise<void> {
  const { topology } = lab
  const before = findLink(asImpairedNow(topology, lab.summary()), link.name)!
  const options = { ...impair, ...spoiledAt(topology, link) }
  for (const { node, interface: stream } of link.ends) {
    if (lab.node(node).kind === 'linux' || lab.process(node) === null) continue
    const client = new ControlClient(lab.directory.socket(node))
    const { streams } = await client.plumbing()
    const modules =
      streams.find(one => one.name === stream)?.instances.filter(one => one.kind === 'module') ?? []
    const lowest = modules.filter(one => one.label !== BYPASS).at(-1)
    const isOurs = before.impair !== null && IMPAIR_LABEL.test(lowest?.label ?? '')
    const there = isOurs ? lowest : undefined
    if (there === undefined && impair !== null)
      await client.change({ op: 'insert', stream, module: IMPAIR, below: lowest?.label ?? 'head', options })
    else if (there !== undefined && impair === null)
      await client.change({ op: 'remove', stream, module: there.label })
    else if (there !== undefined)
      await client.change({
        op: 'configure',
        stream,
        module: there.label,
        options: { ...options, reset: true },
      })
  }
}

/** Whether a module of the lab file impairs packets for some addresses only, as the lab's own instances do. */
const isSelective = (module: LabModule): boolean =>
  typeof module === 'object' && (module[IMPAIR] as { readonly match?: unknown } | null)?.match !== undefined

/** Number of consecutive matching items at the end of a list. */
const countLast = <T>(list: readonly T[], is: (one: T) => boolean): number =>
  list.length - 1 - list.findLastIndex(one => !is(one))

/**
 * Updates a stack's impairments for a new topology or changed links. Without Ethernet, each lists all destinations
 * behind its link.
 * @param before - null if the node's current state is unknown
 */
export async function matchImpairments(
  lab: RunningLab,
  node: LabNode,
  before: Topology | null,
  topology: Topology,
): Promise<void> {
  const after = impairModules(topology, node)
  if (before !== null && isDeepStrictEqual(impairModules(before, node), after)) return
  const client = new ControlClient(lab.directory.socket(node.name))
  const { streams } = await client.plumbing()
  const modules =
    streams.find(one => one.name === NODE_LINK)?.instances.filter(one => one.kind === 'module') ?? []
  // The lab's instances are the lowest on the link, in topology order, below those from the file.
  const selective = countLast(
    modules,
    ({ label, settings }) =>
      IMPAIR_LABEL.test(label) && (settings as { readonly match: readonly string[] }).match.length > 0,
  )
  const ours = modules.slice(modules.length - selective + countLast(node.modules, isSelective))
  if (isAlike(ours, after)) {
    for (const [i, { options }] of after.entries())
      await client.change({
        op: 'configure',
        stream: NODE_LINK,
        module: ours[i]!.label,
        options: { ...options, reset: true },
      })
    return
  }
  // Remove from the bottom up, because labels are renumbered: impair#2 becomes impair once the first is gone.
  for (const { label } of [...ours].reverse())
    await client.change({ op: 'remove', stream: NODE_LINK, module: label })
  const above = modules.filter(one => !ours.includes(one)).at(-1)?.label ?? 'head'
  for (const { options } of [...after].reverse())
    await client.change({ op: 'insert', stream: NODE_LINK, module: IMPAIR, below: above, options })
}

const isAlike = (there: readonly InstanceView[], wanted: readonly ImpairModule[]): boolean =>
  there.length === wanted.length &&
  there.every(({ settings }, i) => (settings as { direction: unknown }).direction === wanted[i]!.direction)
