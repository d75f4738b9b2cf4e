/** Finds a running node by the name that a user gives, also a node of a lab that runs on another machine. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { StackError, type StackErrorOptions } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { attempt } from './attempt.ts'
import { areDifferentJobs, readLabOrigin } from './lab-origin.ts'
import {
  controlSocketPath,
  type Environment,
  PORT_SUFFIX,
  SOCKET_SUFFIX,
  stateDirectory,
} from './state-dir.ts'

/** The command line adds to this error, and to {@link NoSuchNode}, what it knows of labs that have ended. */
export class NoSuchLab extends StackError {
  constructor(message: string, options?: StackErrorOptions) {
    super('ERR_NOT_FOUND', message, options)
  }
}

export class NoSuchNode extends StackError {
  constructor(message: string, options?: StackErrorOptions) {
    super('ERR_NOT_FOUND', message, options)
  }
}

const isOfOtherJob = (folder: string, { SLURM_JOB_ID: job }: Environment): boolean =>
  job !== undefined && areDifferentJobs(readLabOrigin(folder)?.job, job)

/** Names of the nodes that have a socket: `n1`, and `LAB/n1` for those of labs. */
export function knownNodes(env: Environment = process.env): string[] {
  const directory = stateDirectory(env)
  const sockets = (path: string): string[] =>
    existsSync(path)
      ? readdirSync(path).flatMap(file =>
          // A name in parentheses belongs to a lab's own process.
          file.endsWith(SOCKET_SUFFIX) && !file.startsWith('(') ? [file.slice(0, -SOCKET_SUFFIX.length)] : [],
        )
      : []
  if (!existsSync(directory)) return []
  const labs = readdirSync(directory, { withFileTypes: true }).filter(
    entry => entry.isDirectory() && !isOfOtherJob(join(directory, entry.name), env),
  )
  return [
    ...sockets(directory),
    ...labs.flatMap(({ name }) => sockets(join(directory, name)).map(node => `${name}/${node}`)),
  ].sort()
}

/** Identifies a node of a running lab in namespaces. */
export interface KernelHostName {
  readonly lab: string
  readonly name: string
  /** The state directory. */
  readonly state: string
}

const isNamed = (full: string, node: string): boolean => full === node || full.endsWith(`/${node}`)

/** The nodes in a lab's record. There are none unless the folder is that of a lab in namespaces. */
function nodesInNamespaces(folder: string): Record<'name' | 'kind', string>[] {
  const lab = attempt(() => JSON.parse(readFileSync(join(folder, 'lab.json'), 'utf8')))
  return lab?.mode === 'netns' && Array.isArray(lab.nodes) ? lab.nodes : []
}

/** The kernel hosts that NODE may mean, as `LAB/NODE`. They have no socket, but their lab's record lists them. */
function kernelHostsNamed(node: string, env: Environment): string[] {
  const state = stateDirectory(env)
  return (existsSync(state) ? readdirSync(state) : []).flatMap(lab => {
    if (isOfOtherJob(join(state, lab), env)) return []
    const hosts = nodesInNamespaces(join(state, lab)).filter(({ kind }) => kind === 'linux')
    return hosts.map(({ name }) => `${lab}/${name}`).filter(name => isNamed(name, node))
  })
}

/**
 * Finds the kernel host of a running lab that a NODE command-line argument names.
 * @returns null unless NODE means exactly one kernel host, and no stack
 */
export function kernelHostOf(node: string, env: Environment = process.env): KernelHostName | null {
  if (isSocketPath(node) || knownNodes(env).some(name => isNamed(name, node))) return null
  const state = stateDirectory(env)
  const [found, other] = kernelHostsNamed(node, env).map(name => name.split('/'))
  return found && !other ? { lab: found[0]!, name: found[1]!, state } : null
}

/**
 * Finds the stack or kernel host of a lab in namespaces that a NODE command-line argument names.
 * @returns null for any other node
 * @throws StackError as {@link resolveNode}
 */
export function labNodeOf(node: string, env: Environment = process.env): KernelHostName | null {
  return kernelHostOf(node, env) ?? labNodeAt(resolveNode(node, env))
}

/** @returns the stack of a lab in namespaces that has this control socket; null for any other node */
export function labNodeAt(path: string): KernelHostName | null {
  const socket = resolve(path)
  const [folder, name] = [dirname(socket), basename(socket, SOCKET_SUFFIX)]
  const isListed = nodesInNamespaces(folder).some(one => one.name === name)
  return isListed ? { lab: basename(folder), name, state: dirname(folder) } : null
}

const isSocketPath = (node: string): boolean => /^\.?\//.test(node) || node.endsWith(SOCKET_SUFFIX)

/**
 * Resolves a NODE command-line argument to a control socket. NODE is a socket path, `LAB/NODE`, or a node name. A bare
 * name also matches a lab's node if it is unique.
 * @throws StackError `ERR_NOT_FOUND`, listing the known nodes
 */
export function resolveNode(node: string, env: Environment = process.env): string {
  if (isSocketPath(node)) return node
  const known = knownNodes(env)
  const found = known.includes(node) ? [node] : known.filter(name => name.endsWith(`/${node}`))
  if (found.length === 1) {
    const [lab, name] = found[0]!.includes('/') ? found[0]!.split('/') : [undefined, found[0]!]
    return controlSocketPath(name!, lab, env)
  }
  if (node.endsWith('/fabric') && isRemoteNode(join(stateDirectory(env), node)))
    throw new StackError('ERR_NOT_FOUND', `each machine of the lab has a ${node} of its own`, {
      hint: 'run this command at an end of the link: putnext lab exec NODE -- putnext ...',
    })
  if (found.length === 0) found.push(...kernelHostsNamed(node, env))
  if (found.length === 1)
    throw new StackError('ERR_NOT_FOUND', `${found[0]} is a kernel host, and this command needs a stack`, {
      hint: `run Linux's tools there: putnext lab exec ${found[0]} -- COMMAND; ping, capture, route, connections, lab status, lab logs and lab fault work on it too`,
    })
  if (found.length > 1)
    throw new StackError('ERR_NOT_FOUND', `more than one node is named ${node}`, {
      hint: `choose one: ${found.join(', ')}`,
    })
  throw new NoSuchNode(`no node named "${node}" is running`, {
    hint:
      known.length === 0
        ? `no node is known in ${stateDirectory(env)}; is one running, and as the same user?`
        : didYouMean(node, known),
  })
}

/**
 * Returns the IPC socket path (for `attach` of `putnext/ipc`) of a node whose node file or lab file has `ipc: true`.
 * @param node - `LAB/NODE`, or the bare name if it is unique
 * @throws StackError `ERR_NOT_FOUND` if there is no such node, or it has no IPC port
 */
export function programPortPath(node: string, env: Environment = process.env): string {
  const control = resolveNode(node, env)
  refuseRemoteAttach(control)
  const path = control.replace(/\.sock$/, PORT_SUFFIX)
  if (existsSync(path)) return path
  throw new StackError('ERR_NOT_FOUND', `the node ${node} has no IPC port for programs in other processes`, {
    hint: 'set "ipc: true" in its node file, or on the node in the lab file',
  })
}

/** Recognises the control socket of a lab's node on another machine. The lab's launcher passes it through. */
export function isRemoteNode(control: string): boolean {
  const lab = attempt(() => JSON.parse(readFileSync(join(dirname(control), 'lab.json'), 'utf8')))
  return lab?.machines?.here === null
}

/** @throws StackError `ERR_NOT_SUPPORTED` for a node on another machine, since IPC needs shared memory */
export function refuseRemoteAttach(control: string): void {
  if (!isRemoteNode(control)) return
  const node = `${basename(dirname(control))}/${basename(control, '.sock')}`
  throw new StackError('ERR_NOT_SUPPORTED', `cannot attach to ${node}, which is on another machine`, {
    hint: `start the program on that machine, with "putnext run ${node} -- COMMAND" or "putnext lab exec ${node} -- COMMAND"`,
  })
}
