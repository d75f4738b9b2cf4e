/**
 * Programs in a node's namespace see that node's devices in /sys, and the files of /etc/netns/NAMESPACE in /etc, as under
 * `ip netns exec`; and they know the lab's nodes and their own name, and ask that node's DNS servers. So the program gets a mount and a UTS namespace of its own.
 * @see ip-netns(8), mount_namespaces(7)
 */
import { existsSync } from 'node:fs'
import { findProgram } from '../host/privilege.ts'
import { namespaceName } from './topology.ts'

/**
 * `$0` is the namespace's name, then come the node's name, its hosts, its name servers, and the program. A /sys that cannot be mounted anew would show the machine's devices, and
 * what is written there would change them: then an empty directory is better.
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
  /** A file in the place of /etc/hosts. */
  readonly hosts: string
  /** The same of /etc/resolv.conf; need not be there. */
  readonly resolv: string
}

/**
 * @returns the command that runs `command` with the node's view; `command` itself if unshare(1) is missing, or if there
 * is no such program, so that spawning it reports the error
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
