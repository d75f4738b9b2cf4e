/** Starts a lab of any mode in its keeper, holds it for a while, and removes it. */
import { StackError } from '../../stack/base/errors.ts'
import { loadShim, tryShim } from '../../stack/host/shim.ts'
import type { LabSource } from '../file/lab-file.ts'
import { checkOwnOptions } from '../inspect/own-options.ts'
import { isInside } from '../netns/privileges.ts'
import { removeLab } from '../netns/remove.ts'
import { bringUp } from '../netns/up.ts'
import { readJournal, summarize } from '../state/journal.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import type { LabMode, Topology } from '../topology/topology.ts'

export interface HoldRequest {
  readonly source: LabSource
  readonly topology: Topology
}

export interface HoldSteps {
  /** Aborts the start. */
  readonly signal: AbortSignal
  warn(text: string): void
  /** Called when the lab is up. The lab is removed when the promise settles. */
  use(): Promise<void>
}

const SILENT = (): void => {}

async function holdInNamespaces(topology: Topology, { signal, warn, use }: HoldSteps): Promise<void> {
  const shim = loadShim()
  const directory = new LabDirectory(topology.name)
  const idNow = (): string | null => summarize(readJournal(directory.journal)).id
  if ((await bringUp(topology, { shim, inUserNamespace: isInside(), warn, signal })) === 'already')
    throw new StackError('ERR_ALREADY', `a lab ${topology.name} is up`, {
      hint: `leave out the option "name", or run: putnext lab down ${topology.name}`,
    })
  const id = idNow()
  try {
    await use()
  } finally {
    // After a `lab down`, the name may belong to another lab.
    if (idNow() === id) await removeLab(directory, shim)
  }
}

async function holdInProcess(topology: Topology, { use }: HoldSteps): Promise<void> {
  const { runInForeground } = await import('../inproc/inproc-foreground.ts')
  // A node in this process gets its port for programs only at its start, and the caller may ask for any node's sockets.
  const ipc = tryShim() !== null
  const nodes = topology.nodes.map(node => ({ ...node, ipc: node.ipc || (ipc && node.kind !== 'switch') }))
  await runInForeground({ ...topology, nodes }, { say: SILENT, signal: AbortSignal.abort(), onUp: use })
}

async function holdSimulation(): Promise<void> {
  throw new StackError('ERR_NOT_SUPPORTED', 'startLab cannot run a simulation')
}

const HOLDERS: Readonly<Record<LabMode, (topology: Topology, steps: HoldSteps) => Promise<void>>> = {
  netns: holdInNamespaces,
  inproc: holdInProcess,
  sim: holdSimulation,
}

export async function holdLab({ source, topology }: HoldRequest, steps: HoldSteps): Promise<void> {
  await checkOwnOptions(source, topology)
  steps.signal.throwIfAborted()
  await HOLDERS[topology.mode](topology, steps)
}
