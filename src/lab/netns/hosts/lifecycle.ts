/** Starts, stops and pauses kernel hosts. A host keeps its namespace and its links meanwhile. */

import { closeSync, openSync, rmSync } from 'node:fs'
import { PORT_FAULTS_VARIABLE } from '../../../node/process/port-faults.ts'
import { hostNowUs } from '../../../node/watch/host-clock.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { compiledFile } from '../../../stack/host/package-path.ts'
import { withholdDescriptors } from '../../../stack/host/process/processes.ts'
import { setSysctl } from '../../../stack/host/sysctl.ts'
import { openHostPorts } from '../../state/host-ports.ts'
import { endProcesses, isAlive, signalAll } from '../../state/marks.ts'
import { markProgramsKilled } from '../../state/outside-programs.ts'
import { cidrAddress } from '../../topology/addressing.ts'
import type { LabNode } from '../../topology/topology.ts'
import { announceHost } from '../announce.ts'
import { HEALTH_TIMEOUT_MS } from '../health.ts'
import { reserveNeighbours } from '../neighbours.ts'
import { certify, type LabProcessContext, nodeStart, spawnInside } from '../node-process.ts'
import type { RunningLab } from '../running-lab.ts'
import { removeContainers, startContainer } from './container.ts'
import { makePrivateRunDir } from './own-run.ts'
import { type HostStart, runPrograms } from './programs.ts'
import {
  containerInit,
  forgetCommands,
  hostNamespace,
  hostProblem,
  hostProcesses,
  hostState,
} from './state.ts'

function setHostSysctls(context: LabProcessContext, { name, host }: LabNode): void {
  for (const [setting, value] of Object.entries(host?.sysctls ?? {}))
    setSysctl(context.site.shim, hostNamespace(context, name), setting, value)
}

/** After a change of the lab, new interfaces get their `sysctls`, and hosts that start anew lose their faults. */
export function updateHosts(lab: RunningLab, starting: ReadonlySet<string>): void {
  const { stopped, paused, newInterfaces } = lab.summary()
  for (const node of lab.topology.nodes.filter(({ kind }) => kind === 'linux')) {
    const { name } = node
    if (starting.has(name) && (stopped.has(name) || paused.has(name)))
      lab.record({ kind: 'process', node: name, us: hostNowUs() })
    if (node.host !== undefined && newInterfaces.has(name)) setHostSysctls(lab.context, node)
  }
}

async function startPortProxy(context: LabProcessContext, node: LabNode): Promise<void> {
  const program = compiledFile('lab/port-proxy.js')
  const { published, close } = await openHostPorts(context.directory, node)
  const words = [
    program,
    published.map(({ to, suffix }) => `${to}${suffix}`).join(),
    ...node.addresses.map(cidrAddress),
  ]
  const log = openSync(context.directory.log(node.name), 'a', 0o600)
  try {
    const { lookup } = published[0]!
    const sockets = published.map(({ descriptor }) => descriptor)
    // Without the lookup, every client counts as untrusted.
    const stdio = ['ignore' as const, log, log, ...sockets, lookup < 0 ? log : lookup]
    const env = { [PORT_FAULTS_VARIABLE]: context.directory.portFiles(node.name).faults }
    spawnInside(context, node.name, process.execPath, words, { detached: true, stdio, env }).unref()
  } finally {
    closeSync(log)
    close()
  }
}

/** A host without programs and ports gets no process and no file. @throws StackError */
export async function startHost(start: HostStart): Promise<void> {
  const { context, node } = start
  for (const file of ['run', 'init'] as const)
    rmSync(context.directory.hostFile(node.name, file), { recursive: true, force: true })
  forgetCommands(context.directory, node.name)
  announceHost(context, node)
  setHostSysctls(context, node)
  reserveNeighbours(context, [node.name])
  await certify(context, node)
  if (node.exec.length === 0 && node.host === undefined && node.ports === undefined) return
  makePrivateRunDir(context.directory, node.name)
  // Do not pass on our descriptors: a daemon would hold them open.
  withholdDescriptors()
  if (node.ports?.length) await startPortProxy(context, node)
  if (node.host?.image !== undefined) await startContainer(context, node)
  await runPrograms(start)
}

const setSilent = (lab: RunningLab, name: string, isOn: boolean): void =>
  lab.links(name, control => control.setBlackholeRule(isOn))

async function endPrograms(
  { context, directory }: RunningLab,
  name: string,
  isOrderly: boolean,
): Promise<void> {
  markProgramsKilled(directory, name)
  // A container's first process comes last, since its end kills all others.
  const init = containerInit(directory, name)
  const programs = isOrderly ? hostProcesses(context, name).filter(({ pid }) => pid !== init?.pid) : []
  await endProcesses(() => programs.filter(isAlive))
  await endProcesses(() => hostProcesses(context, name), 0)
  await removeContainers(directory, [name])
}

/** The kernel closes the programs' connections before the host falls silent, unless its power goes off. */
export async function stopHost(
  lab: RunningLab,
  name: string,
  mode: 'kill' | 'stop' | 'power-off',
): Promise<void> {
  setSilent(lab, name, mode === 'power-off')
  const action = mode === 'kill' ? {} : { action: mode }
  lab.record({ kind: 'stopped', node: name, ...action, us: hostNowUs() })
  await endPrograms(lab, name, mode === 'stop')
  setSilent(lab, name, true)
}

/** Starts a kernel host that is stopped or not healthy. After a failure it is stopped. @throws StackError */
export async function restartHost(lab: RunningLab, name: string, signal?: AbortSignal): Promise<void> {
  const node = lab.node(name)
  if (node.kind !== 'linux') throw new StackError('ERR_BAD_ARGUMENT', `${name} is not a kernel host`)
  if (['up', 'paused'].includes(hostState(lab.summary(), name)) && hostProblem(lab.directory, name) === null)
    throw new StackError('ERR_ALREADY', `the node ${name} of ${lab.name} runs already`, {
      hint: 'if it is paused, "lab fault continue" resumes it',
    })
  await endPrograms(lab, name, false)
  setSilent(lab, name, false)
  lab.record({ kind: 'process', node: name, us: hostNowUs() })
  try {
    await startHost({ context: lab.context, node, signal, timeoutMs: HEALTH_TIMEOUT_MS, isRerun: true })
  } catch (error) {
    await stopHost(lab, name, 'kill')
    throw error
  }
  // Its commands may have emptied its table.
  reserveNeighbours(lab, [name])
  lab.record({ kind: 'started', node: name, as: nodeStart(lab.features, node) })
}

/** No program runs while the host is silent, since its sends would fail. */
export function signalHost(lab: RunningLab, name: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
  const { context } = lab
  if (signal === 'SIGCONT') setSilent(lab, name, false)
  signalAll(() => hostProcesses(context, name), signal)
  if (signal === 'SIGSTOP') setSilent(lab, name, true)
}
