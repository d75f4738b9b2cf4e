/**
 * Changes a running lab to match another topology: removes the surplus, makes the missing parts, and notifies the nodes
 * that keep running. Each step checks the journal for what exists, so that an interrupted change can be resumed.
 */

import { isDeepStrictEqual } from 'node:util'
import { ControlClient } from '../../node/control/client.ts'
import { yieldToLoop } from '../base/long-work.ts'
import { graceMsOf } from '../file/dependencies.ts'
import { IMPAIR_FAULT, impairSteps } from '../file/impairments.ts'
import {
  diffKernelObjects,
  type KernelDiff,
  type KernelObject,
  kernelObjectKey,
} from '../file/kernel-objects.ts'
import type { JournalSummary, LabJournal } from '../state/journal.ts'
import { endProcesses, processesInside, TIMEOUT_MS } from '../state/marks.ts'
import { incarnationOf, incarnationState } from '../state/node-incarnation.ts'
import { markProgramsKilled } from '../state/outside-programs.ts'
import { type LabNode, namespaceName, type Topology } from '../topology/topology.ts'
import { announceChangedMacs } from './announce.ts'
import { updatePortFaults } from './apply-event.ts'
import { updateCable } from './cable.ts'
import { setFlowHashes } from './flow-hash.ts'
import { removeContainers } from './hosts/container.ts'
import { updateHosts } from './hosts/lifecycle.ts'
import { hasCommands } from './hosts/programs.ts'
import { forgetCommands } from './hosts/state.ts'
import { acceptRoutes, deletedHopsNote, installRoutes, setRoutes } from './kernel-routes.ts'
import { updateStacks } from './lab-routes.ts'
import { lifecycleControl } from './lifecycle-control.ts'
import { applyLinkFaults, LINK_FAULT } from './link-faults.ts'
import { impairStacks, withLiveImpairments } from './live-impairments.ts'
import { endTrafficOf } from './live-traffic.ts'
import { makeKernelObjects, removeKernelObject } from './make-kernel-objects.ts'
import { multipathNote } from './multipath-routes.ts'
import { ownNamespaces, removeLink } from './namespaces.ts'
import { configOf, nodeStart, prepareNode } from './node-process.ts'
import { startRouter, stopRouter, withCurrentOutage } from './router-state.ts'
import { RunningLab } from './running-lab.ts'
import { sharesProcess } from './shared/sharing.ts'
import { endStackPrograms, signalPrograms } from './stack-programs.ts'
import { startNodes } from './start-nodes.ts'
import type { UpOptions } from './up.ts'
import { updateUplink } from './uplink.ts'
import { saveVerdicts } from './verdicts.ts'
import { kernelObjectsOf } from './wanted-kernel-objects.ts'

export interface ChangePlan {
  /** The journal's state before the change. */
  readonly summary: JournalSummary
  readonly difference: KernelDiff
  /** Nodes that the change removes. */
  readonly removed: readonly string[]
  /** Nodes to be started, or started again. */
  readonly starting: readonly LabNode[]
  /** Stacks that keep running. */
  readonly running: readonly LabNode[]
}

export function planChange(lab: RunningLab, topology: Topology): ChangePlan {
  const summary = lab.summary()
  const { processes, sharedLives, started, stopped } = summary
  const { name: labName, nodes } = topology
  const namespaceKey = (name: string): string => `namespace ${namespaceName(labName, name)}`
  // Rebuild the namespaces of nodes that never started: a kernel host's commands may have run only partly.
  const halfDone = new Set(
    nodes.filter(({ name }) => !started.has(name)).map(({ name }) => namespaceKey(name)),
  )
  const difference = diffKernelObjects(
    summary.pieces,
    kernelObjectsOf(topology),
    kernelObject => !halfDone.has(kernelObjectKey(kernelObject)),
  )
  const isRunning = ({ name }: LabNode): boolean => incarnationState(summary, name) !== 'ended'
  // A changed link may bring a module that needs a process of its own.
  const mustMove = (node: LabNode): boolean =>
    sharedLives.has(node.name) &&
    isRunning(node) &&
    !sharesProcess(lab.features, topology, node, configOf({ ...lab.context, topology }, node))
  const keepsRunning = (node: LabNode): boolean => {
    if (!difference.retained.has(namespaceKey(node.name))) return false
    if (node.kind === 'linux') return true
    if (mustMove(node)) return false
    return (
      isDeepStrictEqual(started.get(node.name), nodeStart(lab.features, node)) &&
      (isRunning(node) || stopped.has(node.name))
    )
  }
  const known = new Set([
    ...lab.topology.nodes.map(({ name }) => name),
    ...started.keys(),
    ...processes.keys(),
    ...sharedLives.keys(),
  ])
  for (const { name } of nodes) known.delete(name)
  return {
    summary,
    difference,
    removed: [...known],
    starting: nodes.filter(node => !keepsRunning(node)),
    running: nodes.filter(node => node.kind !== 'linux' && keepsRunning(node) && isRunning(node)),
  }
}

/** @throws StackError from the first step that fails, or the signal's abort reason */
export async function changeLab(
  lab: RunningLab,
  topology: Topology,
  plan: ChangePlan,
  journal: LabJournal,
  options: UpOptions,
): Promise<void> {
  const { shim, signal, state } = options
  const report = options.say ?? (() => {})
  for (const line of changeLines(nodeChanges(lab, plan))) report(line)
  await removeContainers(lab.directory, [...plan.removed, ...plan.starting.map(({ name }) => name)], report)
  await stopRouter(lab.directory)
  const routed = withCurrentOutage(topology, lab.directory)
  await endTrafficOf(lab, plan.removed)
  await endNodes(lab, plan)
  await removeObsolete(lab, plan, journal, signal)
  const stays = ({ name }: LabNode): boolean =>
    plan.difference.retained.has(`namespace ${namespaceName(lab.name, name)}`)
  await changeImpairments(lab, topology, plan, report)
  lab.directory.writeTopology(topology)
  await makeKernelObjects(lab.site, journal, plan.difference.missing, options)
  const after = new RunningLab(lab.features, topology.name, shim, state)
  setFlowHashes(lab.site, topology, report, node => !stays(node))
  const hosts = topology.nodes.filter(({ kind }) => kind === 'linux')
  for (const node of hosts)
    if (stays(node)) installRoutes(after, node.name, true)
    else setRoutes(lab.site, routed, node)
  applyLinkFaults(after)
  await updateUplink(after)
  await updateCable(after)
  updatePortFaults(after)
  await updateRunning(after, plan, journal, signal)
  const context = { ...after.context, topology: withLiveImpairments(lab.features, topology, after.summary()) }
  const { healthTimeoutMs } = options
  const isStarting = new Set(plan.starting.map(({ name }) => name))
  const nodes = context.topology.nodes.filter(({ name }) => isStarting.has(name))
  announceChangedMacs(context, lab.topology)
  updateHosts(after, isStarting)
  await startNodes(context, journal, { say: report, signal, healthTimeoutMs, nodes })
  for (const { name } of hosts) acceptRoutes(after, name)
  await updateStacks(after, topology.nodes)
  await startRouter(after)
}

/** Names of the nodes that a change ends, restarts and adds. */
export interface NodeChanges {
  readonly ending: readonly string[]
  readonly restarting: readonly string[]
  readonly added: readonly string[]
}

export function nodeChanges(
  { name: lab }: RunningLab,
  { removed, starting, summary }: ChangePlan,
): NodeChanges {
  const existed = (name: string): boolean => summary.pieces.has(`namespace ${namespaceName(lab, name)}`)
  const names = starting.map(({ name }) => name)
  return { ending: removed, restarting: names.filter(existed), added: names.filter(name => !existed(name)) }
}

export function changeLines({ ending, restarting, added }: NodeChanges): string[] {
  const groups = { end: ending, 'start again': restarting, 'are new': added }
  return Object.entries(groups).flatMap(([label, names]) =>
    names.length === 0 ? [] : [`these nodes ${label}: ${names.join(', ')}`],
  )
}

/** Ends the nodes that are removed or restarted, and all other processes in removed namespaces. */
async function endNodes(lab: RunningLab, plan: ChangePlan): Promise<void> {
  const { difference, removed, starting, summary } = plan
  const stop = (name: string): Promise<void> | undefined => {
    const as = summary.started.get(name)
    return lifecycleControl(lab, name)?.stop(
      TIMEOUT_MS + (as === undefined ? 0 : graceMsOf(lab.features, as)),
    )
  }
  // A command killed while starting a node may not have recorded its process.
  const unknown = starting.filter(({ name }) => incarnationOf(summary, name) === null)
  const emptied = ownNamespaces(lab.site, [
    ...difference.removed.flatMap(kernelObject =>
      kernelObject.kind === 'namespace' ? [kernelObject.name] : [],
    ),
    ...unknown.map(({ name }) => namespaceName(lab.name, name)),
  ])
  const ending = [...removed, ...starting.map(({ name }) => name)]
  await saveVerdicts(lab, ending)
  await Promise.all(ending.map(stop))
  // A stack that starts again is not paused, and neither are its programs.
  for (const { name, kind } of starting)
    if (kind === 'stack' && summary.paused.has(name)) signalPrograms(lab, name, 'SIGCONT')
  // Their commands are about to run again.
  for (const { name } of lab.topology.nodes.filter(node => node.kind === 'stack' && hasCommands(node)))
    if (ending.includes(name)) {
      await endStackPrograms(lab, name, TIMEOUT_MS, false)
      forgetCommands(lab.directory, name)
    }
  for (const { name } of lab.topology.nodes)
    if (ending.includes(name) && !difference.retained.has(`namespace ${namespaceName(lab.name, name)}`))
      markProgramsKilled(lab.directory, name)
  await endProcesses(() => processesInside(emptied))
}

async function removeObsolete(
  { directory, site }: RunningLab,
  { difference, removed, summary }: ChangePlan,
  journal: LabJournal,
  signal: AbortSignal | undefined,
): Promise<void> {
  for (const { namespace, name } of summary.halfMade) removeLink(site, namespace, name)
  const complete = new Set(summary.pieces.keys())
  const incomplete = summary.namespaces
    .filter(name => !complete.has(`namespace ${name}`))
    .map((name): KernelObject => ({ kind: 'namespace', name, congestion: null, addresses: [], exec: [] }))
  for (const kernelObject of [...difference.removed, ...incomplete]) {
    await yieldToLoop(signal)
    removeKernelObject(site, kernelObject)
    if (kernelObject.kind === 'namespace')
      for (const note of [multipathNote, deletedHopsNote]) note(directory, kernelObject.name).write(undefined)
    const memory = kernelObject.kind === 'pair' ? summary.memories.get(kernelObject.name) : undefined
    if (memory !== undefined) directory.removeMemory(memory)
    journal.write({ kind: 'removed', piece: kernelObjectKey(kernelObject) })
    if (kernelObject.kind === 'pair' || kernelObject.kind === 'bridge')
      for (const faultKey of [LINK_FAULT, IMPAIR_FAULT].map(kind => `${kind}${kernelObject.name}`))
        if ([...summary.faults.keys()].some(key => `${key} `.startsWith(`${faultKey} `)))
          journal.write({ kind: 'fault', what: faultKey, value: undefined })
  }
  for (const node of removed) {
    directory.removeNode(node)
    journal.write({ kind: 'left', node })
  }
}

/** Changes the impairments of links that stay, while the nodes still have the old topology. */
async function changeImpairments(
  lab: RunningLab,
  topology: Topology,
  { difference }: ChangePlan,
  report: (text: string) => void,
): Promise<void> {
  for (const link of topology.links) {
    const { name, kind } = link
    if (!difference.retained.has(`${kind === 'pair' ? 'pair' : 'bridge'} ${name}`)) continue
    const before = lab.topology.links.find(one => one.name === name)
    if (before === undefined || isDeepStrictEqual(impairSteps(before), impairSteps(link))) continue
    await impairStacks(lab, link)
    report(`${name} has changed`)
  }
}

/** Sends the new links, routes and names to the stacks that keep running. */
async function updateRunning(
  lab: RunningLab,
  { running }: ChangePlan,
  journal: LabJournal,
  signal: AbortSignal | undefined,
): Promise<void> {
  const summary = lab.summary()
  const context = { ...lab.context, topology: withLiveImpairments(lab.features, lab.topology, summary) }
  for (const node of running) {
    await yieldToLoop(signal)
    // Its new links have new addresses.
    const config = await prepareNode(context, node)
    const client = new ControlClient(lab.directory.socket(node.name))
    const reopen = [...(summary.newInterfaces.get(node.name) ?? [])]
    await client.configure(config, reopen, true)
    journal.write({ kind: 'settled', node: node.name })
  }
}
