/** Keeps a program in its own network from resolving names through the daemons of the machine. */
import { readText } from './privilege.ts'

/** The C library asks a daemon here before it reads nsswitch.conf. */
export const NSCD = '/var/run/nscd'

/** Other sources of host names, such as resolve and mdns, ask the host's daemons over Unix sockets. */
export function privateNsswitch(): Record<string, string> {
  const text = readText('/etc/nsswitch.conf').replace(/^[ \t]*hosts\b.*/gm, line =>
    line.includes('myhostname') ? 'hosts: files myhostname dns' : 'hosts: files dns',
  )
  return text === '' ? {} : { '/etc/nsswitch.conf': `${text}\n` }
}
