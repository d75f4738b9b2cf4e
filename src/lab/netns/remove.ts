/** Removes a lab, complete or not: every object in its journal that carries the lab's mark. */
import { realpathSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { namespaceIdentity, netnsPath } from '../../stack/host/namespace.ts'
import { type Shim, shimHint } from '../../stack/host/shim.ts'
import { reportIfSlow } from '../base/waiting.ts'
import { graceMsOf, stopOrder } from '../file/dependencies.ts'
import { outerNamespace } from '../file/stack-uplink.ts'
import { type JournalSummary, LabJournal, type ProcessRecord, readSummary } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import {
  endProcesses,
  isAlive,
  isHelperProcess,
  labMark,
  markedProcesses,
  processesInside,
  TIMEOUT_MS,
} from '../state/marks.ts'
import { namespaceName } from '../topology/topology.ts'
import { removeContainers } from './hosts/container.ts'
import { endLauncher, releaseMachines } from './launched-lab.ts'
import { type NamespaceSite, ownNamespaces, removeNamespaces } from './namespaces.ts'
import { isInside } from './privileges.ts'
import { removeNat } from './uplink-nat.ts'

/** The result of removing a lab, with the numbers of processes and namespaces that were removed. */
export interface Removal {
  readonly processes: number
  readonly namespaces: number
  /** Names in the journal that now belong to something that this lab did not make. */
  readonly foreign: readonly string[]
}

/** Processes of a lab: those on record, those that bear its mark, and those in its namespaces. */
function liveProcesses(
  lab: string,
  { id, allProcesses, holder, gateway }: JournalSummary,
  namespaces: ReadonlySet<string>,
): ProcessRecord[] {
  const marked = id === null ? [] : markedProcesses(labMark(lab, id))
  const recorded = [...allProcesses, holder, gateway].filter(record => record !== null).filter(isAlive)
  const all = [...recorded, ...marked, ...processesInside(namespaces)]
  const byPid = new Map(all.map(record => [record.pid, record]))
  byPid.delete(process.pid)
  return [...byPid.values()]
}

/**
 * The processes to end next. The user namespace's holder comes last, since resuming an interrupted removal needs it to
 * find the namespaces.
 */
function nextToEnd(
  features: Features,
  live: readonly ProcessRecord[],
  { holder, processes, started }: JournalSummary,
): readonly ProcessRecord[] {
  const turns = new Map([...started].map(([node, as]) => [processes.get(node)?.pid, stopOrder(features, as)]))
  const inPhase = (turn: number): readonly ProcessRecord[] =>
    live.filter(({ pid }) => turns.get(pid) === turn)
  const others = live.filter(({ pid }) => pid !== holder?.pid)
  return [inPhase(0), inPhase(1), others, live].find(group => group.length > 0) ?? []
}

/** Further time between SIGTERM and SIGKILL for each node of a shared process, in ms. */
const SHARED_NODE_MS = 100

/** Returns the time between SIGTERM and SIGKILL for each process of a lab, in ms. */
function timeoutIn(
  features: Features,
  { processes, started, sharedLives }: JournalSummary,
): (record: ProcessRecord) => number {
  const graces = new Map(
    [...started].map(([node, as]) => [processes.get(node)?.pid, graceMsOf(features, as)]),
  )
  for (const { process } of sharedLives.values())
    graces.set(process.pid, (graces.get(process.pid) ?? 0) + SHARED_NODE_MS)
  return ({ pid }) => TIMEOUT_MS + (graces.get(pid) ?? 0)
}

/**
 * Finds a lab's namespaces through the holder process, since their names are visible only inside its user namespace.
 */
function namespacesViaHolder(
  holder: ProcessRecord,
  directory: LabDirectory,
  names: readonly string[],
): string[] {
  if (!isAlive(holder) || !directory.exists) return []
  const folder = join(
    `/proc/${holder.pid}/root`,
    realpathSync(directory.path),
    basename(directory.ownNamespaces),
  )
  return names.flatMap(name => namespaceIdentity(netnsPath(name, folder)) ?? [])
}

/**
 * Removes processes, then links and namespaces, then files; nothing that does not bear the lab's mark. May be called
 * again after it was interrupted, and on a lab that is gone.
 * @param shim - not needed for a lab in a user namespace: its namespaces end with their processes
 * @param report - called with a description of each wait
 * @throws StackError `ERR_PERMISSION` for processes or namespaces that this user may not touch; the files then stay
 */
export async function removeLab(
  features: Features,
  directory: LabDirectory,
  shim: Shim | null,
  report?: (text: string) => void,
): Promise<Removal> {
  const { lab } = directory
  const summary = readSummary(directory.journal)
  await reportIfSlow(report, `the machines of ${lab} to end`, endLauncher(directory, summary.owner))
  // From outside the user namespace, a lab's namespaces look like empty files. They disappear with their processes.
  const outside = summary.holder !== null && !isInside()
  const site = outside ? null : siteOf(directory, summary, shim)
  const namespaces = new Set(
    outside
      ? namespacesViaHolder(summary.holder!, directory, summary.namespaces)
      : site === null
        ? []
        : ownNamespaces(site, summary.namespaces),
  )
  const findLive = (): ProcessRecord[] => liveProcesses(lab, summary, namespaces)
  const count = findLive().filter(record => !isHelperProcess(record)).length
  await removeContainers(directory, directory.readTopology()?.nodes.map(({ name }) => name) ?? [], report)
  if (summary.sharedLives.size > 0) announceRemoval(directory)
  const ended = endProcesses(() => nextToEnd(features, findLive(), summary), timeoutIn(features, summary))
  const left = await reportIfSlow(report, `${count} processes of ${lab} to end`, ended)
  if (left.length > 0) {
    throw new StackError(
      'ERR_PERMISSION',
      `cannot end the processes ${left.map(one => one.pid).join(', ')} of the lab ${lab}`,
      { hint: 'run the command as the user who brought the lab up' },
    )
  }
  const uplink = directory.readTopology()?.uplink
  const connected =
    summary.namespaces.find(name => name === outerNamespace(lab)) ?? (uplink && namespaceName(lab, uplink))
  const foreign = site === null ? [] : removeNamespaces(site, summary.namespaces.toReversed(), connected)
  if (!outside && shim !== null) removeNat(directory, shim)
  const failure = await releaseMachines(directory)
  directory.remove()
  if (failure !== undefined) throw failure
  return { processes: count, namespaces: summary.namespaces.length - foreign.length, foreign }
}

/** Lets shared processes leave their devices to the namespaces. */
function announceRemoval(directory: LabDirectory): void {
  try {
    using journal = new LabJournal(directory.journal)
    journal.write({ kind: 'removing' })
  } catch {
    // The disk is full, or the lab is another user's. The processes then only end more slowly.
  }
}

/** @returns null for a lab that has no namespaces */
function siteOf(directory: LabDirectory, summary: JournalSummary, shim: Shim | null): NamespaceSite | null {
  if (summary.id === null || summary.namespaces.length === 0) return null
  if (shim === null) {
    throw new StackError('ERR_SHIM_MISSING', 'removing namespaces needs the native addon', {
      hint: shimHint(),
    })
  }
  return {
    shim,
    directory: directory.namespaces(summary.holder !== null),
    mark: labMark(directory.lab, summary.id),
  }
}
