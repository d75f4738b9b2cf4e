/** Kills, starts, pauses and resumes the nodes of a running lab. */

import { hostNowUs } from '../../node/watch/host-clock.ts'
import { StackError } from '../../stack/base/errors.ts'
import { RESUME_SIGNAL } from '../../stack/machine/host.ts'
import { graceMsOf } from '../file/dependencies.ts'
import { pluginKeysOf, supervisorOf } from '../file/plugin-settings.ts'
import { openHostPorts } from '../state/host-ports.ts'
import type { ProcessRecord } from '../state/journal.ts'
import {
  endProcesses,
  guardedBy,
  isAlive,
  isPaused,
  keptBy,
  markedProcesses,
  PATIENCE_MS,
  signalProcess,
} from '../state/marks.ts'
import type { LabNode } from '../topology/topology.ts'
import { HEALTH_TIMEOUT_MS, untilHealthy } from './health.ts'
import { signalHost, startHostAgain, stopHost } from './hosts/life.ts'
import { hostState } from './hosts/state.ts'
import { startDespiteCuts } from './link-faults.ts'
import { asImpairedNow } from './live-impairments.ts'
import { prepareNode, type StartedNode, startNode } from './node-process.ts'
import type { RunningLab } from './running-lab.ts'
import { saveVerdict } from './verdicts.ts'

const notRunning = (lab: RunningLab, name: string): StackError =>
  new StackError('ERR_NOT_FOUND', `the node ${name} of ${lab.name} does not run`, {
    hint: `start it with: putnext lab fault start ${lab.name}/${name}`,
  })

/** @throws StackError `ERR_NOT_FOUND` for a kernel host that is stopped */
function isRunningHost(lab: RunningLab, name: string): boolean {
  if (lab.node(name).kind !== 'linux') return false
  if (lab.summary().stopped.has(name)) throw notRunning(lab, name)
  return true
}

/** The node's process, and the child in which a supervisor may run the node. */
function processesOf(lab: RunningLab, node: LabNode): ProcessRecord[] {
  const record = lab.process(node.name)
  if (record === null) throw notRunning(lab, node.name)
  if (supervisorOf(pluginKeysOf(node)) === undefined) return [record]
  return [record, ...markedProcesses(lab.place.site.mark).filter(one => keptBy(one) === record.pid)]
}

/**
 * Ends a node gracefully, or kills it like a crash, in which case its guard process resets its connections.
 * @param orderly - send SIGTERM first, and SIGKILL after two seconds and the grace of its services
 */
export async function killNode(lab: RunningLab, name: string, orderly = false): Promise<void> {
  if (isRunningHost(lab, name)) return await stopHost(lab, name, orderly ? 'stop' : 'kill')
  const node = lab.stackNode(name)
  const records = processesOf(lab, node)
  await saveVerdict(lab, name)
  const how = orderly ? ({ action: 'stop' } as const) : {}
  lab.record(journal => journal.write({ kind: 'stopped', node: node.name, ...how, us: hostNowUs() }))
  await endProcesses(() => records.filter(isAlive), orderly ? PATIENCE_MS + graceMsOf(node) : 0)
}

/** Ends a node and its guard, as if its machine had died: no peer is notified. Its files keep what was written. */
export async function powerOffNode(lab: RunningLab, name: string): Promise<void> {
  if (isRunningHost(lab, name)) return await stopHost(lab, name, 'power-off')
  const node = lab.stackNode(name)
  const records = processesOf(lab, node)
  await saveVerdict(lab, name)
  lab.record(journal =>
    journal.write({ kind: 'stopped', node: node.name, action: 'power-off', us: hostNowUs() }),
  )
  // Stop the node first, or it would replace its killed guard.
  for (const record of records) signalProcess(record, 'SIGSTOP')
  const guards = markedProcesses(lab.place.site.mark).filter(one =>
    records.some(({ pid }) => pid === guardedBy(one)),
  )
  await endProcesses(() => guards.filter(isAlive), 0)
  await endProcesses(() => records.filter(isAlive), 0)
}

/** Restarts an ended node with its previous configuration. */
export async function startAgain(lab: RunningLab, name: string, signal?: AbortSignal): Promise<void> {
  await (lab.node(name).kind === 'linux' ? startHostAgain : startStackAgain)(lab, name, signal)
}

/** Restarts an ended stack or switch. @returns its process */
export async function startStackAgain(
  lab: RunningLab,
  name: string,
  signal?: AbortSignal,
): Promise<ProcessRecord> {
  const node = lab.stackNode(name)
  if (lab.process(node.name) !== null)
    throw new StackError('ERR_ALREADY', `the node ${node.name} of ${lab.name} runs already`)
  await saveVerdict(lab, name)
  const place = { ...lab.place, topology: asImpairedNow(lab.topology, lab.summary()) }
  await prepareNode(place, node)
  const ports = await openHostPorts(node)
  return await startDespiteCuts(lab, [node], async () => {
    const started: StartedNode = lab.record(journal => startNode(place, journal, node, ports.published))
    ports.close()
    await untilHealthy(lab.place, node, started, HEALTH_TIMEOUT_MS, signal)
    return started.record
  })
}

function signalNode(lab: RunningLab, name: string, action: 'pause' | 'continue'): void {
  const signal = action === 'pause' ? 'SIGSTOP' : 'SIGCONT'
  const us = hostNowUs()
  if (isRunningHost(lab, name)) signalHost(lab, name, signal)
  else
    for (const record of processesOf(lab, lab.node(name))) {
      if (action === 'continue') signalProcess(record, RESUME_SIGNAL)
      signalProcess(record, signal)
    }
  lab.record(journal => journal.write({ kind: 'signalled', node: name, action, us }))
}

/** Freezes the processes of a lab's node with SIGSTOP. {@link continueNode} resumes them. */
export function pauseNode(lab: RunningLab, name: string): void {
  signalNode(lab, name, 'pause')
}

/** Resumes the processes of a paused node with SIGCONT. */
export function continueNode(lab: RunningLab, name: string): void {
  signalNode(lab, name, 'continue')
}

/** The state of a node's process. `stopped`: ended on purpose. `dead`: exited by itself or killed from outside. */
export type ProcessState = 'running' | 'paused' | 'stopped' | 'dead'

export function processState(lab: RunningLab, node: string, summary = lab.summary()): ProcessState {
  if (lab.topology.nodes.some(({ name, kind }) => name === node && kind === 'linux')) {
    const state = hostState(summary, node)
    return state === 'up' ? 'running' : state
  }
  const record = summary.processes.get(node)
  if (record !== undefined && isAlive(record)) return isPaused(record) ? 'paused' : 'running'
  return summary.stopped.has(node) ? 'stopped' : 'dead'
}
