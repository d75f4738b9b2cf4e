/** Holds a lab in namespaces, or in the owner's own process. Each function resolves to the lab's last verdict. */

import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { exitedVerdict } from '../../stack/base/verdict-rules.ts'
import { loadShim, tryShim } from '../../stack/host/shim.ts'
import type { InprocLab } from '../inproc/inproc-lab.ts'
import { LabInOneProcess } from '../kinds/in-one-process.ts'
import type { LabHandle } from '../kinds/lab-handle.ts'
import { openLab } from '../kinds/open-lab.ts'
import { isInside } from '../netns/privileges.ts'
import { removeLab } from '../netns/remove.ts'
import { bringUp } from '../netns/up.ts'
import type { PlayedLab } from '../play/play.ts'
import { playedInProcess } from '../play/played-in-process.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import type { Topology } from '../topology/topology.ts'

/** The owner's signal and callbacks for the function that starts and holds its lab. */
export interface HoldSteps {
  /** Aborts the start. */
  readonly signal: AbortSignal
  warn(text: string): void
  /** Called when the lab is up. The lab is removed when the promise settles. */
  use(lab: LabHandle): Promise<void>
}

export async function holdInNamespaces(
  features: Features,
  topology: Topology,
  { signal, warn, use }: HoldSteps,
): Promise<Verdict> {
  const { name } = topology
  const shim = loadShim()
  if (
    (await bringUp(features, topology, { shim, inUserNamespace: isInside(), isHeld: true, warn, signal })) ===
    'already'
  )
    throw new StackError('ERR_ALREADY', `a lab ${name} is up`, {
      hint: `leave out the option "name", or run: putnext lab down ${name}`,
    })
  const lab = await openLab(features, name)
  lab.isFresh = true
  try {
    return await useToEnd(lab, use)
  } finally {
    if (lab.refusal('hold') === null) await removeLab(features, lab.directory, shim)
  }
}

/** Uses a lab that another process has started, and leaves it up. */
export async function holdAttached(
  features: Features,
  { name }: Topology,
  { use }: HoldSteps,
): Promise<Verdict> {
  return await useToEnd(await openLab(features, name), use)
}

async function useToEnd(lab: LabHandle, use: HoldSteps['use']): Promise<Verdict> {
  await use(lab)
  return lab.refusal('verdict') === null ? await lab.verdict() : exitedVerdict(Date.now())
}

/** A lab whose nodes run in the owner, which can therefore play in it. */
class LabInOwner extends LabInOneProcess {
  override isFresh = true
  private readonly lab: InprocLab

  constructor(topology: Topology, lab: InprocLab) {
    super(lab.features, new LabDirectory(topology.name), topology)
    this.lab = lab
  }

  protected override played(): PlayedLab {
    return playedInProcess(this.lab)
  }
}

export async function holdInProcess(
  features: Features,
  topology: Topology,
  { use }: HoldSteps,
): Promise<Verdict> {
  const { runInForeground } = await import('../inproc/inproc-foreground.ts')
  let started!: InprocLab
  const onUp = (lab: InprocLab): Promise<void> => {
    started = lab
    return use(new LabInOwner(topology, lab))
  }
  // A node in this process gets its port for programs only at its start, and the caller may ask for any node's sockets.
  const ipc = tryShim() !== null
  const nodes = topology.nodes.map(node => ({ ...node, ipc: node.ipc || (ipc && node.kind !== 'switch') }))
  await runInForeground(
    features,
    { ...topology, nodes },
    { say: () => {}, signal: AbortSignal.abort(), onUp },
  )
  return started.verdict()
}
