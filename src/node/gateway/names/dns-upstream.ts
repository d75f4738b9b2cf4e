/**
 * Asks the host's name servers through the host's own sockets, so that a stub on its loopback works too.
 *
 * The options of `resolv.conf` apply, as do `RES_OPTIONS` and `LOCALDOMAIN`. The servers are asked one after another
 * within one `timeout`, and the first answer with records counts. A silent server has most of that time to overrule a
 * later one that knows no such name. After twice `timeout`, the program gets SERVFAIL. At most 2,048 queries can wait.
 * A program keeps the search list with which it started.
 */

import { networkInterfaces } from 'node:os'
import type { Family } from '../../../stack/base/address/address.ts'
import { kernelHost } from '../../../stack/kernel/host.ts'
import { DNS_PORT, MESSAGE_BYTES_MAX, TYPE } from '../../dns/constants.ts'
import { Forwarder } from '../../dns/forwarder.ts'
import { queryServers } from '../../dns/lookup.ts'
import { addressesIn, encodeQuery } from '../../dns/queries.ts'
import { hostResolvConf, hostsAddress } from './dns-host.ts'
import type { GuestQuery } from './dns-server.ts'

const ARENA_BYTES = 4 * 1024 * 1024
/** Most questions that wait for an answer. A lookup has one for each family. */
const PENDING_MAX = 2_048
/** A server's turn as a share of `timeout`. It ends before the program gives up. */
const TURN_SHARE = 0.8

/** Replaces a zone's number (RFC 4007 §11.2) by its link's name, which sockets need. */
const withLinkName = (address: string): string =>
  address.replace(/(?<=%)\d+$/, index => {
    const links = Object.entries(networkInterfaces())
    return links.find(([, all]) => all?.some(({ scopeid }) => scopeid === Number(index)))?.[0] ?? index
  })

export class UpstreamDns {
  private readonly host = kernelHost({ arenaBytes: ARENA_BYTES })
  private current: { readonly conf: object; readonly forwarder: Forwarder } | null = null
  private turns = 0

  constructor() {
    this.host.unref()
  }

  /** Sends only the flags and the question of a checked query. @returns null if no server answers */
  query({ bytes, limit, isTcp, hasEdns }: Omit<GuestQuery, 'name' | 'type'>): Promise<Uint8Array | null> {
    const conf = hostResolvConf()
    const { servers, options, timeoutMs } = conf
    if (this.current?.conf !== conf)
      this.current = { conf, forwarder: new Forwarder(this.host, [], PENDING_MAX) }
    return this.current.forwarder.forward(bytes, limit, given => {
      const first = options.includes('rotate') ? this.turns++ % servers.length : 0
      const endpoints = [...servers.slice(first), ...servers.slice(0, first)].map(server => ({
        address: withLinkName(server),
        port: DNS_PORT,
      }))
      return queryServers(this.host, () => endpoints, {
        ...given,
        isTcp: isTcp || options.includes('use-vc'),
        omitsEdns: !hasEdns,
        // musl asks all servers at once, so each must be asked within one timeout.
        staggerMs: timeoutMs / servers.length,
        graceMs: timeoutMs * TURN_SHARE,
        limitMs: 2 * timeoutMs,
      })
    })
  }

  /** Finds the first of the names that has an address, if possible of this family. */
  async find(
    names: readonly string[],
    family: Family,
  ): Promise<{ name: string; addresses: string[]; aliases: string[] } | null> {
    const { options } = hostResolvConf()
    const both = family === 4 ? [TYPE.A, TYPE.AAAA] : [TYPE.AAAA, TYPE.A]
    const queryOptions = { limit: MESSAGE_BYTES_MAX, isTcp: false, hasEdns: options.includes('edns0') }
    for (const name of names) {
      let isSilent = true
      for (const type of options.includes('no-aaaa') ? [TYPE.A] : both) {
        const answer = await this.query({ bytes: encodeQuery(name, type), ...queryOptions })
        isSilent &&= answer === null
        if (answer === null) continue
        const aliases: string[] = []
        const addresses = addressesIn(answer, name, type, aliases).map(text => hostsAddress(text)!)
        if (addresses.length > 0) return { name, addresses, aliases }
      }
      if (isSilent) return null
    }
    return null
  }

  close(): Promise<void> {
    return this.host.close()
  }
}
