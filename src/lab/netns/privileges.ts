/**
 * The privileges that a lab in namespaces needs, and how to get them without being root: a user namespace, in which an
 * ordinary user has all capabilities over the namespaces that are made there.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { stateDirectory } from '../../node/base/state-dir.ts'
import { StackError } from '../../stack/base/errors.ts'
import { explainTunNode, findProgram, type Privileges, readPrivileges } from '../../stack/host/privilege.ts'
import { runInForeground } from '../../stack/host/process/foreground.ts'
import { listenFor, PARENT_LISTENS_VARIABLE } from '../state/host-ports.ts'
import type { ProcessRecord } from '../state/journal.ts'
import { holderOf, LabDirectory } from '../state/lab-directory.ts'
import { isAlive } from '../state/marks.ts'
import type { Topology } from '../topology/topology.ts'

/** Set in commands that run inside a lab's user namespace. */
export const INSIDE_VARIABLE = 'PUTNEXT_USER_NAMESPACE'

type Access =
  /** This process may make namespaces and devices. */
  | { readonly way: 'direct' }
  /** This process may create them inside its own user namespace. */
  | { readonly way: 'user-namespace' }
  | { readonly way: 'none'; readonly missing: string; readonly remedy: string }

/** @param needsTun - the lab has nodes with a stack of their own, or a gateway */
export function judgeAccess(
  privileges: Privileges,
  programs: { readonly unshare: boolean; readonly nsenter: boolean },
  needsTun: boolean,
): Access {
  const { capabilities, tun, userNamespacesBarredBy } = privileges
  if (needsTun && tun.state !== 'ok') {
    const { detail, remedy } = explainTunNode(tun)
    return { way: 'none', missing: `/dev/net/tun does not open: ${detail}`, remedy }
  }
  const has = capabilities.includes('CAP_NET_ADMIN') && capabilities.includes('CAP_SYS_ADMIN')
  if (has) return { way: 'direct' }
  const lacking = (['CAP_NET_ADMIN', 'CAP_SYS_ADMIN'] as const).filter(one => !capabilities.includes(one))
  const without = `${lacking.join(' and ')} ${lacking.length > 1 ? 'are' : 'is'} missing`
  if (userNamespacesBarredBy !== '') {
    return {
      way: 'none',
      missing: `${without}, and ordinary users cannot have user namespaces here (${userNamespacesBarredBy})`,
      remedy: 'run as root (sudo), or change that setting',
    }
  }
  if (!programs.unshare || !programs.nsenter) {
    return {
      way: 'none',
      missing: `${without}, and so are unshare and nsenter, which would make it unnecessary`,
      remedy: 'run as root (sudo), or install util-linux',
    }
  }
  return { way: 'user-namespace' }
}

const installedPrograms = (): { unshare: boolean; nsenter: boolean } => ({
  unshare: findProgram(['unshare']) !== null,
  nsenter: findProgram(['nsenter']) !== null,
})

/** As {@link accessFor}, for one machine of a lab on several. Its tunnels need TAP devices. */
export function accessForMachine(): Exclude<Access, { way: 'none' }> {
  const programs = installedPrograms()
  if (!programs.unshare)
    throw new StackError('ERR_NOT_FOUND', 'unshare is missing', { hint: 'install util-linux' })
  const access = judgeAccess(readPrivileges(), programs, true)
  if (access.way !== 'none') return access
  throw new StackError('ERR_PERMISSION', access.missing, { hint: access.remedy })
}

const UNSHARE_OPTIONS = ['-U', '-r', '-n', '-m', '--']

/** Makes a user namespace on trial. No setting shows that a seccomp filter refuses it, as in a container. */
export function tryUserNamespace(): Access {
  const { status, stderr, error } = spawnSync('unshare', [...UNSHARE_OPTIONS, 'true'], { encoding: 'utf8' })
  if (status === 0) return { way: 'user-namespace' }
  const missing = error?.message ?? stderr.trim()
  return { way: 'none', missing, remedy: 'run as root (sudo), or allow user namespaces' }
}

/** Finds out how this process can make namespaces and devices. A user namespace is tried out. */
export function findAccess(needsTun: boolean, privileges: Privileges = readPrivileges()): Access {
  const judged = judgeAccess(privileges, installedPrograms(), needsTun)
  return judged.way === 'user-namespace' ? tryUserNamespace() : judged
}

/** @throws StackError `ERR_PERMISSION` that names the missing privilege and a remedy */
export function accessFor(topology: Topology): Exclude<Access, { way: 'none' }> {
  const privileges = readPrivileges()
  const { uplink, uplinkVia = privileges.capabilities.includes('CAP_NET_ADMIN') ? 'nat' : 'gateway' } =
    topology
  const needsTun =
    topology.nodes.some(node => node.kind !== 'linux') || (uplink !== undefined && uplinkVia === 'gateway')
  const access = findAccess(needsTun, privileges)
  if (access.way !== 'none') return access
  throw new StackError('ERR_PERMISSION', `a lab in namespaces is not possible: ${access.missing}`, {
    hint: `${access.remedy}; or use --mode inproc, which needs no privileges`,
  })
}

export function isInside(env: NodeJS.ProcessEnv = process.env): boolean {
  return env[INSIDE_VARIABLE] === '1'
}

/**
 * Re-runs this command with `before` as a prefix, passing its streams through.
 * @returns its exit code
 */
function runAgain(before: readonly string[], signal: AbortSignal): Promise<number> {
  const [program, ...args] = [...before, process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const start = (): ChildProcess => {
    const child = spawn(program!, args, {
      stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
      env: {
        ...process.env,
        [INSIDE_VARIABLE]: '1',
        [PARENT_LISTENS_VARIABLE]: '1',
        PUTNEXT_STATE_DIR: stateDirectory(),
      },
    })
    listenFor(child)
    return child
  }
  return runInForeground(start, signal, 'SIGTERM')
}

/** Runs this command in a new user namespace, in which its user is root. @returns its exit code */
export function runInNewUserNamespace(signal: AbortSignal): Promise<number> {
  return runAgain(['unshare', ...UNSHARE_OPTIONS], signal)
}

/**
 * Runs this command in the user namespace of a lab, if the lab has one and we are outside of it.
 * @returns its exit code, or null if there is no need
 */
export function runInLab(lab: string, signal: AbortSignal): Promise<number> | null {
  const enter = enterCommand(lab, holderOf(new LabDirectory(lab)))
  if (enter.length === 0) return null
  // Entering a mount namespace changes to its root directory, so change back.
  return runAgain([...enter, 'sh', '-c', 'cd "$0" && exec "$@"', process.cwd()], signal)
}

/**
 * @returns the words before a command that shall run in a lab's user namespace; none if there is no need
 * @throws StackError `ERR_NOT_FOUND` if the holder has ended
 */
export function enterCommand(lab: string, holder: ProcessRecord | null): string[] {
  if (holder === null || isInside()) return []
  if (!isAlive(holder)) {
    throw new StackError('ERR_NOT_FOUND', `the lab ${lab} has lost its user namespace`, {
      hint: 'remove it with: putnext lab prune',
    })
  }
  return ['nsenter', '-t', String(holder.pid), '-U', '-n', '-m', '--preserve-credentials', '--']
}
