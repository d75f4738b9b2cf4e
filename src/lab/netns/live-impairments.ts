/** Impairments changed while a lab runs, in its stacks or in its cable process. */
import { ControlClient } from '../../node/control/client.ts'
import type { Features } from '../../node/features.ts'
import { isLabImpairment } from '../../node/plumbing/needed-modules.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { refuseSharedRate } from '../file/across-machines.ts'
import type { TrafficFault } from '../file/events/traffic.ts'
import { trafficImpairs } from '../file/events/traffic-faults.ts'
import {
  IMPAIR_FAULT,
  type ImpairStep,
  impairedNow,
  impairOf,
  impairSteps,
  isImpairedInCable,
  stackImpairment,
  withImpairment,
} from '../file/impairments.ts'
import { ETHER } from '../file/link-modules.ts'
import type { JournalSummary } from '../state/journal.ts'
import { endsHere } from '../topology/placement.ts'
import type { ImpairInput } from '../topology/schema.ts'
import { type LabLink, type LinkEnd, linksOf, nodeOf, type Topology } from '../topology/topology.ts'
import { restartCableTrace, updateCable } from './cable.ts'
import { deferIfPaused, deferredAt, endDeferral } from './deferred-ends.ts'
import { changeTrafficAt } from './live-traffic.ts'
import type { RunningLab } from './running-lab.ts'
import { trafficFaults } from './traffic-journal.ts'

const IMPAIR = 'impair'
/**
 * The "bypass" module counts as part of the cable: impairments go above it, since below it large frames are replaced by
 * notes.
 */
const BYPASS = 'bypass'

/** The topology with all impairment changes made since the lab came up. */
export function withLiveImpairments(
  features: Features,
  topology: Topology,
  summary: JournalSummary,
): Topology {
  const traffic = trafficFaults(topology, summary.faults)
  const links = topology.links.map(link =>
    withTraffic(features, topology, impairedNow(link, summary.faults), traffic),
  )
  return { ...topology, links }
}

/** A stack starts with the faults of its traffic among the modules of its ends, so that no packet gets past them. */
function withTraffic(
  features: Features,
  topology: Topology,
  link: LabLink,
  faults: readonly TrafficFault[],
): LabLink {
  if (faults.length === 0 || link.upper !== undefined) return link
  const modulesAt = { ...link.modulesAt }
  for (const { node, interface: stream } of link.ends) {
    const modules = trafficImpairs(features, topology, faults, node, stream).map(impair => ({ impair }))
    if (modules.length > 0 && nodeOf(topology, node).kind !== 'linux')
      modulesAt[node] = [...modules, ...(modulesAt[node] ?? [])]
  }
  return { ...link, modulesAt }
}

/**
 * Sets a link's impairment, replacing any previous one.
 * @param from - only for the packets that this node sends
 * @throws StackError `ERR_BAD_CONFIG` for invalid options, `ERR_NOT_SUPPORTED` if the kernel cannot redirect frames
 */
export async function impairLink(
  lab: RunningLab,
  name: string,
  impair: ImpairInput,
  from?: string,
): Promise<void> {
  parseImpairOptions(impair)
  await change(lab, name, [[impair, from]])
}

/** Removes a link's impairment, including one set in the lab file. */
export async function clearImpairment(lab: RunningLab, name: string, from?: string): Promise<void> {
  await change(lab, name, [[null, from]])
}

/** Gives a link the impairments of the lab file again. */
export async function resetImpairment(lab: RunningLab, name: string): Promise<void> {
  await change(lab, name, impairSteps(lab.link(name)))
}

/** Starts a link's trace anew. @param from - only for the packets that this node sends */
export async function restartTrace(lab: RunningLab, name: string, from?: string): Promise<void> {
  const link = impairedNow(lab.link(name), lab.summary().faults)
  const senders = endsHere(lab.topology, link)
    .map(({ node }) => node)
    .filter(node => node === (from ?? node))
  const hasTrace = (node: string): boolean =>
    node === (from ?? node) && impairOf(link, node)?.trace !== undefined
  if (!link.ends.some(({ node }) => hasTrace(node))) return
  if (isImpairedInCable(lab.topology, link)) {
    if (senders.some(hasTrace)) await restartCableTrace(lab, name, senders)
    return
  }
  // A stack also impairs the packets of a kernel host at the other end, as they come in.
  await changeEnds(lab, link, node => ({
    restartTrace: from === undefined ? 'both' : from === node ? 'out' : 'in',
  }))
}

/** Gives a link the impairments of a changed file. The cable follows later, once all links are made. */
export const impairStacks = (lab: RunningLab, link: LabLink): Promise<void> =>
  withJournal(lab, link, impairSteps(link), () => changeEnds(lab, link))

function change(lab: RunningLab, name: string, steps: readonly ImpairStep[]): Promise<void> {
  const before = impairedNow(lab.link(name), lab.summary().faults)
  const after = steps.reduce((link, step) => withImpairment(link, ...step), before)
  refuseSharedRate(lab.topology, after)
  return withJournal(lab, before, steps, async () => {
    try {
      await updateCable(lab, after)
      await changeEnds(lab, after)
    } catch (error) {
      await updateCable(lab, before).catch(() => {})
      throw error
    }
  })
}

async function withJournal(
  lab: RunningLab,
  link: LabLink,
  steps: readonly ImpairStep[],
  act: () => Promise<void>,
): Promise<void> {
  const write = (kind: 'applying' | 'fault', written: readonly ImpairStep[]): void => {
    for (const [value, from = ''] of written) {
      const faultKey = `${IMPAIR_FAULT}${link.name} ${from}`.trimEnd()
      lab.record(
        kind === 'fault' ? { kind, what: faultKey, value } : { kind, what: faultKey, value, us: hostNowUs() },
      )
    }
  }
  write('applying', steps)
  try {
    await act()
  } catch (error) {
    write('applying', impairSteps(impairedNow(lab.link(link.name), lab.summary().faults)))
    throw error
  }
  write('fault', steps)
}

/**
 * Changes the impairment at each stack's end of a link, or at none.
 * @param more - further options for a node's instance
 */
async function changeEnds(lab: RunningLab, link: LabLink, more?: (node: string) => object): Promise<void> {
  if (isImpairedInCable(lab.topology, link)) return
  const changed: LinkEnd[] = []
  try {
    for (const end of endsHere(lab.topology, link)) {
      const { node } = end
      if (lab.node(node).kind === 'linux' || lab.process(node) === null) continue
      if (deferIfPaused(lab, node, link, more?.(node))) continue
      await changeEnd(lab, link, end, more?.(node))
      changed.push(end)
    }
  } catch (error) {
    const before = impairedNow(lab.link(link.name), lab.summary().faults)
    for (const end of changed) await changeEnd(lab, before, end).catch(() => {})
    throw error
  }
}

/** Gives a stack that has just continued the impairments that changed during its pause. */
export async function applyDeferredImpairments(lab: RunningLab, node: string): Promise<void> {
  for (const link of linksOf(lab.topology, node)) {
    const more = deferredAt(lab, node, link)
    if (more === undefined) continue
    const end = link.ends.find(one => one.node === node)!
    await changeEnd(lab, impairedNow(link, lab.summary().faults), end, more)
    if (link.upper === undefined) await changeTrafficAt(lab, end)
    endDeferral(lab, node, link)
  }
}

/** The lab's `impair` instance is the lowest, but for `ether` in a lab without `ethernet`. Others may sit above it. */
async function changeEnd(lab: RunningLab, link: LabLink, end: LinkEnd, more?: object): Promise<void> {
  const { topology } = lab
  const { node, interface: stream } = end
  const client = new ControlClient(lab.directory.socket(node))
  const { streams } = await client.plumbing()
  const modules =
    streams.find(one => one.name === stream)?.instances.filter(one => one.kind === 'module') ?? []
  const there = modules.findLast(isLabImpairment)?.label
  const options = stackImpairment(topology, link, node)
  if (there === undefined && options !== null) {
    const lowest = modules.findLast(
      ({ label }) => label !== BYPASS && (label !== ETHER || topology.ethernet === true),
    )
    const below = lowest?.label ?? 'head'
    await client.change({ op: 'insert', stream, module: IMPAIR, below, options, fault: true })
  } else if (there !== undefined && options === null)
    await client.change({ op: 'remove', stream, module: there })
  else if (there !== undefined)
    await client.change({
      op: 'configure',
      stream,
      module: there,
      options: { ...options, reset: true, ...more },
      fault: true,
    })
}
