/** Says why a process of a lab runs but does not answer, and what to do. */
import { cableState } from '../netns/cable.ts'
import { controlAnswers } from '../netns/health.ts'
import { logTail } from '../netns/node-process.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { FABRIC } from '../topology/topology.ts'

/** The stall monitor's report, unless the process has gone on since. */
function causeOf({ directory }: RunningLab, name: string): string {
  const lines = logTail(directory, name).matchAll(/^\S+ \w+ node\.(stalled|resumed|started): (.*)$/gm)
  const [, event, text] = [...lines].at(-1) ?? []
  return event === 'stalled' ? text! : 'it is overloaded, at a breakpoint, or in an endless loop of a module'
}

export const nodeSilence = (lab: RunningLab, node: string): string =>
  `does not answer: ${causeOf(lab, node)}; "putnext lab fault kill ${lab.name}/${node}" or "putnext lab down ${lab.name}" ends it`

/** @returns null unless the cable process runs and does not answer */
export async function cableSilence(lab: RunningLab): Promise<string | null> {
  if (cableState(lab) !== 'running' || (await controlAnswers(lab.directory.socket(FABRIC)))) return null
  const remedy = `"kill ${lab.summary().cable?.pid}" ends it, and "putnext lab fault reset --lab ${lab.name}" starts it again`
  return `the process that impairs links does not answer: ${causeOf(lab, FABRIC)}; ${remedy}`
}
