/** Holds a lab in namespaces, or in the keeper's own process. Each function resolves to the lab's last verdict. */
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { goneVerdict } from '../../stack/base/verdict-rules.ts'
import { loadShim, tryShim } from '../../stack/host/shim.ts'
import type { InprocLab } from '../inproc/inproc-lab.ts'
import type { LabHandle } from '../kinds/lab-handle.ts'
import { openLab } from '../kinds/open-lab.ts'
import { isInside } from '../netns/privileges.ts'
import { removeLab } from '../netns/remove.ts'
import { bringUp } from '../netns/up.ts'
import type { PlayedLab } from '../play/play.ts'
import { playedInProcess } from '../play/played-in-process.ts'
import { withEvents } from '../topology/ignored.ts'
import type { LabEvent, Topology } from '../topology/topology.ts'
import type { HeldLab, HoldSteps } from './held-lab.ts'

/** @param playCount - above 0 if the lab may have been used before */
function playing(
  topology: Topology,
  labFor: () => PlayedLab,
  playCount = 0,
): Pick<HeldLab, 'play' | 'noteFault'> {
  let isPlaying = false
  const faults = new Map<string, LabEvent>()
  const play: HeldLab['play'] = async (events, signal) => {
    const { playableEvents, playEvents } = await import('../play/play.ts')
    const asked = withEvents(topology, events)
    playableEvents(asked)
    if (isPlaying)
      throw new StackError('ERR_BUSY', `the lab ${topology.name} is playing events already`, {
        hint: 'give all events to one play(), or await the first',
      })
    isPlaying = true
    try {
      const lab = { ...labFor(), wasUp: playCount++ > 0, ownFaults: [...faults.values()] }
      return await playEvents(asked, lab, () => {}, signal)
    } finally {
      isPlaying = false
    }
  }
  const noteFault = (event: LabEvent): void => {
    if (event.action === 'reset') faults.clear()
    else faults.set([event.action, ...event.targets].join(' '), event)
  }
  return { play, noteFault }
}

export async function holdInNamespaces(
  topology: Topology,
  { signal, warn, use }: HoldSteps,
): Promise<Verdict> {
  const { name } = topology
  const shim = loadShim()
  if (
    (await bringUp(topology, { shim, inUserNamespace: isInside(), isHeld: true, warn, signal })) === 'already'
  )
    throw new StackError('ERR_ALREADY', `a lab ${name} is up`, {
      hint: `leave out the option "name", or run: putnext lab down ${name}`,
    })
  const lab = await openLab(name)
  const held = heldAsItIs(lab, 0)
  try {
    return await useToEnd(lab, held, use)
  } finally {
    if (held.refusal('hold') === null) await removeLab(lab.directory, shim)
  }
}

/** Uses a lab that another process has started, and leaves it up. */
export async function holdAttached({ name }: Topology, { use }: HoldSteps): Promise<Verdict> {
  const lab = await openLab(name)
  return await useToEnd(lab, heldAsItIs(lab, 1), use)
}

async function useToEnd(lab: LabHandle, held: HeldLab, use: HoldSteps['use']): Promise<Verdict> {
  await use(held)
  return held.refusal('verdict') === null ? await lab.verdict() : goneVerdict(Date.now())
}

/** For a lab whose nodes run in other processes. */
function heldAsItIs(lab: LabHandle, playCount: number): HeldLab {
  const { id } = lab.summary()
  const labFor = (): PlayedLab => {
    const running = lab.namespaces()
    if (running === null)
      throw new StackError(
        'ERR_NOT_SUPPORTED',
        'only the program that started a lab in one process can play',
        {
          hint: "use fault(), or start the lab with the mode 'netns'",
        },
      )
    return { running }
  }
  // After a `lab down`, the name may belong to another lab.
  const refusal = (): StackError | null =>
    lab.summary().id === id
      ? null
      : new StackError('ERR_HANGUP', `the lab ${lab.name} was removed by another command`)
  return { ...playing(lab.topology, labFor, playCount), refusal }
}

export async function holdInProcess(topology: Topology, { use }: HoldSteps): Promise<Verdict> {
  const { runInForeground } = await import('../inproc/inproc-foreground.ts')
  let started!: InprocLab
  const onUp = (lab: InprocLab): Promise<void> => {
    started = lab
    return use({ ...playing(topology, () => playedInProcess(lab)), refusal: () => null })
  }
  // A node in this process gets its port for programs only at its start, and the caller may ask for any node's sockets.
  const ipc = tryShim() !== null
  const nodes = topology.nodes.map(node => ({ ...node, ipc: node.ipc || (ipc && node.kind !== 'switch') }))
  await runInForeground({ ...topology, nodes }, { say: () => {}, signal: AbortSignal.abort(), onUp })
  return started.verdict()
}
