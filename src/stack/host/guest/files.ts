/** The host's files of which a guest needs its own version, so that programs work as they do on the host. */

import { hostname, networkInterfaces } from 'node:os'
import { formatAddress, parseAddress } from '../../base/address/address.ts'
import { privateNsswitch } from '../name-sources.ts'
import { readText } from '../privilege.ts'
import { sshSettings } from '../ssh-settings.ts'

function isHostAddress(text: string): boolean {
  const address = text.startsWith('127.') ? null : parseAddress(text)
  if (address === null || formatAddress(address) === '::1') return false
  try {
    return Object.values(networkInterfaces())
      .flat()
      .some(one => one?.address === formatAddress(address))
  } catch {
    return false
  }
}

/**
 * Where the hosts file gives the machine's name an address of the host, the guest's address comes before it. A program
 * can then listen on that name, and a client that is refused there goes on to the host.
 */
function ownHostName(hosts: string, addresses: readonly string[]): Record<string, string> {
  const label = (name: string): string => name.split('.')[0]!.toLowerCase()
  const own = label(hostname())
  const isNamed = (line: string): boolean => !line.startsWith('127.') && line.includes(own)
  if (!hosts.toLowerCase().split('\n').some(isNamed)) return {}
  const text = hosts.replace(/^[ \t]*([^\s#]+)([^#\n]*)/gm, (line, address: string, rest: string) => {
    const names = rest.split(/\s+/).filter(name => name !== '' && label(name) === own)
    const guest = addresses.find(one => one.includes(':') === address.includes(':'))
    if (names.length === 0 || guest === undefined || !isHostAddress(address)) return line
    return `${guest.split('/')[0]} ${names.join(' ')}\n${line}`
  })
  return text === hosts ? {} : { '/etc/hosts': `${text}\n` }
}

/** @param given - the caller's texts @param addresses - the guest's @returns all texts of a guest, by their paths */
export function guestFiles(
  given: Readonly<Record<string, string>>,
  addresses: readonly string[],
): Record<string, string> {
  return {
    ...given,
    ...privateNsswitch(),
    ...ownHostName(given['/etc/hosts'] ?? readText('/etc/hosts'), addresses),
    ...sshSettings(),
  }
}
