/** The external interface of a single-process lab: its folder, its control sockets and its shutdown. */
import { randomBytes } from 'node:crypto'
import type { Server } from 'node:http'
import type { Features } from '../../node/features.ts'
import { blameModules } from '../../node/modules/stray-faults.ts'
import { anyAborted } from '../../stack/base/delay.ts'
import { StackError } from '../../stack/base/errors.ts'
import { UncaughtListener } from '../../stack/host/process/uncaught.ts'
import { LabJournal, readSummary } from '../state/journal.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { endProcesses, isAlive, recordOf, signalAll, TIMEOUT_MS } from '../state/marks.ts'
import { outsidePrograms } from '../state/outside-programs.ts'
import { spawnedProblem, startedBy, startSpawned } from '../state/spawned-programs.ts'
import { isInOneProcess, type Topology } from '../topology/topology.ts'
import { InprocLab, type InprocOptions } from './inproc-lab.ts'
import { WHOLE_LAB } from './lab-client.ts'
import { type LiveLab, openLabPort } from './lab-port.ts'
import type { LabWatch } from './lab-watch.ts'
import { forwardPorts, type NodePorts } from './node-ports.ts'

export interface ForegroundOptions {
  readonly say: (text: string) => void
  /** Aborted to stop the lab. */
  readonly signal: AbortSignal
  readonly state?: string
  /** A watch that is followed from the lab's start. */
  readonly watch?: LabWatch
  /** Called when the lab is up. The lab stays until a returned promise settles. */
  readonly onUp?: (lab: InprocLab) => unknown
}

/** Where a lab in one process can be found. */
export interface LabSite {
  readonly sockets: NonNullable<InprocOptions['sockets']>
  /** Makes the running lab reachable for other commands. */
  up(lab: LiveLab): Promise<void>
}

/**
 * Runs a lab until it is asked to end.
 * @returns whether all memory was freed
 * @throws StackError `ERR_ALREADY` if a lab of that name is up
 */
export function runInForeground(
  features: Features,
  topology: Topology,
  options: ForegroundOptions,
): Promise<boolean> {
  const { say, signal, watch } = options
  return withSite(topology, options, async site => {
    const directory = new LabDirectory(topology.name, options.state)
    const programs = programsOf(directory)
    const lab = await InprocLab.open(features, topology, { say, watch, sockets: site.sockets, programs })
    const opened = new Map<string, NodePorts>()
    lab.onNodeStarted = node => opened.get(node.name)?.started(node)
    try {
      for (const node of topology.nodes) opened.set(node.name, await forwardPorts(lab, directory, node))
      await site.up(lab)
      await options.onUp?.(lab)
      await untilAborted(signal)
    } catch (error) {
      await lab.close()
      throw error
    } finally {
      for (const ports of opened.values()) ports.close()
    }
    const isLeakFree = await lab.close()
    say(`the lab ${topology.name} is gone${isLeakFree ? '' : '; not all of its memory was freed'}`)
    return isLeakFree
  })
}

const programsOf = (directory: LabDirectory): NonNullable<InprocOptions['programs']> => ({
  setPaused: (node, isPaused) =>
    signalAll(outsidePrograms(directory, node), isPaused ? 'SIGSTOP' : 'SIGCONT'),
  async end(node, isOrderly) {
    await endProcesses(outsidePrograms(directory, node, true), isOrderly ? TIMEOUT_MS : 0)
  },
  isMissing: node => spawnedProblem(directory, node) !== null,
  startAfter: events => startSpawned(directory, startedBy(events)),
})

/**
 * Creates a lab's folder, and removes it after `run` ends.
 * @throws StackError `ERR_ALREADY` if a lab of that name is up
 */
export async function withSite<T>(
  topology: Topology,
  options: Omit<ForegroundOptions, 'signal'>,
  run: (site: LabSite) => Promise<T>,
): Promise<T> {
  const directory = new LabDirectory(topology.name, options.state)
  const owner = recordOf(process.pid)!
  const id = randomBytes(8).toString('hex')
  const first = { kind: 'lab', name: topology.name, id, ...owner } as const
  while (!directory.claim(first, owner)) takeOver(directory)
  const journal = new LabJournal(directory.journal)
  const ports: Server[] = []
  const faults = new UncaughtListener(blameModules)
  const up = async (lab: LiveLab): Promise<void> => {
    lab.certifier?.onUp(directory)
    ports.push(await openLabPort(lab, directory))
    journal.write({ kind: 'up' })
    options.say(`the lab ${topology.name} is up in this process; Ctrl-C takes it down`)
  }
  // For an end without an orderly shutdown: a second signal, or one for a stalled lab.
  const remove = (): void => directory.remove()
  process.once('exit', remove)
  try {
    directory.writeTopology(topology)
    journal.write({ kind: 'pid', node: WHOLE_LAB, ...owner })
    return await run({ sockets: node => ({ ...directory.sockets(node), log: directory.log(node) }), up })
  } finally {
    faults.detach()
    for (const port of ports) port.close().closeAllConnections()
    journal.close()
    process.off('exit', remove)
    remove()
  }
}

/** Takes over the folder of a dead single-process lab, which leaves only files behind. */
function takeOver(directory: LabDirectory): void {
  const summary = readSummary(directory.journal)
  const dead = isInOneProcess(directory.readTopology()) && !(summary.owner !== null && isAlive(summary.owner))
  if (!dead) {
    throw new StackError('ERR_ALREADY', `a lab ${directory.lab} already exists`, {
      hint: `take it down first: putnext lab down ${directory.lab}`,
    })
  }
  directory.remove()
}

/** Waits for the abort signal, keeping the event loop alive while the lab is idle. */
export async function untilAborted(signal: AbortSignal): Promise<void> {
  const alive = setInterval(() => {}, 60_000)
  await anyAborted(signal)
  clearInterval(alive)
}
