/** Applies a changed file to a lab that is up. Unchanged parts keep running meanwhile, with their connections. */

import { isDeepStrictEqual } from 'node:util'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { checkModuleFiles } from '../file/module-files.ts'
import { LabJournal, readSummary } from '../state/journal.ts'
import { isAlive, recordOf } from '../state/marks.ts'
import { incarnationState } from '../state/node-incarnation.ts'
import { refuseOldLab } from '../state/old-lab.ts'
import { startSpawned } from '../state/spawned-programs.ts'
import { hasCable } from '../topology/stacked-links.ts'
import { type LabNode, namespaceName, type Topology } from '../topology/topology.ts'
import { cableState } from './cable.ts'
import {
  type ChangePlan,
  changeLab,
  changeLines,
  type NodeChanges,
  nodeChanges,
  planChange,
} from './change.ts'
import { lifecycleControl } from './lifecycle-control.ts'
import { removeLab } from './remove.ts'
import { routerState } from './router-state.ts'
import { RunningLab } from './running-lab.ts'
import { checkOpenFiles } from './shared/open-files.ts'
import { bringUp, type UpOptions } from './up.ts'
import { withUplink } from './uplink.ts'
import { gatewayState } from './uplink-gateway.ts'
import { forThisKernel } from './without-ipv6.ts'

/**
 * After a failure or interruption the lab stays partly changed, as its status shows. Calling this again resumes the
 * change.
 * @returns `up` if the whole lab was brought up anew, `changed` if only some nodes or links were, `already` if there
 * was nothing to do
 * @throws StackError `ERR_BUSY` if another command is changing the lab or a node is paused, and as {@link bringUp}
 */
export async function reconfigure(
  features: Features,
  requested: Topology,
  options: UpOptions,
): Promise<'up' | 'changed' | 'already'> {
  const { shim, state, say } = options
  const topology = withUplink(forThisKernel(requested, say), options.inUserNamespace)
  const lab = new RunningLab(features, topology.name, shim, state)
  await refuseOldLab(lab.directory, lab.topology)
  const plan = planChange(lab, topology)
  const reason = rebuildReason(lab.topology, topology, plan)
  const context = { ...lab.context, topology }
  if (reason !== null) {
    checkOpenFiles(context)
    await checkModuleFiles(features, topology, topology.nodes)
    say?.(`${reason}: the whole lab starts again, with ${formatNames(lab.topology.nodes)}`)
    await removeLab(features, lab.directory, shim, say)
    return bringUp(features, topology, options)
  }
  const isComplete =
    plan.summary.isWhole && ![cableState(lab), routerState(lab), gatewayState(lab)].includes('dead')
  if (isComplete && isDeepStrictEqual(lab.topology, topology)) return 'already'
  refusePaused(lab, plan)
  checkOpenFiles(context, [...plan.summary.sharedProcesses.values()])
  await checkModuleFiles(features, topology, plan.starting)
  using journal = new LabJournal(lab.directory.journal, options.onJournal)
  try {
    claimChange(lab, journal)
    await finish(journal, () => changeLab(lab, topology, plan, journal, options))
  } catch (error) {
    say?.(
      `the lab ${lab.name} is incomplete: "lab status" shows details, and repeating this command continues the change`,
    )
    throw error
  }
  const started = plan.starting.map(({ name }) => name)
  await startSpawned(lab.directory, started, options.signal)
  return 'changed'
}

/** A preview of {@link reconfigure}, as names and as readable lines. It changes nothing. */
export function previewChange(lab: RunningLab, requested: Topology): { nodes: NodeChanges; lines: string[] } {
  const topology = withUplink(forThisKernel(requested), lab.summary().holder !== null)
  const plan = planChange(lab, topology)
  const reason = rebuildReason(lab.topology, topology, plan)
  const nodes = nodeChanges(lab, reason === null ? plan : { ...plan, starting: topology.nodes })
  const lines = changeLines(nodes)
  if (reason !== null) return { nodes, lines: [`${reason}: the whole lab starts again`, ...lines] }
  const before = new Map(lab.topology.links.map(link => [link.name, link]))
  for (const link of topology.links) {
    if (!isDeepStrictEqual(before.get(link.name), link))
      lines.push(`the link ${link.name} ${before.has(link.name) ? 'changes' : 'is new'}`)
    before.delete(link.name)
  }
  for (const name of before.keys()) lines.push(`the link ${name} is removed`)
  if (!isDeepStrictEqual([lab.topology.routing, lab.topology.routes], [topology.routing, topology.routes]))
    lines.push('the routes change')
  if (nodes.restarting.length === 0)
    lines.push(lines.length === 0 ? 'nothing changes' : 'no node starts again')
  return { nodes, lines }
}

const formatNames = (nodes: readonly LabNode[]): string => nodes.map(({ name }) => name).join(', ')

/**
 * Finds a difference that requires rebuilding the whole lab, because it cannot change under running nodes.
 * @returns the reason, or null if there is none
 */
function rebuildReason(before: Topology, after: Topology, { difference }: ChangePlan): string | null {
  for (const key of ['seed', 'mode', 'ethernet', 'uplink', 'shareProcesses', 'shareModules'] as const)
    if (before[key] !== after[key]) return `"${key}" differs`
  if (!before.multipath !== !after.multipath) return '"multipath" differs'
  if (before.uplinkVia !== after.uplinkVia || before.uplinkSubnet !== after.uplinkSubnet)
    return '"uplink" differs'
  if (before.uplinkResolves !== after.uplinkResolves) return "this machine's name server differs"
  const driverLinks = ({ links }: Topology): unknown => links.filter(link => !hasCable(link))
  if (!isDeepStrictEqual(driverLinks(before), driverLinks(after))) return 'a link with a "driver" differs'
  const { name, uplink } = after
  if (uplink !== undefined && !difference.retained.has(`namespace ${namespaceName(name, uplink)}`))
    return `${uplink} is the lab's uplink, and has changed`
  return null
}

/** Refuses the change if a node that keeps running is paused, since it could not be notified of its new neighbours. */
function refusePaused(lab: RunningLab, { summary, running, removed, starting }: ChangePlan): void {
  for (const name of [...removed, ...starting.map(({ name }) => name)]) lifecycleControl(lab, name)?.check()
  const paused = running.find(({ name }) => incarnationState(summary, name) === 'paused')
  if (paused === undefined) return
  throw new StackError('ERR_BUSY', `the node ${paused.name} is paused, and cannot receive the changes`, {
    hint: `resume it with: putnext lab fault continue ${lab.name}/${paused.name}`,
  })
}

/** Claims the change for this command. If several commands start at once, the first in the journal wins. */
function claimChange({ name, directory }: RunningLab, journal: LabJournal): void {
  journal.write({ kind: 'change', ...recordOf(process.pid)! })
  const first = readSummary(directory.journal).claimants.find(isAlive)
  if (first !== undefined && first.pid !== process.pid)
    throw new StackError('ERR_BUSY', `process ${first.pid} is changing the lab ${name}`)
}

async function finish(journal: LabJournal, act: () => Promise<void>): Promise<void> {
  let isComplete = false
  try {
    await act()
    isComplete = true
  } finally {
    journal.write({ kind: 'changed', isWhole: isComplete })
  }
}
