/**
 * Gives a program in a node's namespace its own mount and UTS namespaces. As under `ip netns exec`, it sees the node's
 * devices in /sys and the files of /etc/netns/NAMESPACE in /etc. It also gets the node's host name, the lab's node
 * names and the node's DNS servers, and on a kernel host that host's /run, variables and folder.
 * @see ip-netns(8), mount_namespaces(7)
 */
import type { ChildProcess, SpawnOptions } from 'node:child_process'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { findProgram } from '../../stack/host/privilege.ts'
import { type LabNode, namespaceName } from '../topology/topology.ts'
import { spawnInContainer } from './hosts/container.ts'
import { makeOwnRun, sharedInRun } from './hosts/own-run.ts'
import { type LabPlace, spawnInside } from './node-process.ts'

/**
 * Arguments: `$0` is the namespace's name, followed by the node's name, its hosts and its name servers. If /sys cannot
 * be remounted, an empty directory covers it, or the program could see and change the machine's devices. Only the
 * machine's root may write the host name in /proc, so a user namespace needs hostname(1).
 */
const NODE_VIEW = `(echo "$1" > /proc/sys/kernel/hostname || hostname "$1") 2>/dev/null
if [ -e "$2" ]; then mount --bind "$2" /etc/hosts; fi
if [ -e "$3" ]; then mount --bind "$3" /etc/resolv.conf; fi
shift 3
umount -l /sys 2>/dev/null
mount -t sysfs "$0" /sys 2>/dev/null || mount -t tmpfs -o ro "$0" /sys || exit 126
for file in "/etc/netns/$0"/*; do
  if [ -e "$file" ]; then mount --bind "$file" "/etc/$(basename "$file")"; fi
done
`

/**
 * Further arguments: the host's /run, the program's PATH, and up to `--` the paths that stay the machine's. These are
 * read-only, so that a host that empties its /run cannot harm them. Descriptor 9 reaches the covered /run.
 */
const HOST_VIEW = `share() {
  if [ -d "$1" ]; then [ -d "$2" ] || mkdir -p "$2"; else [ -e "$2" ] || install -D /dev/null "$2"; fi
  mount -nc --rbind "$1" "$2" && mount -n -o remount,bind,ro "$2"
}
exec 9</run
mount -n --bind "$1" /run || exit 126
program_path=$2
shift 2
while [ "$1" != -- ]; do share "/proc/self/fd/9\${1#/run}" "$1" || exit 126; shift; done
shift
exec 9<&-
export PATH="$program_path" PUTNEXT_OWN_RUN=1
`

/** Starts a program on a node: in its container, if it has one. */
export const spawnProgram: typeof spawnWithView = (place, node, command, options) =>
  (node.host?.image === undefined ? spawnWithView : spawnInContainer)(place, node, command, options)

/**
 * Starts a program of this machine on a node. It gets only the network namespace if unshare(1) is missing, or if the
 * program does not exist, so that the child reports that error.
 */
export function spawnWithView(
  place: LabPlace,
  { name, kind, host }: LabNode,
  command: readonly string[],
  options: SpawnOptions & { readonly cwd?: string },
): ChildProcess {
  const { directory } = place
  const [program = '', ...args] = command
  const cwd = host?.workdir ?? options.cwd
  const env = { ...host?.env, ...options.env }
  const { PATH } = process.env
  const path = env['PATH'] ?? PATH ?? ''
  const found = program.includes('/') ? existsSync(resolve(cwd ?? '', program)) : findProgram([program], path)
  if (!found || findProgram(['unshare']) === null)
    return spawnInside(place, name, program, args, { ...options, cwd, env })
  const isHost = kind === 'linux'
  const { hosts, resolv } = directory.namesOf(name)
  const words = [
    ...['--mount', '--uts', '--propagation', 'slave', '--'],
    ...['/bin/sh', '-c', `${NODE_VIEW}${isHost ? HOST_VIEW : ''}exec "$@"`],
    ...[namespaceName(directory.lab, name), name, resolve(hosts), resolve(resolv)],
    ...(isHost ? [makeOwnRun(directory, name), path, ...sharedInRun(directory), '--'] : []),
    ...command,
  ]
  return spawnInside(place, name, 'unshare', words, { ...options, cwd, env: isHost ? { ...env, PATH } : env })
}
