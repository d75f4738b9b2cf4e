/**
 * The rpcbind server: port 111 over TCP and UDP, IPv4 and IPv6, versions 2 (the port mapper), 3 and 4.
 *
 * Servers in the same process register directly through {@link RpcbindServer.here}; others on the same machine use SET.
 *
 * Unlike in RFC 1833 §2.2.2, GETADDRLIST omits wildcard addresses of the other address family, because the client
 * cannot call them. Debian's rpcbind omits that family entirely.
 *
 * The server departs from its RFC on purpose in these ways:
 *
 * - RFC 1833: CALLIT, BCAST and INDIRECT forward calls. In Putnext, these calls get PROC_UNAVAIL and are counted.
 *   Forwarded calls would appear to be local, and could amplify traffic. `rpcinfo -b` does not find a node's services.
 * - RFC 1833: DUMP and GETSTAT for all callers. In Putnext, remote UDP callers get AUTH_TOOWEAK. The replies could be
 *   used for amplification attacks. Ask over TCP.
 * - RFC 1833 §2.2.1: entries stay until UNSET. In Putnext, entries with the owner `putnext lease=SECONDS` expire unless
 *   they are renewed. Dead servers must disappear. So does a server that is paused for longer than its lease.
 */

import { UNSPECIFIED_V4, UNSPECIFIED_V6 } from '../../../stack/base/address/address.ts'
import { type Duration, seconds } from '../../../stack/base/time.ts'
import { forOtherSystems, type SocketHost } from '../../../stack/socket/host.ts'
import type { RpcListening } from '../server/listening.ts'
import { RpcServer } from '../server/server.ts'
import type { RpcServerOptions } from '../server/settings.ts'
import { callOrigin } from './call-origin.ts'
import { NETIDS } from './netid.ts'
import type { RegistrationTarget } from './registration.ts'
import { REGISTRATIONS_MAX, Registrations, SUPERUSER } from './registrations.ts'
import { RpcbindServices } from './services.ts'
import { formatUniversal } from './universal-address.ts'
import { RPCBIND_PORT, RPCBIND_PROGRAM } from './well-known.ts'

/** Maximum concurrent connections. Each is short-lived and makes only a call or two. */
const CONNECTIONS_MAX = 256

/** Options of {@link RpcbindServer.start}. */
export interface RpcbindServerOptions {
  /** Port to listen on. Default: 111. */
  readonly port?: number
  /** Address to listen on. Default: `::`, which also accepts IPv4. */
  readonly address?: string
  /** Callers from which SET and UNSET are accepted: those on this machine (the default), or all. */
  readonly changes?: 'local' | 'anyone'
  /** Whether to send lists in reply to datagrams from other machines. A forged source allows amplification attacks. */
  readonly amplifies?: boolean
  /** Maximum number of entries. Default: 1,024. */
  readonly maxEntries?: number
  /** Seconds since 1970, for GETTIME; the host's clock by default. */
  readonly unixSeconds?: () => number
  /** Overrides for the RPC server's limits and hooks. */
  readonly server?: Pick<RpcServerOptions, 'maxConnections' | 'stallMs' | 'trace' | 'onError' | 'secretWord'>
}

/**
 * An rpcbind server: gives callers the addresses of programs. A node runs one with `services: [rpcbind]` in its file.
 */
export class RpcbindServer {
  /** @internal */
  readonly table: Registrations
  /** The services for versions 2, 3 and 4. @internal */
  readonly services: RpcbindServices
  /** The underlying RPC server, with its counters. */
  readonly server: RpcServer
  /** Registration target for servers in this process. Their entries belong to the superuser. */
  readonly here: RegistrationTarget
  /** Addresses that the server listens on. */
  readonly places: readonly RpcListening[]

  private constructor(
    table: Registrations,
    services: RpcbindServices,
    server: RpcServer,
    here: RegistrationTarget,
    listening: readonly RpcListening[],
  ) {
    this.table = table
    this.services = services
    this.server = server
    this.here = here
    this.places = listening
  }

  /**
   * Starts an rpcbind server on a stack.
   * @throws StackError `ERR_ADDR_IN_USE` if the port is in use
   */
  static async start(host: SocketHost, options: RpcbindServerOptions = {}): Promise<RpcbindServer> {
    const { port = RPCBIND_PORT, address = '::', unixSeconds } = options
    const { clock, wallMs } = host.runtime
    const table = new Registrations(options.maxEntries ?? REGISTRATIONS_MAX)
    const services = new RpcbindServices({
      table,
      callerOf: callOrigin,
      now: () => clock.now(),
      unixSeconds: unixSeconds ?? (() => Math.floor(wallMs() / 1_000)),
      changes: options.changes ?? 'local',
      amplifies: options.amplifies ?? false,
    })
    const server = new RpcServer(host, { maxConnections: CONNECTIONS_MAX, ...options.server })
    for (const service of services.services()) server.add(service)
    const listening = await server.listen({ port, address })
    if (forOtherSystems(host) !== host)
      await server
        .listen({ port: listening[0]!.port, address, transports: ['tcp'], isForOtherSystems: true })
        .catch(async error => {
          await server.close()
          throw error
        })
    for (const endpoint of listening) registerSelf(table, endpoint.transport, endpoint.port)
    const now = () => clock.now()
    const here: RegistrationTarget = {
      set: async (entry, leaseSeconds) => {
        const lease: Duration | null = leaseSeconds === null ? null : seconds(leaseSeconds)
        return table.set({ ...entry, owner: SUPERUSER }, lease, now())
      },
      unset: async (program, version, netid) => table.unset(program, version, netid, SUPERUSER, now()),
    }
    return new RpcbindServer(table, services, server, here, listening)
  }

  /** Counters of refusals and of changes to entries; for calls, see `server.counters`. */
  get counters(): Readonly<Record<string, number>> {
    return { ...this.services.counters, ...this.table.counters }
  }

  /** Closes the server immediately. Pending calls get no reply. */
  close(): Promise<void> {
    return this.server.close()
  }
}

/** Registers rpcbind itself, like any other program. The port mapper (version 2) is IPv4 only. */
function registerSelf(table: Registrations, transport: 'tcp' | 'udp', port: number): void {
  for (const { name, family } of NETIDS.filter(netid => netid.transport === transport)) {
    const address = formatUniversal({ address: family === 4 ? UNSPECIFIED_V4 : UNSPECIFIED_V6, port })
    for (const version of family === 4 ? [4, 3, 2] : [4, 3])
      table.setPermanent({ program: RPCBIND_PROGRAM, version, netid: name, address, owner: SUPERUSER })
  }
}
