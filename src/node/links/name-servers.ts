/** The name servers for programs on a node: from its configuration, or else the ones its links have learned. */
import { Ether } from '../../stack/inet/ether/ether.ts'
import type { NameServers } from '../../stack/inet/ether/link-configurer.ts'
import { SEARCH_MAX } from '../../stack/inet/wire/domain-names.ts'
import type { NodeConfig } from '../config/config.ts'
import type { NodeLink } from './link.ts'

/** Most name servers taken from links, to bound the time of a lookup. */
const SERVERS_MAX = 8

export function nameServersOf({ dns }: NodeConfig, links: Iterable<NodeLink>): NameServers {
  const reported = [...links].flatMap(
    ({ stream, imported }) =>
      imported?.dns ??
      stream
        .instances()
        .flatMap(({ queue: { state } }) => (state instanceof Ether ? [state.nameServers()] : [])),
  )
  const all = (key: keyof NameServers, most: number): readonly string[] =>
    dns[key] ?? [...new Set(reported.flatMap(each => each[key]))].slice(0, most)
  return { servers: all('servers', SERVERS_MAX), search: all('search', SEARCH_MAX) }
}

/** True if the node has name servers, or links that may learn of some. */
export const expectsNameServers = ({ dns, links }: NodeConfig): boolean =>
  dns.servers !== undefined || links.some(({ driver }) => driver !== 'tun' && driver !== 'wire')
