/**
 * Gives a program in a node's namespace its own mount and UTS namespaces. As under `ip netns exec`, it sees the node's
 * devices in /sys and the files of /etc/netns/NAMESPACE in /etc. It also gets the node's host name, the lab's node
 * names and the node's DNS servers.
 * @see ip-netns(8), mount_namespaces(7)
 */
import { existsSync } from 'node:fs'
import { findProgram } from '../../stack/host/privilege.ts'
import { namespaceName } from '../file/topology.ts'

/**
 * Arguments: `$0` is the namespace's name, followed by the node's name, its hosts, its name servers and the program. If
 * /sys cannot be remounted, an empty directory covers it, or the program could see and change the machine's devices.
 */
const SCRIPT = `(echo "$1" > /proc/sys/kernel/hostname) 2>/dev/null
if [ -e "$2" ]; then mount --bind "$2" /etc/hosts; fi
if [ -e "$3" ]; then mount --bind "$3" /etc/resolv.conf; fi
shift 3
umount -l /sys 2>/dev/null
mount -t sysfs "$0" /sys 2>/dev/null || mount -t tmpfs -o ro "$0" /sys || exit 126
for file in "/etc/netns/$0"/*; do
  if [ -e "$file" ]; then mount --bind "$file" "/etc/$(basename "$file")"; fi
done
exec "$@"`

export interface Seen {
  readonly lab: string
  readonly node: string
  /** File that replaces /etc/hosts. */
  readonly hosts: string
  /** File that replaces /etc/resolv.conf. Need not exist. */
  readonly resolv: string
}

/**
 * Wraps `command` so that it sees the node's devices, host name and name servers.
 * @returns `command` unchanged if unshare(1) is missing, or if the program does not exist, so that spawning it reports
 * the error
 */
export function withNodeView(
  { lab, node, hosts, resolv }: Seen,
  command: readonly string[],
): readonly string[] {
  const [program = ''] = command
  const found = program.includes('/') ? existsSync(program) : findProgram([program]) !== null
  if (!found || findProgram(['unshare']) === null) return command
  return [
    'unshare',
    '--mount',
    '--uts',
    '--propagation',
    'slave',
    '--',
    '/bin/sh',
    '-c',
    SCRIPT,
    namespaceName(lab, node),
    ...[node, hosts, resolv],
    ...command,
  ]
}
