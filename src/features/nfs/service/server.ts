/** A file server: NFS version 3, MOUNT, ACLs and the lock manager on one port, over TCP and UDP. */
import { join } from 'node:path'
import type { RpcListening } from '../../../distributed/rpc/index.ts'
import { RpcServer } from '../../../distributed/rpc/server/server.ts'
import { after, seconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { CallerGate, type Callers } from '../../../stack/socket/caller-gate.ts'
import { forOtherSystems, type SocketHost } from '../../../stack/socket/host.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { aclV3Service } from './acl/acl-types.ts'
import { aclProcedures } from './acl/service.ts'
import { CacheLeases } from './cache/service.ts'
import { CLIENTS_FILE, KEY_FILE, LOCKS_FILE } from './export-key.ts'
import { FormerClients } from './former-clients.ts'
import { type ExportOptions, NfsExport } from './nfs-export.ts'
import { LockManager } from './nlm/lock-manager.ts'
import { LockingHosts } from './nlm/locking-hosts.ts'
import { NFS_PORT } from './port.ts'
import { changingProcedures } from './procedures/changing.ts'
import { creatingProcedures } from './procedures/creating.ts'
import { Listings } from './procedures/listing.ts'
import { MountService } from './procedures/mounting.ts'
import { queryProcedures, RECORD_BYTES_MAX } from './procedures/queries.ts'
import { NfsTransfer } from './procedures/transfer.ts'
import { mountV3Service } from './protocol/mount3-types.ts'
import { type NfsV3Service, nfsV3Service } from './protocol/nfs3-types.ts'
import { type Guard, NfsSite } from './site.ts'
import { Snapshots } from './snapshots.ts'

/** Interval at which unused read-ahead chunks are freed, in seconds. */
const SWEEP_SECONDS = 10
/** Maximum concurrent calls per connection. Further calls stay unread, which closes the TCP window. */
const CALLS_PER_CONNECTION = 16
/**
 * Maximum concurrent calls of all connections. Set so high that no connection waits for another, since a call that
 * waits too long is refused.
 */
const CALLS = 1_000_000

export interface NfsServerOptions {
  /** Exports by name. Clients mount `/NAME`. */
  readonly exports: Readonly<Record<string, ExportOptions>>
  readonly port?: number
  /** The hosts that may use the exports without `hosts`. */
  readonly from?: Callers | undefined
  readonly address?: string | undefined
  /** A virtual address that other servers may have held before; see `shared-server`. */
  readonly virtualAddress?: string | undefined
  /** Whether servers on other nodes take turns with this one. */
  readonly isShared?: boolean
  /** How long a change waits for an unresponsive client that has the file cached, in ms. Default: 6,000. */
  readonly leaseMs?: number
}

const admitAll = (): Guard => ({ changing: new Set(), admit: () => {}, admitChange: () => {} })

export class NfsServer {
  readonly rpc: RpcServer
  readonly exports: readonly NfsExport[]
  listening: readonly RpcListening[] = []
  /** Snapshots by export name, for the exports that have them. */
  readonly snapshots = new Map<string, Snapshots>()
  /** The lock manager. Call its `recover` once this server is registered with rpcbind. */
  readonly locks: LockManager
  private isReplaced = false
  private readonly host: SocketHost
  private readonly site: NfsSite
  private readonly clients: FormerClients
  private readonly transfer: NfsTransfer
  private readonly leases: CacheLeases
  private readonly sweeper = new Timer(() => this.sweep())

  private constructor(
    host: SocketHost,
    exports: readonly NfsExport[],
    guard: Guard,
    hosts: LockingHosts,
    { leaseMs, isShared, from }: NfsServerOptions,
  ) {
    this.host = host
    this.exports = exports
    const listed = exports.flatMap(({ hostNames }) => hostNames)
    const gate = new CallerGate(host, {
      noun: 'the file server',
      place: 'services.nfs',
      from,
      members: () => listed,
    })
    const unlistedNames = (): readonly string[] => {
      const callers = gate.from
      return callers === 'anyone' ? [] : callers.length > 0 ? callers : ['localhost']
    }
    for (const exported of exports) {
      exported.admitsUnlisted = address => gate.admitsWithoutMembers(address)
      exported.unlistedNames = unlistedNames
    }
    this.rpc = new RpcServer(host, {
      gate,
      service: { concurrency: CALLS },
      maxCallsPerConnection: CALLS_PER_CONNECTION,
      atMostOnce: { streams: true },
      records: { maxRecordBytes: RECORD_BYTES_MAX },
    })
    const site = new NfsSite(host.runtime, exports, guard)
    this.site = site
    this.clients = new FormerClients(host, join(exports[0]!.directory, CLIENTS_FILE))
    site.admission.onPeer = peer => this.clients.remember(peer)
    this.transfer = new NfsTransfer(site)
    this.leases = new CacheLeases(site, leaseMs, isShared)
    const procedures = this.leases.wrap(createProcedures(site, this.transfer))
    this.rpc.add(nfsV3Service(procedures)).add(mountV3Service(new MountService(site)))
    this.rpc.add(this.leases.service)
    this.rpc.add(aclV3Service(aclProcedures(site, this.leases)))
    this.locks = new LockManager(host, site, hosts)
    for (const service of this.locks.services) this.rpc.add(service)
    this.sweep()
  }

  /** @throws StackError if a directory cannot be used; `ERR_ADDR_IN_USE` */
  static async start(host: SocketHost, options: NfsServerOptions, guard = admitAll()): Promise<NfsServer> {
    const exports: NfsExport[] = []
    try {
      for (const [name, each] of Object.entries(options.exports))
        exports.push(await NfsExport.open(name, each))
      const hosts = await LockingHosts.read(join(exports[0]!.directory, LOCKS_FILE), host.runtime.wallMs())
      const server = new NfsServer(forOtherSystems(host), exports, guard, hosts, options)
      try {
        const { port = NFS_PORT, address } = options
        const endpoint = address === undefined ? { port } : { port, address }
        // The window lets a client send the largest write in one go.
        const settings = { firstReceiveBytes: RECORD_BYTES_MAX }
        server.listening = await server.rpc.listen({ ...endpoint, settings })
        await server.clients.notify(server.rpc, server.listening[0]!.port, options.virtualAddress)
        await server.beginSnapshots(options.exports, guard)
        reportLimits(host.runtime, exports)
        return server
      } catch (error) {
        await server.end()
        throw error
      }
    } catch (error) {
      for (const each of exports) each.close()
      throw error
    }
  }

  /** Addresses from which clients have called; the latest come first. */
  get callers(): readonly string[] {
    return this.clients.addresses
  }

  /** Stops recording clients in the directory, because another server has taken them over. */
  forgetClients(): void {
    this.isReplaced = true
    this.clients.abandon()
  }

  async close(): Promise<void> {
    await this.end()
    for (const each of this.exports) each.close()
  }

  private async beginSnapshots(exports: NfsServerOptions['exports'], guard: Guard): Promise<void> {
    const { runtime } = this.host
    for (const exported of this.exports) {
      const { name } = exported
      const { snapshots } = exports[name]!
      if (snapshots === undefined) continue
      const own = new Snapshots(runtime, exported, snapshots, () => guard.admit(exported))
      this.snapshots.set(name, own)
      await own.start()
    }
  }

  private async end(): Promise<void> {
    this.host.runtime.timers.cancel(this.sweeper)
    for (const each of this.snapshots.values()) await each.close()
    const closed = this.rpc.close()
    this.leases.close()
    await closed
    await this.site.idle()
    await this.locks.close(this.isReplaced)
    await this.clients.close()
    await this.transfer.readAhead.clear()
  }

  private sweep(): void {
    void this.transfer.readAhead.clear()
    const { clock, timers } = this.host.runtime
    timers.arm(this.sweeper, after(clock.now(), seconds(SWEEP_SECONDS)))
  }
}

/** Warns about the limitations that missing privileges cause. */
function reportLimits(runtime: Runtime, exports: readonly NfsExport[]): void {
  if (exports.some(({ actsAsCallers }) => !actsAsCallers))
    runtime.event(
      'warn',
      'nfs.one-user',
      'the file server may not act as other users: every client may do what the user of this node may, new files belong ' +
        'to that user, and "squash" has no effect. Run the node as root, or limit clients by "hosts" and "readOnly"',
    )
  const searched = exports.filter(({ tree }) => !tree.usesKernelHandles).map(({ name }) => name)
  if (searched.length > 0)
    runtime.event(
      'info',
      'nfs.no-kernel-handles',
      `the kernel does not open files of ${searched.join(', ')} by handle (that takes CAP_DAC_READ_SEARCH, a file ` +
        `system that can, and a ${KEY_FILE} that only this user can read): the server searches for files that were ` +
        'renamed without it',
    )
}

/** Assembles the NFS service from its groups of procedures. */
function createProcedures(site: NfsSite, transfer: NfsTransfer): NfsV3Service {
  const listings = new Listings(site)
  return {
    ...queryProcedures(site),
    ...creatingProcedures(site),
    ...changingProcedures(site),
    readdir: (argument, context) => listings.list(argument, context),
    readdirplus: (argument, context) => listings.list(argument, context),
    read: (argument, context) => transfer.read(argument, context),
    write: (argument, context) => transfer.write(argument, context),
    commit: (argument, context) => transfer.commit(argument, context),
  }
}
