/**
 * The privileges that a lab in namespaces needs, and how to get them without being root: a user namespace, in which an
 * ordinary user has all capabilities over the namespaces that are made there.
 */
import type { ChildProcess } from 'node:child_process'
import { accessSync, constants, existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { stateDirectory } from '../../node/base/state-dir.ts'
import { StackError } from '../../stack/base/errors.ts'
import { compileCache } from '../../stack/host/compile-cache.ts'
import { type EnterAction, enterArgv, tryActions } from '../../stack/host/enter.ts'
import { ERRNO, linuxHint } from '../../stack/host/host-error.ts'
import { NETNS_DIRECTORY } from '../../stack/host/namespace.ts'
import { explainNamespaceFailure, requireOwnProc } from '../../stack/host/namespace-failure.ts'
import { rerunInForeground } from '../../stack/host/process/foreground.ts'
import { sshSettings } from '../../stack/host/ssh-settings.ts'
import { needsCable } from '../file/impairments.ts'
import { spawnWithHostPorts } from '../state/host-ports.ts'
import type { ProcessRecord } from '../state/journal.ts'
import { holderOf, LabDirectory } from '../state/lab-directory.ts'
import { isAlive } from '../state/marks.ts'
import type { Topology } from '../topology/topology.ts'

/** Set in commands that run inside a lab's user namespace. */
const INSIDE_VARIABLE = 'PUTNEXT_USER_NAMESPACE'

interface Access {
  /** This process may make namespaces and devices itself, or only inside a user namespace of its own. */
  readonly mode: 'direct' | 'user-namespace'
}

/** The calls that every lab makes. Its commands enter network namespaces, and return to their own. */
const LAB_ACTIONS: readonly EnterAction[] = [
  ['join-network', '/proc/self/ns/net'],
  ['network'],
  ['mounts'],
  ['host-name', 'trial'],
  ['loopback'],
  ['set', '/proc/sys/net/ipv4/ip_forward', '1'],
]

/** An ordinary user may have capabilities, and still cannot name a namespace where `ip netns` does. */
function mayNameNamespaces(): boolean {
  try {
    accessSync(existsSync(NETNS_DIRECTORY) ? NETNS_DIRECTORY : dirname(NETNS_DIRECTORY), constants.W_OK)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EACCES'
  }
}

/**
 * Tries how this process can make namespaces.
 * @param action - completes "cannot ..."
 * @param more - further actions that have to work there
 * @throws StackError `ERR_PERMISSION` that names the missing privilege and a remedy
 */
export function findAccess(action: string, ...more: readonly EnterAction[]): Access {
  if (process.platform !== 'linux')
    throw new StackError('ERR_PERMISSION', `cannot ${action}: that needs Linux, not ${process.platform}`, {
      hint: linuxHint(),
    })
  requireOwnProc()
  const direct = tryActions(...LAB_ACTIONS, ...more)
  if (direct === null && (isInside() || mayNameNamespaces())) return { mode: 'direct' }
  const mayHelp = direct === null || (!isInside() && [ERRNO.EPERM, ERRNO.EACCES].includes(direct.errno))
  const failure = mayHelp ? tryActions(['user'], ...LAB_ACTIONS, ...more) : direct
  if (failure === null) return { mode: 'user-namespace' }
  throw explainNamespaceFailure(action, failure, 'lab')
}

/** As {@link findAccess}, for one machine of a lab on several. Its tunnels need TAP devices. */
export const accessForMachine = (): Access => findAccess('run a part of a lab', ['tun'], ['processes'])

/** As {@link findAccess}, with the devices that this lab needs. */
export function accessFor(topology: Topology): Access {
  const { nodes, links, uplink, uplinkVia } = topology
  const action = 'start a lab in namespaces'
  try {
    const hasGateway = uplink !== undefined && uplinkVia === 'gateway'
    const hasCable = links.some(link => needsCable(topology, link))
    if (hasGateway || hasCable || nodes.some(node => node.kind !== 'linux'))
      return findAccess(action, ['tun'])
    const access = findAccess(action)
    // In a user namespace, the uplink is a gateway by default.
    const isDefault = uplink !== undefined && uplinkVia === undefined
    return isDefault && access.mode === 'user-namespace' ? findAccess(action, ['tun']) : access
  } catch (error) {
    const mayRunInProcess = process.platform !== 'win32'
    if (!(error instanceof StackError) || error.code !== 'ERR_PERMISSION' || !mayRunInProcess) throw error
    throw new StackError(error.code, error.message, {
      hint: `${error.hint}; or use --mode inproc, which needs no privileges`,
    })
  }
}

/** True if this process cannot start the lab outside a new user namespace. @throws as {@link accessFor} */
export const needsUserNamespace = (topology: Topology): boolean =>
  topology.mode === 'netns' && accessFor(topology).mode === 'user-namespace'

export function isInside(env: NodeJS.ProcessEnv = process.env): boolean {
  return env[INSIDE_VARIABLE] === '1'
}

/** The variables that tell a program that it is in a lab's user namespace. @param state - the folder of running labs */
export const variablesInside = (state: string): NodeJS.ProcessEnv => ({
  ...compileCache()?.passOn(),
  [INSIDE_VARIABLE]: '1',
  PUTNEXT_STATE_DIR: state,
})

/** The environment of a command that enters a lab's user namespace. @param state - the folder of running labs */
export function environmentInside(state: string): NodeJS.ProcessEnv {
  return { ...process.env, ...variablesInside(state) }
}

/**
 * Re-runs this command with `before` as a prefix, passing its streams through.
 * @returns its exit code
 */
function reexec(
  before: readonly string[],
  signal: AbortSignal,
  descriptors: readonly number[] = [],
): Promise<number> {
  const words = [...before, process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const start = (): ChildProcess =>
    spawnWithHostPorts(words, environmentInside(stateDirectory()), descriptors)
  return rerunInForeground(start, signal)
}

/** Linux takes no longer argument than 128 KiB. */
const SSH_FILE_LENGTH_MAX = 32 * 1_024

/** Makes a lab's user namespace. Only out here can ssh's files be seen to belong to root. */
export const newUserNamespace = (): EnterAction[] => [
  ['user'],
  ...Object.entries(sshSettings())
    .filter(([, text]) => text.length <= SSH_FILE_LENGTH_MAX)
    .map(([path, text]) => ['text', path, text] as const),
]

/**
 * Runs this command in a new user namespace, in which its user is root.
 * @param descriptors - those that it inherits, as 3 and up
 * @returns its exit code
 */
export function runInNewUserNamespace(signal: AbortSignal, descriptors?: readonly number[]): Promise<number> {
  return reexec(enterArgv(...newUserNamespace()), signal, descriptors)
}

/**
 * Runs this command in the user namespace of a lab, if the lab has one and we are outside of it.
 * @returns its exit code, or null if there is no need
 */
export function runInLab(
  lab: string,
  signal: AbortSignal,
  descriptors?: readonly number[],
): Promise<number> | null {
  const enter = enterCommand(lab, holderOf(new LabDirectory(lab)))
  return enter.length === 0 ? null : reexec(enter, signal, descriptors)
}

/**
 * @returns the words before a command that shall run in a lab's user namespace; none if there is no need
 * @throws StackError `ERR_NOT_FOUND` if the holder has ended
 */
export function enterCommand(lab: string, holder: ProcessRecord | null): string[] {
  if (holder === null || isInside()) return []
  checkHolder(lab, holder)
  return enterArgv(['join', `/proc/${holder.pid}`])
}

/** @throws StackError `ERR_NOT_FOUND` if the process that held a lab's user namespace has ended */
export function checkHolder(lab: string, holder: ProcessRecord | null): void {
  if (holder !== null && !isAlive(holder))
    throw new StackError('ERR_NOT_FOUND', `the lab ${lab} has lost its user namespace`, {
      hint: 'remove it with: putnext lab prune',
    })
}
