/**
 * The three versions of the protocol over one table: the port mapper (2) and rpcbind (3, 4), RFC 1833.
 *
 * Entries are set and unset only by callers on this machine, unless configured otherwise, and only by their owner.
 * Lists are not sent in reply to remote datagrams, whose source may be forged: the reply would be many times as long as
 * the request. Calls are not forwarded (CALLIT, BCAST, INDIRECT): that would hide the caller, and turn one broadcast
 * into many replies. Both refusals are counted.
 */

import { isUnspecified, UNSPECIFIED_V4 } from '../../../stack/base/address/address.ts'
import { type Counters, declareCounters, PROTOCOL, plainCounters } from '../../../stack/base/counters.ts'
import { type Instant, seconds } from '../../../stack/base/time.ts'
import { RpcStatusError } from '../server/status-error.ts'
import { AUTH_TOOWEAK, PROC_UNAVAIL } from '../status.ts'
import type { RpcContext, RpcHandler, RpcService } from '../stub-types.ts'
import type { RpcbindCaller } from './caller.ts'
import { parseLease } from './lease.ts'
import { NO_NETBUF, readNetbuf, toNetbuf } from './netbuf.ts'
import { type Netid, netidNamed, netidOfProtocol } from './netid.ts'
import { type Registrations, type RpcbindEntry, SUPERUSER, UNKNOWN_OWNER } from './registrations.ts'
import {
  type Netbuf,
  type Pmap,
  type Rpcb,
  type RpcbEntryList,
  type RpcbindV2Service,
  type RpcbindV3Service,
  type RpcbindV4Service,
  rpcbindV2Service,
  rpcbindV3Service,
  rpcbindV4Service,
} from './rpcbind-types.ts'
import { type ProtocolVersion, RpcbindStatistics } from './statistics.ts'
import { formatUniversal, mergedAddress, parseUniversal, type SocketAddress } from './universal-address.ts'

const COUNTERS = declareCounters({
  /** SET or UNSET from another machine. */
  'refused-not-local': PROTOCOL,
  /** SET with an address that is not valid for a supported transport. */
  'refused-bad-address': PROTOCOL,
  /** A list requested by a datagram from another machine. */
  'refused-amplification': PROTOCOL,
  /** CALLIT, BCAST or INDIRECT. */
  'refused-forwarding': PROTOCOL,
})

type RpcbindServiceCounters = Counters<(typeof COUNTERS.names)[number]>

export interface RpcbindServiceOptions {
  readonly table: Registrations
  /** Finds a call's caller, its transport, and the local address it arrived at. */
  readonly callerOf: (context: RpcContext) => RpcbindCaller
  readonly now: () => Instant
  /** Seconds since 1970. */
  readonly unixSeconds: () => number
  /** Callers from which SET and UNSET are accepted: those on this machine (the default), or all. */
  readonly changes?: 'local' | 'anyone'
  /** Whether to send lists in reply to datagrams from other machines. */
  readonly amplifies?: boolean
}

const PORT_MAX = 65_535

export class RpcbindServices {
  readonly counters: RpcbindServiceCounters = plainCounters(COUNTERS)
  readonly statistics = new RpcbindStatistics()
  private readonly options: RpcbindServiceOptions

  constructor(options: RpcbindServiceOptions) {
    this.options = options
  }

  /** Versions 2, 3 and 4, to be registered with a server. */
  services(): RpcService[] {
    return [
      this.withCallCounts(2, rpcbindV2Service(this.portMapper())),
      this.withCallCounts(3, rpcbindV3Service(this.version3())),
      this.withCallCounts(4, rpcbindV4Service(this.version4())),
    ]
  }

  private withCallCounts(version: ProtocolVersion, service: RpcService): RpcService {
    const count = (handler: RpcHandler): RpcHandler => {
      const number = handler.procedure.procedure
      return {
        procedure: handler.procedure,
        handle: (argument, context) => {
          this.statistics.countCall(version, number)
          return handler.handle(argument, context)
        },
      }
    }
    return { ...service, handlers: service.handlers.map(count) }
  }

  // ---- the versions

  private portMapper(): RpcbindV2Service {
    const { table, now } = this.options
    return {
      set: (map, context) => this.set(2, fromPmap(map), context),
      unset: (map, context) => {
        // Unset each transport separately: the port mapper must not remove IPv6 entries.
        const found = ['udp', 'tcp'].map(netid =>
          this.unset(2, { prog: map.prog, vers: map.vers, netid }, context),
        )
        return found.includes(true)
      },
      getport: ({ prog, vers, protocol }) => {
        const netid = netidOfProtocol(protocol)?.name ?? ''
        const found = table.findAnyVersion(prog, vers, netid, now())
        this.statistics.countLookup(2, prog, vers, netid, found !== null)
        return found === null ? 0 : (parseUniversal(found.address)?.port ?? 0)
      },
      dump: context => {
        this.checkListAllowed(context)
        return table.list(now()).flatMap(entry => {
          const map = toPmap(entry)
          return map === null ? [] : [{ map }]
        })
      },
      callit: () => this.refuseForwarding(),
    }
  }

  private version3(): RpcbindV3Service {
    return { ...this.rpcbind(3), callit: () => this.refuseForwarding() }
  }

  private version4(): RpcbindV4Service {
    return {
      ...this.rpcbind(4),
      bcast: () => this.refuseForwarding(),
      indirect: () => this.refuseForwarding(),
      getversaddr: (map, context) => this.lookUp(4, map, context, true),
      getaddrlist: (map, context) => this.addresses(map, context),
      getstat: context => {
        this.checkListAllowed(context)
        return this.statistics.byVersion()
      },
    }
  }

  /** The procedures that versions 3 and 4 share. */
  private rpcbind(version: 3 | 4): Omit<RpcbindV3Service, 'callit'> {
    const { table, now, unixSeconds } = this.options
    return {
      set: (map, context) => this.set(version, map, context),
      unset: (map, context) => this.unset(version, map, context),
      getaddr: (map, context) => this.lookUp(version, map, context, false),
      dump: context => {
        this.checkListAllowed(context)
        return table.list(now()).map(entry => ({ map: toRpcb(entry) }))
      },
      gettime: () => unixSeconds() >>> 0,
      uaddr2taddr: address => {
        const parsed = parseUniversal(address)
        return parsed === null ? NO_NETBUF : toNetbuf(parsed)
      },
      taddr2uaddr: (netbuf: Netbuf) => {
        const read = readNetbuf(netbuf)
        return read === null ? '' : formatUniversal(read)
      },
    }
  }

  // ---- changes

  private set(version: ProtocolVersion, map: Rpcb, context: RpcContext): boolean {
    const caller = this.options.callerOf(context)
    if (!this.mayChange(caller)) return false
    const address = parseUniversal(map.address)
    const netid = netidNamed(map.netid)
    if (address === null || netid === null || netid.family !== address.address.family) {
      this.counters['refused-bad-address']++
      return false
    }
    const { prog: program, vers } = map
    const entry = {
      program,
      version: vers,
      netid: netid.name,
      address: formatUniversal(address),
      owner: ownerOf(caller),
    }
    const lease = parseLease(map.owner)
    const isSet = this.options.table.set(entry, lease === null ? null : seconds(lease), this.options.now())
    if (isSet) this.statistics.countChange(version, 'set')
    return isSet
  }

  private unset(
    version: ProtocolVersion,
    map: { readonly prog: number; readonly vers: number; readonly netid: string },
    context: RpcContext,
  ): boolean {
    const caller = this.options.callerOf(context)
    if (!this.mayChange(caller)) return false
    const { table, now } = this.options
    const isUnset = table.unset(map.prog, map.vers, map.netid, ownerOf(caller), now())
    if (isUnset) this.statistics.countChange(version, 'unset')
    return isUnset
  }

  private mayChange(caller: RpcbindCaller): boolean {
    if (caller.isLocal || this.options.changes === 'anyone') return true
    this.counters['refused-not-local']++
    return false
  }

  // ---- questions

  /** RFC 1833 §2.2.1: uses the transport on which the call arrived, and ignores the one in the argument. */
  private lookUp(version: 3 | 4, map: Rpcb, context: RpcContext, isExact: boolean): string {
    const { table, now, callerOf } = this.options
    const caller = callerOf(context)
    const netid = caller.netid.name
    const found = isExact
      ? table.find(map.prog, map.vers, netid, now())
      : table.findAnyVersion(map.prog, map.vers, netid, now())
    this.statistics.countLookup(version, map.prog, map.vers, netid, found !== null)
    return found === null ? '' : addressForCaller(found, caller)
  }

  private addresses({ prog, vers }: Rpcb, context: RpcContext): RpcbEntryList[] {
    const { table, now, callerOf } = this.options
    const caller = callerOf(context)
    const found = table.list(now(), prog, vers).flatMap((entry): RpcbEntryList[] => {
      const netid = netidNamed(entry.netid)
      const address = addressForCaller(entry, caller)
      // Skip a wildcard address of the other family: the caller could not connect to it.
      if (netid === null || isWildcard(address)) return []
      return [{ entry: toRpcbEntry(address, netid) }]
    })
    this.statistics.countLookup(4, prog, vers, caller.netid.name, found.length > 0)
    return found
  }

  /**
   * Refuses to send a list over UDP to another machine. This prevents amplification (27): a long reply to a small
   * request with a forged source.
   */
  private checkListAllowed(context: RpcContext): void {
    const { netid, isLocal } = this.options.callerOf(context)
    if (netid.transport === 'tcp' || isLocal || this.options.amplifies === true) return
    this.counters['refused-amplification']++
    throw RpcStatusError.denied(AUTH_TOOWEAK, 'lists are given over TCP')
  }

  private refuseForwarding(): never {
    this.counters['refused-forwarding']++
    throw RpcStatusError.accepted(PROC_UNAVAIL, 'calls are not passed on')
  }
}

/** Returns the caller's owner name. AUTH_SYS is unverified, so uid 0 is the superuser only for a local caller. */
function ownerOf({ credentials, isLocal }: RpcbindCaller): string {
  if (credentials === null) return UNKNOWN_OWNER
  return credentials.uid === 0 && isLocal ? SUPERUSER : String(credentials.uid)
}

function addressForCaller(entry: RpcbindEntry, caller: RpcbindCaller): string {
  const address = parseUniversal(entry.address)
  return address === null ? entry.address : formatUniversal(mergedAddress(address, caller.local))
}

function isWildcard(universal: string): boolean {
  const parsed = parseUniversal(universal)
  return parsed !== null && isUnspecified(parsed.address)
}

function toRpcbEntry(
  address: string,
  { name, semantics, familyName, transport }: Netid,
): RpcbEntryList['entry'] {
  return { address, netid: name, semantics, family: familyName, protocol: transport }
}

function toRpcb({ program, version, netid, address, owner }: RpcbindEntry): Rpcb {
  return { prog: program, vers: version, netid, address, owner }
}

/** @returns null for an entry that the port mapper protocol cannot express */
function toPmap({ program, version, netid, address }: RpcbindEntry): Pmap | null {
  const known = netidNamed(netid)
  const parsed = parseUniversal(address)
  if (known === null || parsed === null || known.family !== 4) return null
  return { prog: program, vers: version, protocol: known.protocol, port: parsed.port }
}

/**
 * Converts a port mapping to an entry with the wildcard address. An invalid protocol or port gives an empty netid or
 * address.
 */
function fromPmap({ prog, vers, protocol, port }: Pmap): Rpcb {
  const all: SocketAddress = { address: UNSPECIFIED_V4, port }
  const netid = netidOfProtocol(protocol)?.name ?? ''
  return { prog, vers, netid, address: port > PORT_MAX ? '' : formatUniversal(all), owner: '' }
}
