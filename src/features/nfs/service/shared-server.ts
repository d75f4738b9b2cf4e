/**
 * A file server with failover between nodes. The node that holds the lease `nfs/NAME` serves; when the lease ends, the
 * next one takes over. Handles stay valid if both use the same file system, and clients resend data that the first had
 * not committed.
 */

import { Standby } from '../../../distributed/serving/standby.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import { type Lease, Leases } from '../../../distributed/store/lease/index.ts'
import { anyAborted } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { NfsFailure } from './failure.ts'
import { FileLocks } from './file/locks.ts'
import type { ServerHealth } from './health.ts'
import { Nfsstat3 } from './protocol/nfs3-types.ts'
import { NfsServer, type NfsServerOptions } from './server.ts'
import type { Guard } from './site.ts'

/** Delay before retrying after the server failed to start, in ms. */
const RETRY_MS = 2_000
/** Delay in ms before reporting that this node is waiting for its turn. */
const WAITING_MS = 1_000

export interface SharedServerOptions extends NfsServerOptions {
  readonly name: string
  /** Called before this node starts serving, and as soon as it may no longer serve. */
  readonly onActive: (isMine: boolean) => void
  /** Called when this node starts serving. The function it returns is called when serving stops. */
  readonly onServing: (server: NfsServer) => Promise<() => Promise<void>>
  /** Called with the reason when this node stops serving while it is still running. */
  readonly onLost: (reason: string) => void
  readonly onError: (error: Error) => void
  /** Called when this node can no longer serve, and with null when it can again. */
  readonly onHealth: (problem: string | null) => void
  /** Called when another node is serving, or was until recently. */
  readonly onWaiting: () => void
}

export class SharedNfsServer {
  private readonly host: SocketHost
  private readonly store: StoreClient
  private readonly serverHealth: ServerHealth
  private readonly options: SharedServerOptions
  private readonly standby: Standby
  private server: NfsServer | null = null
  /** Whether the virtual address was taken while its link did not work, so that the clients were not notified. */
  private isUnannounced = false

  constructor(host: SocketHost, store: StoreClient, needs: ServerHealth, options: SharedServerOptions) {
    this.host = host
    this.store = store
    this.serverHealth = needs
    this.options = options
    const leases = new Leases(store, host.runtime)
    const waiters = async (): Promise<number> =>
      (await store.list(`lease/nfs%2F${options.name}/`, { keysOnly: true })).values.length
    this.standby = new Standby(host.runtime, {
      problem: () => needs.problem(),
      acquire: signal => this.acquire(leases, signal),
      lastResort: {
        isUseful: () => needs.fatalProblem() === null,
        async acquire(signal) {
          // Even a brief entry in the queue would make an unhealthy holder give way.
          const isFree = (await Promise.race([waiters(), anyAborted(signal)])) === 0
          return isFree ? leases.acquire(`nfs/${options.name}`, { signal, waitMs: 0 }) : null
        },
      },
      serve: (lease, signal) => this.serve(lease, signal),
      isServing: () => this.server !== null,
      afterCheck: () => this.afterCheck(),
      hasSuccessor: async () => (await waiters()) > 1,
      probe: waiters,
      onHealth: options.onHealth,
      onError(error) {
        options.onError(error)
        return RETRY_MS
      },
    })
  }

  health(): string | null {
    return this.standby.health()
  }

  close(): Promise<void> {
    return this.standby.close()
  }

  private async acquire(leases: Leases, signal: AbortSignal): Promise<Lease> {
    const { clock, timers } = this.host.runtime
    const waiting = new Timer(() => this.options.onWaiting())
    timers.arm(waiting, after(clock.now(), milliseconds(WAITING_MS)))
    try {
      return await leases.acquire(`nfs/${this.options.name}`, { signal })
    } finally {
      timers.cancel(waiting)
    }
  }

  private afterCheck(): string | null {
    const { serverHealth: needs, options } = this
    if (this.isUnannounced || needs.virtualAddress?.isMisplaced)
      for (const isMine of [false, true]) options.onActive(isMine)
    this.isUnannounced = false
    return needs.directories.replaced(this.server!.exports)
  }

  private async serve(lease: Lease, signal: AbortSignal): Promise<void> {
    const { host, store, serverHealth: needs, options, standby } = this
    const locks = new FileLocks(store, host.runtime, Object.keys(options.exports))
    // In a graceful shutdown, this server notifies its clients first. Otherwise it leaves them to the next server.
    const isLost = (): boolean => lease.signal.aborted || (signal.aborted && !standby.isClosing)
    try {
      await Promise.race([locks.ready().then(() => needs.directories.examine()), anyAborted(signal)])
      if (signal.aborted || needs.fatalProblem() !== null) return
      lease.check()
      this.isUnannounced = needs.problem() !== null
      options.onActive(true)
      // Give up serving at once, before the stack handles packets that arrived during a stall. Another node may be
      // serving by now, and must not see its address as taken.
      for (const each of [signal, lease.signal])
        each.addEventListener('abort', () => isLost() && options.onActive(false))
      const server = await NfsServer.start(
        host,
        { ...options, isShared: true },
        createGuard(lease, locks, isLost),
      )
      locks.callers = () => server.callers
      this.server = server
      try {
        const stopped = signal.aborted ? null : await options.onServing(server)
        await anyAborted(signal)
        if (isLost()) {
          server.forgetClients()
          options.onLost(lease.signal.aborted ? lease.signal.reason.message : signal.reason)
        }
        await stopped?.()
      } finally {
        this.server = null
        await server.close()
      }
    } finally {
      options.onActive(false)
      locks.close()
    }
  }
}

function createGuard(lease: Lease, locks: FileLocks, isLost: () => boolean): Guard {
  return {
    changing: locks.changing,
    admit: () => {
      try {
        lease.check()
      } catch {
        // The check has aborted the lease's signal.
      }
      // Another node may be serving by now. Clients retry and reach that node.
      if (isLost()) throw new NfsFailure(Nfsstat3.NFS3ERR_JUKEBOX)
    },
    needsPaths: () => locks.isUsed,
    admitChange: (exported, path, isComplete, context) => locks.admit(exported, path, isComplete, context),
  }
}
