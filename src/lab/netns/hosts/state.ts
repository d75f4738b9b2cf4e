/** The state of a kernel host and of its programs. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { namespaceIdentity, netnsPath } from '../../../stack/host/namespace.ts'
import { readText } from '../../../stack/host/privilege.ts'
import type { JournalSummary, ProcessRecord } from '../../state/journal.ts'
import type { LabDirectory } from '../../state/lab-directory.ts'
import { isAlive, processesInside } from '../../state/marks.ts'
import { spawnedProblem } from '../../state/spawned-programs.ts'
import { namespaceName } from '../../topology/topology.ts'
import { listensOn } from '../listeners.ts'
import type { LabProcessContext } from '../node-process.ts'

export const hostNamespace = ({ site, topology }: LabProcessContext, node: string): string =>
  netnsPath(namespaceName(topology.name, node), site.directory)

/** `dead`: the host's start did not complete. */
export function hostState(summary: JournalSummary, node: string): 'up' | 'paused' | 'stopped' | 'dead' {
  if (summary.stopped.has(node)) return 'stopped'
  if (summary.paused.has(node)) return 'paused'
  return summary.started.has(node) ? 'up' : 'dead'
}

/** The first process of a host's container; null if it has none. */
export function containerInit(directory: LabDirectory, node: string): ProcessRecord | null {
  const file = directory.hostFile(node, 'init')
  return JSON.parse((existsSync(file) && readFileSync(file, 'utf8')) || 'null')
}

/** From now on, the node is unhealthy while no program listens on this TCP port. */
export function expectListener(context: LabProcessContext, node: string, port: number): void {
  // A command outside the lab's user namespace cannot find the namespace by its name.
  const identity = namespaceIdentity(hostNamespace(context, node))
  writeFileSync(context.directory.hostFile(node, 'port'), JSON.stringify([identity, port]))
}

function portProblem(directory: LabDirectory, node: string): string | null {
  const text = readText(directory.hostFile(node, 'port'))
  if (text === '') return null
  const [identity, port]: [string, number] = JSON.parse(text)
  return listensOn(processesInside(new Set([identity])), port)
    ? null
    : `no program listens on TCP port ${port}`
}

/** Call it once the programs of a node's `exec` have been ended. */
export function forgetCommands(directory: LabDirectory, node: string): void {
  for (const file of ['failures', 'port'] as const) rmSync(directory.hostFile(node, file), { force: true })
}

/** @returns how a node's container or a server of its `exec` has failed, or null */
export function hostProblem(directory: LabDirectory, node: string): string | null {
  const init = containerInit(directory, node)
  if (init !== null && !isAlive(init)) return 'its container has ended'
  return readText(directory.hostFile(node, 'failures')) || portProblem(directory, node)
}

/** @returns why a node that runs lacks one of its programs, or null */
export const programProblem = (directory: LabDirectory, node: string): string | null =>
  hostProblem(directory, node) ?? spawnedProblem(directory, node)

export function hostProcesses(context: LabProcessContext, node: string): ProcessRecord[] {
  const identity = namespaceIdentity(hostNamespace(context, node))
  return processesInside(new Set(identity === null ? [] : [identity]))
}
