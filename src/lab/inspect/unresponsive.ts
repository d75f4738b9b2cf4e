/** Says why a process of a lab runs but does not answer, and what to do. */
import { formatNodeExit } from '../../node/base/dead-node.ts'
import type { ProcessEnd } from '../../stack/host/process/process-end.ts'
import { cableState } from '../netns/cable.ts'
import { controlAnswers } from '../netns/health.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { stuckHint } from '../netns/shared/orders.ts'
import type { SharedIncarnationRecord } from '../state/journal.ts'
import { loggedCrash, loggedStall } from '../state/logged-failures.ts'
import { isAlive, isPaused } from '../state/marks.ts'
import { FABRIC } from '../topology/topology.ts'

const causeOf = ({ directory }: RunningLab, name: string): string =>
  loggedStall(directory, name) ?? 'it is overloaded, at a breakpoint, or in an endless loop of a module'

export function unresponsiveNodeText(lab: RunningLab, node: string): string {
  const pid = lab.summary().sharedLives.get(node)?.process.pid
  if (pid !== undefined) {
    const cause = loggedStall(lab.directory, node) ?? 'its shared process is overloaded or hangs'
    return `does not answer: ${cause}; ${stuckHint(lab.name, pid)}`
  }
  return `does not answer: ${causeOf(lab, node)}; "putnext lab fault kill ${lab.name}/${node}" or "putnext lab down ${lab.name}" ends it`
}

/** Says which error has ended a node in a shared process, or what has happened to that process. @returns null if neither */
export function sharedProblem(
  lab: RunningLab,
  { node, process, state }: SharedIncarnationRecord,
  end: ProcessEnd | null,
): string | null {
  if (state === 'ended') {
    const crash = loggedCrash(lab.directory, node)
    return crash && `${crash}; it ${formatNodeExit(`${lab.name}/${node}`, end)}`
  }
  if (!isAlive(process))
    return `${formatNodeExit(`${lab.name}/${node}`, end)}; its whole shared process has ended`
  if (!isPaused(process)) return null
  return `its shared process was stopped by a signal; "putnext lab fault continue ${lab.name}/${node}" resumes that process`
}

/** @returns null unless the cable process runs and does not answer */
export async function unresponsiveCableText(lab: RunningLab): Promise<string | null> {
  if (cableState(lab) !== 'running' || (await controlAnswers(lab.directory.socket(FABRIC)))) return null
  const remedy = `"kill ${lab.summary().cable?.pid}" ends it, and "putnext lab fault reset --lab ${lab.name}" starts it again`
  return `the process that impairs links does not answer: ${causeOf(lab, FABRIC)}; ${remedy}`
}
