/** Serves a node's store to other nodes. */
import type { Disk } from '../../../stack/machine/disk.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { RpcContext } from '../../rpc/stub-types.ts'
import { Coordinator } from '../commit/coordinator.ts'
import { Participant } from '../commit/participant.ts'
import { CommitPeers } from '../commit/peers.ts'
import { StoreSites, type StoreSitesOptions } from '../commit/store-sites.ts'
import { LEVEL } from '../protocol/levels.ts'
import { STORE_PORT } from '../protocol/port.ts'
import { type MembersReply, StoreV1Client, storeV1Service } from '../protocol/store-types.ts'
import { isCommand } from '../raft/members.ts'
import { groupService } from '../replication/group-service.ts'
import type { ReplicaSettings } from '../replication/replica.ts'
import { ReplicaSupervisor } from '../replication/replica-supervisor.ts'
import type { ReplicatedKind, StateOptions } from '../replication/replicated-state.ts'
import { MemberSupervisor, type MemberSupervisorOptions } from '../replication/supervisor.ts'
import { CLIENT_LIMITS, type ClientLimits } from './client-limits.ts'
import { ClientQuotas } from './client-quotas.ts'
import { refuseUnreplicated } from './folder-kind.ts'
import { type CallerOf, guarded } from './guarded.ts'
import { InternalAccess, type InternalAccessOptions, type Mac } from './internal-access.ts'
import { LoggedAuth } from './logged-auth.ts'
import { describeCommand } from './marks.ts'
import { clusterIn, membersIn, restore } from './restored.ts'
import { ServedStore } from './served.ts'
import type { CommitParts } from './service.ts'
import { Store, type StoreOptions } from './store.ts'
import { trialWrite } from './trial-write.ts'
import { STORE_WORDING } from './wording.ts'

/** Maximum concurrent calls of all clients. Most of them wait for the disk. */
const CALLS_MAX = 65_536
/** Extra calls allowed per connection, for queries from other stores, which do not count against a client's quota. */
const OTHER_CALLS = 256

/** Without `trust`, a caller that is admitted has the rights of a node. */
const INTERNAL_CALLER = { kind: 'node', name: '' } as const

export interface StoreServerOptions
  extends Pick<StoreSitesOptions, 'threePhase'>,
    Pick<MemberSupervisorOptions, 'from' | 'listed'> {
  readonly disk: Disk
  readonly directory: string
  /** Name of the store's owner. */
  readonly name: string
  readonly port?: number
  /** The address to listen on; all by default. */
  readonly stackAddress?: string | undefined
  /** Whether clients also reach the store on the kernel's sockets. */
  readonly kernel?: boolean | undefined
  /** Limits for each client; see {@link CLIENT_LIMITS}. */
  readonly limits?: Partial<ClientLimits> | undefined
  /** Set on a node with `trust`: the permissions of users then apply to calls from the start. */
  readonly callerOf?: CallerOf | undefined
  /** Used without `callerOf`: lets members prove what they are. */
  readonly mac?: Mac
  /** Used with `callerOf`: whether a centre's keys are closed to a caller. */
  readonly isBarred?: (
    store: Pick<Store, 'history'> & { readonly isReplicated: boolean },
    context: RpcContext,
  ) => boolean
  readonly snapshotBytes?: number | undefined
  readonly segmentBytes?: number | undefined
  /** Set if the store is replicated across several nodes. */
  readonly replicated?: ReplicatedStoreSettings | undefined
}

interface ReplicatedStoreSettings extends Omit<ReplicaSettings, 'port'> {
  /** The command level that this replica supports; upgrade tests set an older level. */
  readonly level?: number | undefined
}

/** Keeps a store that is not replicated. */
class StandaloneSupervisor extends MemberSupervisor<Store> {
  private readonly storeOptions: OwnStoreOptions

  constructor(host: SocketHost, storeOptions: OwnStoreOptions, options: MemberSupervisorOptions) {
    super(host, STORE_WORDING, options)
    this.storeOptions = storeOptions
  }

  protected openState(options: StateOptions): Promise<Store> {
    return Store.open({ ...this.storeOptions, ...options })
  }
}

export class StoreServer {
  private readonly host: SocketHost
  private readonly supervisor: MemberSupervisor<Store>
  /** The same object as `supervisor` if the store is replicated. */
  private readonly group: ReplicaSupervisor<Store> | null
  private readonly parts: CommitParts
  private readonly peers: CommitPeers
  private readonly quotas: ClientQuotas
  /** Null on a node with `trust`. */
  private readonly internalAccess: InternalAccess | null

  private constructor(host: SocketHost, given: StoreServerOptions) {
    const { disk, directory: folder, name, snapshotBytes, segmentBytes } = given
    const { limits, replicated, threePhase, kernel, port = STORE_PORT } = given
    const { clock, timers, identity: random } = host.runtime
    this.host = host
    this.quotas = new ClientQuotas({ ...CLIENT_LIMITS, ...limits })
    const own: OwnStoreOptions = { onLeaseEnded: lease => this.quotas.releaseLease(lease) }
    this.internalAccess =
      given.callerOf === undefined ? new InternalAccess(host, this.internalCallOptions(given.mac)) : null
    const onTick = (): void => {
      this.internalAccess?.tick()
      this.resolveOpenTxns()
    }
    const hooks = { onTick, onStopped: () => this.peers.close() }
    const storeOptions = {
      disk,
      folder,
      name,
      snapshotBytes,
      segmentBytes,
      from: given.from,
      listed: given.listed,
      ...hooks,
    }
    this.group =
      replicated === undefined
        ? null
        : new ReplicaSupervisor(host, storeKind(own, replicated.level), {
            ...storeOptions,
            ...replicated,
            port,
          })
    if (this.group !== null && this.internalAccess !== null)
      this.group.admits = this.internalAccess.admits.bind(this.internalAccess)
    this.supervisor = this.group ?? new StandaloneSupervisor(host, own, storeOptions)
    this.peers = new CommitPeers(host, {
      store: () => this.current(),
      members: replicated === undefined ? null : () => this.members()!.members,
      isOnKernel: kernel === true,
    })
    const { wallMs } = host.runtime
    const common = {
      store: () => this.current(),
      peerAt: this.peers.peerAt.bind(this.peers),
      wallMs,
      marks: host.runtime,
    }
    this.parts = {
      coordinator: new Coordinator({ ...common, random, clock, timers }),
      participant: new Participant(common),
      sites: new StoreSites({ ...common, random, clock, timers, threePhase }),
      wallMs,
      peers: this.peers,
    }
  }

  private internalCallOptions(mac: Mac | undefined): InternalAccessOptions {
    return {
      mac,
      auth: () => this.supervisor.state?.people ?? null,
      group: () => {
        const replica = this.group?.replica ?? null
        return replica && { self: replica.id, all: replica.log.core.members.all }
      },
    }
  }

  /** @throws StackError as `Journal.open`, and if the port is taken */
  static async start(host: SocketHost, options: StoreServerOptions): Promise<StoreServer> {
    const server = new StoreServer(host, options)
    try {
      const { supervisor, group, quotas, parts } = server
      await supervisor.open()
      const service = new ServedStore(
        quotas,
        () => server.current(),
        options.name,
        host.runtime,
        parts,
        group === null
          ? undefined
          : { ...groupService(group.membership), predecessors: () => supervisor.own().predecessors },
      )
      const { requests, transactions } = quotas.limits
      const { callerOf, isBarred } = options
      const { isReplicated } = server
      // A store that is being reopened refuses each call anyway.
      const bars = (context: RpcContext): boolean =>
        supervisor.state !== null &&
        isBarred?.({ history: supervisor.state.history, isReplicated }, context) === true
      const { internalAccess } = server
      const offered = guarded(service, {
        current: () => server.current(),
        hasTrust: internalAccess === null,
        callerOf: callerOf ?? (context => (internalAccess!.admits(context) ? INTERNAL_CALLER : null)),
        isBarred: bars,
      })
      if (internalAccess !== null && group !== null) supervisor.rpc.add(internalAccess.service)
      supervisor.serve(storeV1Service(offered), {
        concurrency: CALLS_MAX,
        // Set above the client quotas, so that a client hits its quota first and gets a refusal that names it.
        concurrencyPerConnection: Math.min(CALLS_MAX, requests + transactions + OTHER_CALLS),
      })
      await supervisor.listen(options.port ?? STORE_PORT, options.stackAddress)
      return server
    } catch (error) {
      await server.close()
      throw error
    }
  }

  /** Accepts calls on one more port. @throws StackError `ERR_ADDR_IN_USE` */
  listen(port: number): Promise<void> {
    return this.supervisor.listen(port)
  }

  /** The addresses of the members, for a gate. */
  memberAddresses(): readonly string[] {
    return this.supervisor.memberAddresses()
  }

  /** See {@link MemberSupervisor.isDiskFull}. */
  get isDiskFull(): boolean {
    return this.supervisor.isDiskFull
  }

  /** The reason why this store does not do its job; null if it does. */
  health(): string | null {
    return this.supervisor.health()
  }

  /** Whether this node is a member of a replicated store, and is unhealthy because it knows no leader. */
  get hasNoLeader(): boolean {
    return this.group?.problem === 'no-leader'
  }

  /** Whether this node waits to be added to a replicated store. */
  get isWaiting(): boolean {
    return this.supervisor.isWaiting
  }

  /** The time to live of a key's lease in this node's copy, in ms; null if it has no such key with a lease. */
  leaseMsOf(key: string): number | null {
    const store = this.supervisor.state
    const found = store?.history.get(key) ?? null
    return found && (store?.leasesById.logged(found.lease)?.ttlMs ?? null)
  }

  /** For a replicated store only. @returns a function for each attempt at the write; see {@link trialWrite} */
  beginTrial(): () => Promise<boolean> {
    let lastIndex = this.group?.replica?.log.lastIndex
    return async () => {
      const replica = this.group!.member()
      lastIndex ??= replica.log.lastIndex
      return trialWrite(this.host, replica, lastIndex)
    }
  }

  /** Periodically asks about undecided transactions, and announces decided ones. */
  private resolveOpenTxns(): void {
    if (this.supervisor.state?.isLeading !== true) return
    this.parts.participant.retry()
    this.parts.coordinator.resendOutcomes()
    this.parts.sites.resumeStalled()
    this.peers.tick()
  }

  /** The store's id; 0 until this node has learned it. */
  get id(): bigint {
    return this.supervisor.id
  }

  get isReplicated(): boolean {
    return this.group !== null
  }

  get leadership(): MemberSupervisor<Store>['leadership'] {
    return this.supervisor.leadership
  }

  /** For a replicated store only: this node's ID in it. @throws StoreRefusal `disk-full`, `reopening` */
  get memberId(): bigint {
    return this.group!.member().id
  }

  /**
   * The store's members, as this node knows them; null if the store is not replicated.
   * @throws StoreRefusal `disk-full`, `reopening`
   */
  members(): MembersReply | null {
    return this.group?.membership.members() ?? null
  }

  /** @throws StoreRefusal `disk-full`, `reopening`, `not-leader`, `waiting` */
  current(): Store {
    return this.supervisor.current()
  }

  /** This node's copy of the store, whether it leads or not. @throws StoreRefusal `disk-full`, `reopening` */
  own(): Store {
    return this.supervisor.own()
  }

  close(): Promise<void> {
    return this.supervisor.close()
  }

  /** Stops as if the process had died. */
  abandon(): Promise<void> {
    return this.supervisor.abandon()
  }
}

type OwnStoreOptions = Omit<StoreOptions, keyof StateOptions>

/** The store, as replication sees it. */
const storeKind = (own: OwnStoreOptions, level = LEVEL): ReplicatedKind<Store> => ({
  wording: STORE_WORDING,
  level: () => level,
  describe: describeCommand,
  apiOf: rpc => new StoreV1Client(rpc),
  membersIn,
  async restore(journal, options) {
    const restored = await restore(journal)
    const logged = new LoggedAuth(restored.state.people, restored.applied)
    let hasMembers = restored.members !== null
    return {
      onLogged(index, entry) {
        hasMembers ||= !isCommand(entry.data)
        logged.add(index, entry)
      },
      members: restored.members,
      cluster: restored.state.cluster || (await clusterIn(journal)),
      join(log) {
        if (!hasMembers && journal.lastIndex > 0) refuseUnreplicated(options.folder)
        return Store.join({ ...own, ...options }, log, restored, logged)
      },
    }
  },
})
