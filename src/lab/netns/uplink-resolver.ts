/** This host's name servers, as a lab with a NAT uplink sees them. */
import { isIPv4 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { hostResolvConf } from '../../node/gateway/names/dns-host.ts'
import { isDomain } from '../../stack/inet/wire/domain-names.ts'

/** Most domains in a node's search list. */
const SEARCH_MAX = 6

/**
 * Finds a name server that the lab may be unable to ask through NAT. The uplink carries only IPv4, and a server on this
 * host listens on its loopback or behind its input firewall.
 */
export function serverBeyondNat(): string | undefined {
  const own = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))
  return hostResolvConf().servers.find(
    server => !isIPv4(server) || /^(127|0)\./.test(server) || own.includes(server),
  )
}

/** The host's search list, which programs no longer read from its resolv.conf once their node has its own servers. */
export function hostSearchList(): { search?: string[] } {
  const { search, written } = hostResolvConf()
  const domains = search.filter(isDomain).slice(0, SEARCH_MAX)
  return written.search === undefined || domains.length === 0 ? {} : { search: domains }
}
