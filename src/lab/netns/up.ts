/** Brings a lab up in namespaces: all of it or nothing. */

import { randomBytes } from 'node:crypto'
import { dirname } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { callGuarded } from '../../stack/base/rethrow.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { loadShim, type Shim } from '../../stack/host/shim.ts'
import { stepThrough } from '../base/long-work.ts'
import { explainIfDiskFull } from '../state/disk-full.ts'
import {
  JOURNAL_VERSION,
  type JournalEntry,
  type JournalHook,
  LabJournal,
  readSummary,
} from '../state/journal.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { removeEndNote } from '../state/launcher-state.ts'
import { isAlive, labMark, recordOf } from '../state/marks.ts'
import { refuseOldLab } from '../state/old-lab.ts'
import { endsHere, isSpread, nodesHere } from '../topology/placement.ts'
import type { Topology } from '../topology/topology.ts'
import { updateCable } from './cable.ts'
import { setFlowHashes } from './flow-hash.ts'
import { acceptRoutes, setRoutes } from './kernel-routes.ts'
import { makeKernelObjects } from './make-kernel-objects.ts'
import { type LabProcessContext, startHolder, startTrimmer } from './node-process.ts'
import { writePortFaults } from './port-faults.ts'
import { accessFor, checkHolder, isInside } from './privileges.ts'
import { isOrphaned } from './prune.ts'
import { removeLab } from './remove.ts'
import { startRouter } from './router-state.ts'
import { RunningLab } from './running-lab.ts'
import { startSharedEarly } from './shared/processes.ts'
import { startNodes } from './start-nodes.ts'
import { makeUplink, withUplink } from './uplink.ts'
import { kernelObjectsOf } from './wanted-kernel-objects.ts'
import { forThisKernel } from './without-ipv6.ts'

export interface UpOptions {
  readonly shim: Shim
  /** Overrides the state directory. */
  readonly state?: string
  /** This process is in a user namespace created for the lab, which must outlive the process. */
  readonly inUserNamespace?: boolean
  /** Receives progress messages, one line each. */
  readonly say?: (text: string) => void
  /** Receives the reasons for which a part of the lab will not work as usual. Default: `say`. */
  readonly warn?: (text: string) => void
  /** When aborted, the partial lab is removed and the call throws the signal's reason. */
  readonly signal?: AbortSignal
  /**
   * Called when the links exist, before the first node starts. A lab on several machines opens its tunnels here, so that
   * the nodes' first packets arrive. If it throws, the lab is removed.
   */
  readonly beforeNodes?: (lab: RunningLab) => Promise<void>
  /** The lab is meant to end with this process, so `lab prune` removes it if it stays behind. @internal */
  readonly isHeld?: boolean
  /** For tests: see {@link JournalHook}. */
  readonly onJournal?: JournalHook
  /** How long one node may take from its own start until it is healthy. */
  readonly healthTimeoutMs?: number
}

/** Completes the options of a program, which unlike a command has not checked its privileges. */
function withShim(topology: Topology, options: Partial<UpOptions>): UpOptions {
  const { shim } = options
  if (shim !== undefined) return { ...options, shim }
  if (topology.mode !== 'netns')
    throw new StackError('ERR_NOT_SUPPORTED', `bringUp cannot start a lab in mode ${topology.mode}`, {
      hint: 'startLab starts a lab in any mode',
    })
  if (accessFor(topology).mode !== 'direct')
    throw new StackError('ERR_PERMISSION', 'bringUp needs the privileges of root', {
      hint: 'startLab and "putnext lab up" work without them',
    })
  return { inUserNamespace: isInside(), ...options, shim: loadShim() }
}

const SILENT = (): void => {}

/**
 * Starts a lab in network namespaces. If any step fails, it removes everything that it has created. It needs root, and
 * the lab stays until `putnext lab down`. For a lab that ends with its program, use `startLab`.
 * @returns `already` if this exact lab is already up and nothing was done
 * @throws StackError if the host refuses an operation or a node does not come up
 */
export async function bringUp(
  features: Features,
  requested: Topology,
  given: Partial<UpOptions> = {},
): Promise<'up' | 'already'> {
  const options = withShim(requested, given)
  const topology = withUplink(forThisKernel(requested, options.say), options.inUserNamespace)
  const directory = new LabDirectory(topology.name, options.state)
  const owner = recordOf(process.pid)!
  const id = randomBytes(8).toString('hex')
  const first: JournalEntry = {
    kind: 'lab',
    version: JOURNAL_VERSION,
    name: topology.name,
    id,
    ...owner,
    ...(options.isHeld && { isHeld: true }),
  }
  while (!directory.claim(first, owner))
    if (await alreadyUp(features, directory, topology, options)) return 'already'
  removeEndNote(directory)
  using journal = new LabJournal(directory.journal, options.onJournal)
  try {
    options.onJournal?.(first)
    await makeLab(features, { directory, journal, id, topology }, options)
    options.signal?.throwIfAborted()
    journal.write({ kind: 'up' })
    return 'up'
  } catch (error) {
    const failure = explainIfDiskFull(dirname(directory.path), error)
    // `say` may be the cause of the failure, and must not prevent the rollback too.
    const report = (text: string): void => callGuarded(() => options.say?.(text))
    report('rolling back')
    await removeLab(features, directory, options.shim, report)
    throw failure
  }
}

/**
 * Handles a lab name that is taken. Removes a dead command's leftovers; throws for a different lab or a running
 * command.
 * @returns true if this same lab is already up
 */
export async function alreadyUp(
  features: Features,
  directory: LabDirectory,
  topology: Topology,
  options: { readonly shim: Shim | null; readonly say?: (text: string) => void },
): Promise<boolean> {
  const summary = readSummary(directory.journal)
  const running = directory.readTopology()
  const { name } = topology
  const remove = async (description: string): Promise<false> => {
    options.say?.(`removing ${description}`)
    await removeLab(features, directory, options.shim, options.say)
    return false
  }
  if (!summary.up) {
    if (summary.owner !== null && isAlive(summary.owner))
      throw new StackError('ERR_BUSY', `the lab ${name} is being brought up by process ${summary.owner.pid}`)
    return await remove(`what is left of an earlier ${name} that did not come up`)
  }
  if (isSpread(running) && !isAlive(summary.owner!))
    return await remove(`what is left of an earlier ${name} that has lost its launcher`)
  if (isOrphaned(summary)) return await remove(`an earlier ${name} whose program has died`)
  await refuseOldLab(directory, running)
  if (isSpread(running) || isSpread(topology))
    throw new StackError(
      'ERR_ALREADY',
      `a lab ${name} is up, from another file or with other machines or options`,
      {
        hint: `"lab down ${name}" removes it; --name gives this lab another name`,
      },
    )
  checkHolder(name, summary.holder)
  if (!summary.isWhole)
    throw new StackError('ERR_ALREADY', `the lab ${name} was only partly reconfigured`, {
      hint: `"lab up --reconfigure" finishes the change; "lab down ${name}" removes it`,
    })
  if (isDeepStrictEqual({ ...running, ignored: [] }, { ...topology, ignored: [] })) return true
  const unshared = { shareProcesses: 0, shareModules: false }
  if (isDeepStrictEqual({ ...running, ...unshared }, { ...topology, ...unshared }))
    throw new StackError('ERR_ALREADY', `the lab ${name} is up, but shares its processes differently`, {
      hint: 'repeat the "shareProcesses", "shareModules" or --share-processes of its start; --reconfigure restarts its stacks',
    })
  throw new StackError('ERR_ALREADY', `a lab ${name} is up, from another file or another version of it`, {
    hint: `"lab up --reconfigure" changes it to match this file; "lab down ${name}" removes it`,
  })
}

interface BringUpContext {
  readonly directory: LabDirectory
  readonly journal: LabJournal
  readonly id: string
  readonly topology: Topology
}

async function makeLab(
  features: Features,
  { directory, journal, id, topology }: BringUpContext,
  options: UpOptions,
): Promise<void> {
  const { signal } = options
  const { say = SILENT, warn = say } = options
  const mark = labMark(topology.name, id)
  directory.writeTopology(topology)
  const kernelObjects = kernelObjectsOf(topology)
  if (topology.nodes.some(({ kind }) => kind !== 'linux')) directory.makeMemory()
  if (
    kernelObjects.some(kernelObject => kernelObject.kind === 'pair' && kernelObject.hasMemory) &&
    !directory.hasMemory
  )
    warn(`cannot make ${directory.memory}, so large frames go through the devices, which is slower`)
  const inUserNamespace = options.inUserNamespace === true
  if (inUserNamespace) startHolder(journal, mark)
  startTrimmer(directory, mark)
  const site = { shim: options.shim, directory: directory.namespaces(inUserNamespace), mark }
  startSharedEarly({ features, site, directory, topology, memoryIds: new Map() }, journal)
  await makeKernelObjects(site, journal, kernelObjects, options)
  const nodes = nodesHere(topology)
  const links = topology.links.filter(link => endsHere(topology, link).length > 0)
  setFlowHashes(site, topology, warn)
  await stepThrough(nodes, 'nodes have their routes', options, node => setRoutes(site, topology, node))
  const namespaces = kernelObjects.filter(({ kind }) => kind === 'namespace')
  say(`made ${counted(namespaces.length, 'namespace')} and ${counted(links.length, 'link')}`)
  const { memories: memoryIds } = readSummary(directory.journal)
  const context: LabProcessContext = { features, site, directory, topology, memoryIds }
  const lab = new RunningLab(features, topology.name, options.shim, options.state, true)
  await makeUplink(lab, warn)
  await updateCable(lab)
  writePortFaults(lab, () => ({ links: topology.links, cuts: [], partition: null, nodes: {} }))
  await options.beforeNodes?.(lab)
  await startNodes(context, journal, { say, signal, healthTimeoutMs: options.healthTimeoutMs })
  for (const { name, kind, exec, host } of nodes)
    if (kind === 'linux' && (exec.length > 0 || host !== undefined)) acceptRoutes(lab, name)
  await startRouter(lab)
}
