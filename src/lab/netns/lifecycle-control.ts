/** Ends, pauses and resumes one node: by signals in a process of its own, and by orders in a shared one. */
import { RESUME_SIGNAL } from '../../stack/machine/host.ts'
import { featureKeysOf, supervisorOf } from '../file/feature-settings.ts'
import type { ProcessRecord, SharedIncarnationRecord } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import {
  endProcesses,
  guardedPid,
  isAlive,
  isPaused,
  markedProcesses,
  signalProcess,
  supervisorPid,
} from '../state/marks.ts'
import { incarnationOf, stateOfIncarnation } from '../state/node-incarnation.ts'
import type { RunningLab } from './running-lab.ts'
import { PendingOrder, refuseStuck } from './shared/orders.ts'
import { refuseFrozen } from './shared/processes.ts'

/** Each action has taken effect when it returns. */
export interface NodeLifecycleControl {
  /** @throws StackError `ERR_BUSY` if the node cannot be ended or paused now */
  check(): void
  /** Ends the node in order, and kills it if that takes longer than `patienceMs`. */
  stop(patienceMs: number): Promise<void>
  /** Ends the node like a crash. Its guard resets its connections. */
  kill(): Promise<void>
  /** Ends the node and its guard, so that no peer is notified. */
  powerOff(): Promise<void>
  pause(): void
  resume(): void
}

/** @returns null if the node does not run */
export function lifecycleControl(lab: RunningLab, node: string): NodeLifecycleControl | null {
  const incarnation = incarnationOf(lab.summary(), node)
  if (incarnation === null || stateOfIncarnation(incarnation) === 'ended') return null
  if (incarnation.shared !== null) return orderControl(lab.directory, incarnation.shared)
  return signalControl(lab.site.mark, incarnation.process, isSupervised(lab, node))
}

/** False for a node that an interrupted change has dropped from the topology. */
const isSupervised = ({ features, topology }: RunningLab, node: string): boolean =>
  topology.nodes.some(
    one => one.name === node && supervisorOf(features, featureKeysOf(features, one)) !== undefined,
  )

function resumeProcess(record: ProcessRecord): void {
  signalProcess(record, RESUME_SIGNAL)
  signalProcess(record, 'SIGCONT')
}

async function endAll(records: readonly ProcessRecord[], graceMs = 0): Promise<void> {
  await endProcesses(() => records.filter(isAlive), graceMs)
}

function freeze(records: readonly ProcessRecord[]): void {
  for (const record of records) signalProcess(record, 'SIGSTOP')
}

/** @param hasChild - true for a supervisor, which runs the node in a child */
function signalControl(mark: string, process: ProcessRecord, hasChild: boolean): NodeLifecycleControl {
  const processTree = (): ProcessRecord[] =>
    hasChild
      ? [process, ...markedProcesses(mark).filter(one => supervisorPid(one) === process.pid)]
      : [process]
  return {
    check() {},
    stop: graceMs => endAll(processTree(), graceMs),
    kill: () => endAll(processTree()),
    async powerOff() {
      const records = processTree()
      // Stop the node first, or it would replace its killed guard.
      freeze(records)
      await endAll(markedProcesses(mark).filter(one => records.some(({ pid }) => pid === guardedPid(one))))
      await endAll(records)
    },
    pause: () => freeze(processTree()),
    resume: () => processTree().forEach(resumeProcess),
  }
}

function orderControl(directory: LabDirectory, incarnation: SharedIncarnationRecord): NodeLifecycleControl {
  const end = async (mode: 'kill' | 'power-off'): Promise<void> => {
    await new PendingOrder(directory, incarnation, mode).wait()
  }
  return {
    check() {
      refuseFrozen(incarnation.process, `${directory.lab}/${incarnation.node}`)
      refuseStuck(directory, incarnation)
    },
    async stop(graceMs) {
      if (!(await new PendingOrder(directory, incarnation, 'stop').wait(graceMs))) await end('kill')
    },
    kill: () => end('kill'),
    powerOff: () => end('power-off'),
    pause: () => new PendingOrder(directory, incarnation, 'pause').block(),
    resume() {
      // The status shows all nodes of a frozen process as paused, and `lab fault reset` must be able to resume them.
      if (isPaused(incarnation.process)) resumeProcess(incarnation.process)
      new PendingOrder(directory, incarnation, 'continue').block()
    },
  }
}
