/** rpcbind client: looks up programs, and sets and unsets entries (RFC 1833). */

import { parseAddress, withZoneOf } from '../../../stack/base/address/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { requireTime } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { OpaqueAuth } from '../auth.ts'
import { RpcClient } from '../client/client.ts'
import type { RpcLookup } from '../client/options.ts'
import { RpcError } from '../outcome.ts'
import { formatLease } from './lease.ts'
import { type NetidTransport, netidOf } from './netid.ts'
import type { RegistrationEntry, RegistrationTarget } from './registration.ts'
import type { RpcbindEntry } from './registrations.ts'
import {
  type Rpcb,
  type RpcbEntry,
  type RpcbStatByvers,
  rpcbindV2Procedures,
  rpcbindV3Procedures,
  rpcbindV4Procedures,
} from './rpcbind-types.ts'
import { formatUniversal, parseUniversal, type SocketAddress } from './universal-address.ts'
import { RPCBIND_PORT } from './well-known.ts'

const TIMEOUT_MS = 5_000

/** Which rpcbind to query, and how. */
export interface RpcbindClientOptions {
  /** Address of the machine that is queried. */
  readonly address: string
  /** rpcbind's port. Default: 111. */
  readonly port?: number
  /** Timeout for each query, in ms. Default: 5,000. */
  readonly timeoutMs?: number
  /** The caller's credentials; they determine the owner of an entry. */
  readonly credentials?: OpaqueAuth
}

/**
 * Queries an rpcbind and registers entries with it, as `RpcRegistration` does. To find a single port, use
 * `rpcbindLookup`.
 */
export class RpcbindClient implements RegistrationTarget {
  private readonly host: SocketHost
  private readonly options: RpcbindClientOptions
  private readonly family: 4 | 6
  /**
   * The address at which rpcbind is reached. Sent as a hint, because Debian's rpcbind uses it to choose among the
   * machine's addresses.
   */
  private readonly hint: string
  private readonly clients = new Map<NetidTransport, Promise<RpcClient>>()

  /** @throws StackError `ERR_BAD_ADDRESS` */
  constructor(host: SocketHost, options: RpcbindClientOptions) {
    const address = parseAddress(options.address)
    if (address === null)
      throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(options.address)} is not an IP address`)
    this.host = host
    this.options = options
    this.family = address.family
    this.hint = formatUniversal({ address, port: options.port ?? RPCBIND_PORT })
  }

  /**
   * Finds a program's address for a transport, in the address family used to reach rpcbind.
   * @param isExact - match only this version. If false, another version's address may be returned, and calls to that
   * address get PROG_MISMATCH
   * @returns null if the program is not registered
   * @throws RpcError
   */
  async find(
    program: number,
    version: number,
    transport: NetidTransport,
    isExact = false,
  ): Promise<SocketAddress | null> {
    const caller = await this.caller(transport)
    const netid = netidOf(transport, this.family)
    const query: Rpcb = { prog: program, vers: version, netid: netid.name, address: this.hint, owner: '' }
    if (isExact)
      return this.withZone(parseUniversal(await caller.call(rpcbindV4Procedures.getversaddr, query)))
    const found = await newestFirst<SocketAddress | null>([
      async () => parseUniversal(await caller.call(rpcbindV4Procedures.getaddr, query)),
      async () => parseUniversal(await caller.call(rpcbindV3Procedures.getaddr, query)),
      async () => {
        if (this.family === 6) return null
        const { protocol } = netid
        const port = await caller.call(rpcbindV2Procedures.getport, {
          prog: program,
          vers: version,
          protocol,
          port: 0,
        })
        return port === 0 ? null : { address: parseAddress(this.options.address)!, port }
      },
    ])
    return this.withZone(found.value)
  }

  /** rpcbind reports a link-local address without its zone: use the zone through which rpcbind was reached. */
  private withZone(found: SocketAddress | null): SocketAddress | null {
    if (found === null) return null
    return { address: withZoneOf(found.address, parseAddress(this.options.address)), port: found.port }
  }

  /**
   * Lists all entries.
   * @returns the entries, and the protocol version that supplied them. Version 2 (the port mapper) has no owners and no
   * IPv6
   */
  async dump(): Promise<{ readonly version: number; readonly entries: readonly RpcbindEntry[] }> {
    const caller = await this.caller('tcp')
    const { version, value } = await newestFirst<readonly RpcbindEntry[]>([
      async () => (await caller.call(rpcbindV4Procedures.dump, undefined)).map(({ map }) => fromRpcb(map)),
      async () => (await caller.call(rpcbindV3Procedures.dump, undefined)).map(({ map }) => fromRpcb(map)),
      () => this.dumpPorts(),
    ])
    return { version, entries: value }
  }

  /** The entries as the port mapper (version 2) reports them. */
  async dumpPorts(): Promise<readonly RpcbindEntry[]> {
    const list = await (await this.caller('tcp')).call(rpcbindV2Procedures.dump, undefined)
    return list.map(({ map: { prog, vers, protocol, port } }) => ({
      program: prog,
      version: vers,
      netid: protocol === 6 ? 'tcp' : protocol === 17 ? 'udp' : String(protocol),
      address: `0.0.0.0.${port >>> 8}.${port & 255}`,
      owner: '',
    }))
  }

  /** Returns a program version's addresses on all transports. Uses rpcbind version 4. */
  async addresses(program: number, version: number): Promise<readonly RpcbEntry[]> {
    const query: Rpcb = { prog: program, vers: version, netid: '', address: this.hint, owner: '' }
    const list = await (await this.caller('tcp')).call(rpcbindV4Procedures.getaddrlist, query)
    return list.map(({ entry }) => entry)
  }

  /** Returns rpcbind's request statistics for versions 2, 3 and 4. Uses rpcbind version 4. */
  async statistics(): Promise<RpcbStatByvers> {
    return (await this.caller('tcp')).call(rpcbindV4Procedures.getstat, undefined)
  }

  /**
   * Registers an entry with the rpcbind.
   * @param leaseSeconds - honoured only by Putnext's rpcbind; others keep an entry until it is unset
   */
  async set(entry: RegistrationEntry, leaseSeconds: number | null = null): Promise<boolean> {
    if (leaseSeconds !== null) requireTime('set(): leaseSeconds', leaseSeconds, 'seconds')
    const { program, version, netid, address } = entry
    const caller = await this.caller('tcp')
    const map: Rpcb = {
      prog: program,
      vers: version,
      netid,
      address,
      owner: leaseSeconds === null ? '' : formatLease(leaseSeconds),
    }
    const done = await newestFirst<boolean>([
      () => caller.call(rpcbindV4Procedures.set, map),
      () => caller.call(rpcbindV3Procedures.set, map),
    ])
    return done.value
  }

  /**
   * Removes the entries of one version of a program.
   * @param netid - empty for all transports
   */
  async unset(program: number, version: number, netid: string): Promise<boolean> {
    const caller = await this.caller('tcp')
    const map: Rpcb = { prog: program, vers: version, netid, address: '', owner: '' }
    const done = await newestFirst<boolean>([
      () => caller.call(rpcbindV4Procedures.unset, map),
      () => caller.call(rpcbindV3Procedures.unset, map),
    ])
    return done.value
  }

  /** Closes the client. Idempotent. */
  close(): void {
    for (const client of this.clients.values())
      client.then(
        one => one.close(),
        () => {},
      )
    this.clients.clear()
  }

  /** Returns the client for a transport. RFC 1833 §2.2.1: a transport's address must be queried over that transport. */
  private caller(transport: NetidTransport): Promise<RpcClient> {
    return this.clients.getOrInsertComputed(transport, () => {
      const { address, port = RPCBIND_PORT, timeoutMs = TIMEOUT_MS, credentials } = this.options
      return RpcClient.connect(this.host, {
        address,
        port,
        transport,
        timeoutMs,
        lazy: true,
        persistent: false,
        ...(credentials === undefined ? {} : { credentials }),
      })
    })
  }
}

/**
 * Tries rpcbind version 4, then 3, then 2, until the server supports one.
 * @returns the first answer, and the version that gave it
 */
async function newestFirst<T>(
  queries: readonly (() => Promise<T>)[],
): Promise<{ version: number; value: T }> {
  for (const [at, query] of queries.entries()) {
    try {
      return { version: 4 - at, value: await query() }
    } catch (error) {
      const isOld =
        error instanceof RpcError && (error.status === 'PROG_MISMATCH' || error.status === 'PROC_UNAVAIL')
      if (!isOld || at === queries.length - 1) throw error
    }
  }
  throw new StackError('ERR_BAD_ARGUMENT', 'nothing was asked')
}

function fromRpcb({ prog, vers, netid, address, owner }: Rpcb): RpcbindEntry {
  return { program: prog, version: vers, netid, address, owner }
}

/**
 * The port lookup for `RpcClient`. Queries the rpcbind on the server's machine for each new connection, without
 * caching.
 */
export function rpcbindLookup(host: SocketHost, options: RpcbindClientOptions): RpcLookup {
  return async (program, version, transport) => {
    const rpcbind = new RpcbindClient(host, options)
    try {
      const found = await rpcbind.find(program, version, transport)
      if (found !== null) return found.port
    } finally {
      rpcbind.close()
    }
    throw new StackError(
      'ERR_NOT_FOUND',
      `program ${program} is not registered at ${options.address} for ${transport}`,
      {
        hint: `"putnext rpc info ${options.address}" shows what is`,
      },
    )
  }
}
