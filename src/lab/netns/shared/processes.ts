/**
 * Starts and ends the shared processes of a lab on this machine, and places nodes in them.
 *
 * A node that starts goes to the process with the fewest nodes, and returns to that process after a fault. A process
 * stays as long as it has a node, even a stopped one.
 */
import { randomBytes } from 'node:crypto'
import { statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { enterArgv } from '../../../stack/host/enter.ts'
import { compiledFile } from '../../../stack/host/package-path.ts'
import { endText, readProcessEnd, shareEnd } from '../../../stack/host/process/process-end.ts'
import { BOARD_VARIABLE } from '../../../stack/machine/host.ts'
import type { JournalSummary, LabJournal, SharedProcessRecord } from '../../state/journal.ts'
import { endProcesses, isAlive, isPaused, spawnCommand } from '../../state/marks.ts'
import { nodesHere } from '../../topology/placement.ts'
import { FABRIC, type LabNode } from '../../topology/topology.ts'
import {
  beginLife,
  cannotStart,
  configOf,
  type LabProcessContext,
  nodeStart,
  type StartedNode,
} from '../node-process.ts'
import { checkOpenFiles } from './open-files.ts'
import { sendOrder } from './orders.ts'
import { sharedProcessesMax, sharesProcess } from './sharing.ts'

const newId = (): string => randomBytes(6).toString('hex')

function startProcess(
  { directory, site, topology }: LabProcessContext,
  journal: LabJournal,
): SharedProcessRecord {
  // A name is never used again, so the record of a dead process stays for the nodes that died with it.
  const name = `${FABRIC}.shared-${newId()}`
  const args = [directory.lab, resolve(dirname(directory.path)), name, resolve(site.directory)]
  // Its orders follow this offset of the journal.
  args.push(String(statSync(directory.journal).size))
  if (topology.shareModules) args.push('modules')
  // In an empty network namespace, a socket that is opened by mistake reaches neither the host nor a node.
  const command = [...enterArgv(['network']), process.execPath, compiledFile('lab/shared.js'), ...args]
  const env = { [BOARD_VARIABLE]: directory.loadBoard }
  const { record } = spawnCommand(site.mark, command, directory.log(name), env)
  if (record === null) throw cannotStart('a shared process')
  journal.write({ kind: 'shared', name, ...record })
  return { name, ...record }
}

/** Starts the processes of a new lab, so that they load their code while the namespaces are made. */
export function startSharedEarly(context: LabProcessContext, journal: LabJournal): void {
  const { topology } = context
  checkOpenFiles(context)
  let missing = sharedProcessesMax(topology)
  for (const node of nodesHere(topology)) {
    if (missing === 0) return
    if (node.kind === 'linux' || !sharesProcess(context.features, topology, node, configOf(context, node)))
      continue
    startProcess(context, journal)
    missing--
  }
}

/** @throws StackError `ERR_BUSY` if a signal has stopped the process, which then obeys no order */
export function refuseFrozen(process: SharedProcessRecord, node: string): void {
  if (!isPaused(process)) return
  throw new StackError('ERR_BUSY', `the shared process ${process.pid} of ${node} was stopped by a signal`, {
    hint: `resume all its nodes with: kill -CONT ${process.pid}`,
  })
}

/** Ends the shared processes that have no nodes. A stopped node keeps its place. */
export async function endUnused({ sharedProcesses, sharedLives }: JournalSummary): Promise<void> {
  const used = new Set([...sharedLives.values()].map(({ process }) => process.name))
  const unused = [...sharedProcesses.values()].filter(({ name }) => !used.has(name))
  await endProcesses(() => unused.filter(isAlive))
}

export class SharedProcesses {
  private readonly context: LabProcessContext
  private readonly summary: JournalSummary
  /** The number of nodes in each process that runs. */
  private readonly counts: Map<SharedProcessRecord, number>

  constructor(context: LabProcessContext, summary: JournalSummary) {
    this.context = context
    this.summary = summary
    this.counts = new Map([...summary.sharedProcesses.values()].filter(isAlive).map(one => [one, 0]))
    for (const node of summary.sharedLives.keys()) {
      const process = this.runningProcessOf(node)
      if (process !== undefined) this.counts.set(process, this.counts.get(process)! + 1)
    }
  }

  private runningProcessOf(node: string): SharedProcessRecord | undefined {
    const name = this.summary.sharedLives.get(node)?.process.name
    return [...this.counts.keys()].find(process => process.name === name)
  }

  /** Starts a node whose file is written. @throws StackError `ERR_HOST`, `ERR_BUSY` */
  start(journal: LabJournal, node: LabNode): StartedNode {
    const { directory } = this.context
    const process = this.processFor(journal, node)
    refuseFrozen(process, `${directory.lab}/${node.name}`)
    const log = directory.log(node.name)
    beginLife(directory, journal, node)
    shareEnd(directory.log(process.name), log)
    sendOrder(journal, { id: newId(), node: node.name, process }, 'start')
    journal.write({ kind: 'started', node: node.name, as: nodeStart(this.context.features, node) })
    const ended = async (): Promise<string | null> => {
      const hasDied = !isAlive(process)
      const end = await readProcessEnd(log)
      return hasDied || end !== null ? endText(end) : null
    }
    return { record: { pid: process.pid, startTime: process.startTime }, ended }
  }

  /** A node returns to its earlier process. Any other node gets the process with the fewest nodes. */
  private processFor(journal: LabJournal, node: LabNode): SharedProcessRecord {
    const { counts, context } = this
    const earlier = this.runningProcessOf(node.name)
    if (earlier !== undefined) return earlier
    if (counts.size < sharedProcessesMax(context.topology) && ![...counts.values()].includes(0))
      counts.set(startProcess(context, journal), 0)
    // The newest wins a tie, so that the nodes of a dead process come together again in its successor.
    const [process, count] = [...counts].reduce((least, one) => (one[1] <= least[1] ? one : least))
    counts.set(process, count + 1)
    return process
  }
}
