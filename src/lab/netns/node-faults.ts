/** Kills, starts, pauses and resumes the nodes of a running lab. */

import { hostNowUs } from '../../node/watch/host-clock.ts'
import { StackError } from '../../stack/base/errors.ts'
import { partKeysOf } from '../file/part-settings.ts'
import type { LabNode } from '../file/topology.ts'
import type { ProcessRecord } from '../journal.ts'
import type { RunningLab } from '../running-lab.ts'
import { supervisorOf } from '../supervised.ts'
import { HEALTH_TIMEOUT_MS, untilHealthy } from './health.ts'
import { openHostPorts } from './host-ports.ts'
import { asImpairedNow } from './live-impairments.ts'
import {
  endProcesses,
  guardedBy,
  isAlive,
  isPaused,
  keptBy,
  markedProcesses,
  signalProcess,
} from './marks.ts'
import { prepareNode, type StartedNode, startNode } from './node-process.ts'

function running(lab: RunningLab, node: LabNode): ProcessRecord {
  const record = lab.process(node.name)
  if (record !== null) return record
  throw new StackError('ERR_NOT_FOUND', `the node ${node.name} of ${lab.name} does not run`, {
    hint: `start it with: putnext lab fault start ${lab.name}/${node.name}`,
  })
}

/** The node's process, and the child in which a supervisor may run the node. */
function processesOf(lab: RunningLab, node: LabNode): ProcessRecord[] {
  const record = running(lab, node)
  if (supervisorOf(partKeysOf(node)) === undefined) return [record]
  return [record, ...markedProcesses(lab.place.site.mark).filter(one => keptBy(one) === record.pid)]
}

/**
 * Ends a node gracefully, or kills it like a crash, in which case its guard process resets its connections.
 * @param orderly - send SIGTERM first, and SIGKILL after two seconds
 */
export async function killNode(lab: RunningLab, name: string, orderly = false): Promise<void> {
  const node = lab.stackNode(name)
  const records = processesOf(lab, node)
  const how = orderly ? ({ action: 'stop' } as const) : {}
  lab.record(journal => journal.write({ kind: 'stopped', node: node.name, ...how, us: hostNowUs() }))
  await endProcesses(() => records.filter(isAlive), orderly ? 2_000 : 0)
}

/** Ends a node and its guard, as if its machine had died: no peer is notified. Its files keep what was written. */
export async function powerOffNode(lab: RunningLab, name: string): Promise<void> {
  const node = lab.stackNode(name)
  const records = processesOf(lab, node)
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
export async function startAgain(
  lab: RunningLab,
  name: string,
  signal?: AbortSignal,
): Promise<ProcessRecord> {
  const node = lab.stackNode(name)
  if (lab.process(node.name) !== null)
    throw new StackError('ERR_ALREADY', `the node ${node.name} of ${lab.name} runs already`)
  const place = { ...lab.place, topology: asImpairedNow(lab.topology, lab.summary()) }
  await prepareNode(place, node)
  const ports = await openHostPorts(node)
  const started: StartedNode = lab.record(journal => startNode(place, journal, node, ports.published))
  ports.close()
  await untilHealthy(lab.place, node, started, HEALTH_TIMEOUT_MS, signal)
  return started.record
}

function signalNode(lab: RunningLab, name: string, action: 'pause' | 'continue'): void {
  const records = processesOf(lab, lab.stackNode(name))
  const us = hostNowUs()
  for (const record of records) signalProcess(record, action === 'pause' ? 'SIGSTOP' : 'SIGCONT')
  lab.record(journal => journal.write({ kind: 'signalled', node: name, action, us }))
}

export function pauseNode(lab: RunningLab, name: string): void {
  signalNode(lab, name, 'pause')
}

export function continueNode(lab: RunningLab, name: string): void {
  signalNode(lab, name, 'continue')
}

/** The state of a node's process. `stopped`: ended on purpose. `dead`: exited by itself or killed from outside. */
export type ProcessState = 'running' | 'paused' | 'stopped' | 'dead'

export function processState(lab: RunningLab, node: string): ProcessState {
  const summary = lab.summary()
  const record = summary.processes.get(node)
  if (record !== undefined && isAlive(record)) return isPaused(record) ? 'paused' : 'running'
  return summary.stopped.has(node) ? 'stopped' : 'dead'
}
