/**
 * Gives a program in a node's namespace its own mount and UTS namespaces. As under `ip netns exec`, it sees the node's
 * devices in /sys and the files of /etc/netns/NAMESPACE in /etc. It also gets the node's host name, the lab's node
 * names and the node's DNS servers, and on a kernel host that host's /run, variables and folder.
 *
 * If the machine's /etc lacks a file that /etc/netns has, the program cannot create entries directly in /etc.
 * @see ip-netns(8), mount_namespaces(7)
 */
import type { ChildProcess, SpawnOptions } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { type EnterAction, enterArgv } from '../../stack/host/enter.ts'
import { NSCD, privateNsswitch } from '../../stack/host/name-sources.ts'
import { findProgram, readText } from '../../stack/host/privilege.ts'
import { asUser } from '../../stack/host/user-account.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { type LabNode, namespaceName } from '../topology/topology.ts'
import { spawnInContainer } from './hosts/container.ts'
import { makePrivateRunDir, sharedInRun } from './hosts/own-run.ts'
import { type LabProcessContext, spawnInside } from './node-process.ts'

/** A source such as systemd-resolved would answer before the lab's names. Most machines need no change. */
function ownNsswitch(): EnterAction[] {
  const normalizeSpaces = (text: string): string => text.trim().replace(/\s+/g, ' ')
  return Object.entries(privateNsswitch()).flatMap(([path, text]) =>
    normalizeSpaces(text) === normalizeSpaces(readText(path)) ? [] : [['text', path, text] as const],
  )
}

/** As `ip netns exec` does, this warns of a directory that /etc lacks, and goes on. */
function canBindMount([path, from]: readonly [string, string]): boolean {
  if (existsSync(path) || statSync(from, { throwIfNoEntry: false })?.isDirectory() !== true) return true
  process.stderr.write(`warning: ${from} is left out, because there is no directory ${path} to mount it on\n`)
  return false
}

/** Files that every program of a node sees in /etc. Those of /etc/netns/NAMESPACE come last, and so have priority. */
function ownFiles(directory: LabDirectory, node: string): EnterAction[] {
  const { hosts, resolv } = directory.namesOf(node)
  const folder = `/etc/netns/${namespaceName(directory.lab, node)}`
  const files: (readonly [string, string])[] = [
    ['/etc/hosts', resolve(hosts)],
    ['/etc/resolv.conf', resolve(resolv)],
    ...(existsSync(folder) ? readdirSync(folder) : [])
      .map(name => [`/etc/${name}`, `${folder}/${name}`] as const)
      .filter(canBindMount),
  ]
  return [
    ...ownNsswitch(),
    ...files.filter(([, from]) => existsSync(from)).map(([path, from]) => ['bind', path, from] as const),
  ]
}

/** The paths that stay the machine's are read-only, so that a host that empties its /run cannot harm them. */
const privateRunActions = (directory: LabDirectory, node: string): EnterAction[] => [
  ['own-run', resolve(makePrivateRunDir(directory, node))],
  ...sharedInRun(directory).map(path => ['share', path] as const),
]

/** Starts a program on a node: in its container, if it has one, and by default as the node's user. */
export const spawnProgram: typeof spawnWithView = (context, node, command, options) =>
  (node.host?.image === undefined ? spawnWithView : spawnInContainer)(context, node, command, {
    ...options,
    user: options.user ?? node.host?.user,
  })

/**
 * Starts a program of this machine on a node. It gets only the network namespace if the program does not exist,
 * so that the child reports that error.
 */
export function spawnWithView(
  context: LabProcessContext,
  { name, kind, host }: LabNode,
  command: readonly string[],
  { user, ...options }: SpawnOptions & { readonly cwd?: string; readonly user?: string | undefined },
): ChildProcess {
  const { directory } = context
  const [program = '', ...args] = command
  const cwd = host?.workdir ?? options.cwd
  const account = user === undefined ? null : asUser(user)
  const env = { ...account?.env, ...host?.env, ...options.env }
  const path = env['PATH'] ?? process.env['PATH'] ?? ''
  const found = program.includes('/') ? existsSync(resolve(cwd ?? '', program)) : findProgram([program], path)
  if (!found) return spawnInside(context, name, program, args, { ...options, cwd, env })
  const isHost = kind === 'linux'
  const [helper, ...words] = enterArgv(
    ['mounts'],
    ['host-name', name],
    ['own-sys', namespaceName(directory.lab, name)],
    ...ownFiles(directory, name),
    ...(existsSync(NSCD) ? [['hide', NSCD] as const] : []),
    ...(isHost ? privateRunActions(directory, name) : []),
    ...(account === null ? [] : [account.action]),
  )
  return spawnInside(context, name, helper, [...words, ...command], {
    ...options,
    cwd,
    env: { ...(cwd !== undefined && { PWD: resolve(cwd) }), ...env, ...(isHost && { PUTNEXT_OWN_RUN: '1' }) },
  })
}
