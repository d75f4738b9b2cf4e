/** Serves a node's store to other nodes, and reopens it after a disk error. */
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { watchFullDisk } from '../../../stack/machine/full-disk.ts'
import { RpcServer, type SocketHost } from '../../rpc/index.ts'
import type { RpcContext } from '../../rpc/stub-types.ts'
import { Coordinator } from '../commit/coordinator.ts'
import { Participant } from '../commit/participant.ts'
import { CommitPeers } from '../commit/peers.ts'
import { StoreSites, type StoreSitesOptions } from '../commit/store-sites.ts'
import { SEGMENT_BYTES } from '../journal/journal.ts'
import { RAFT_RULE, STORE_PORT } from '../protocol/port.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import { type MembersTold, storeV1Service } from '../protocol/store-types.ts'
import { handOver } from '../raft/hand-over.ts'
import { RAFT, raftV1Service } from '../raft/raft-types.ts'
import { canBootstrap } from './bootstrap.ts'
import { CLIENT_LIMITS, type ClientLimits } from './client-limits.ts'
import { ClientQuotas } from './client-quotas.ts'
import { type CallerOf, guarded } from './guarded.ts'
import { MEMBER_TROUBLES, MemberHealth, type MemberTrouble } from './member-health.ts'
import { ReplicaMembership } from './membership.ts'
import { ELECTION_MS, Replica, type ReplicaSettings } from './replica.ts'
import { Scrubber } from './scrubber.ts'
import { ServedStore } from './served.ts'
import type { CommitParts } from './service.ts'
import { Store, type StoreOptions } from './store.ts'
import { trialWrite } from './trial-write.ts'

/** Interval between attempts to reopen a store after a disk error, in ms. */
const REOPEN_MS = 1_000
/** Interval between checks of unfinished transactions, in ms. */
const RESOLVE_MS = 1_000
/** Maximum concurrent calls of all clients. Most of them wait for the disk. */
const CALLS_MAX = 65_536
/** Maximum concurrent calls from other members. */
const MEMBER_CALLS = 4_096
/** Extra calls allowed per connection, for queries from other stores, which do not count against a client's quota. */
const OTHER_CALLS = 256

export interface StoreServerOptions extends Pick<StoreSitesOptions, 'threePhase'> {
  readonly disk: Disk
  readonly directory: string
  /** Name of the store's owner. */
  readonly name: string
  readonly port?: number
  /** Whether clients also reach the store on the kernel's sockets. */
  readonly kernel?: boolean | undefined
  /** Limits for each client; see {@link CLIENT_LIMITS}. */
  readonly limits?: Partial<ClientLimits> | undefined
  /** Set on a node with `trust`: the permissions of users then apply to calls. */
  readonly callerOf?: CallerOf | undefined
  /** Used with `callerOf`: whether a centre's keys are closed to a caller. */
  readonly isBarred?: (
    store: Pick<Store, 'history'> & { readonly isReplicated: boolean },
    context: RpcContext,
  ) => boolean
  readonly snapshotBytes?: number | undefined
  readonly segmentBytes?: number | undefined
  /** Set if the store is replicated across several nodes. */
  readonly replicated?: Omit<ReplicaSettings, 'port'> | undefined
}

export class StoreServer {
  private readonly host: SocketHost
  private readonly options: StoreOptions
  private readonly server: RpcServer
  private readonly retry = new Timer(() => this.inTurn(() => this.reopen()))
  private readonly parts: CommitParts
  private readonly peers: CommitPeers
  private readonly quotas: ClientQuotas
  private readonly asking = new Timer(() => this.resolve())
  private readonly scrubber: Scrubber
  private store: Store | null = null
  /** This node's replica, if the store is replicated. */
  private replica: Replica | null = null
  private readonly replicaSettings: ReplicaSettings | null
  private readonly membership: ReplicaMembership | null
  private readonly memberHealth: MemberHealth | null
  /** Serializes opening and closing, so that one store is closed before the next is opened. */
  private last: Promise<void> = Promise.resolve()
  private isClosed = false
  /** Set if the last disk error was a full disk. */
  private isStillFull: (() => boolean) | null = null
  /** Index of the last durable entry when the store was opened. */
  private openedAt = 0
  /** The disk error after which the store is closed; null once it is open again. */
  private endReason: string | null = null
  /** The store's id, once it is in this node's log of events. */
  private loggedId = 0n

  private constructor(host: SocketHost, given: StoreServerOptions) {
    const {
      directory,
      limits,
      replicated,
      threePhase,
      kernel,
      callerOf: _,
      isBarred: __,
      port = STORE_PORT,
      ...options
    } = given
    const { clock, timers, identity: random } = host.runtime
    this.host = host
    this.replicaSettings = replicated === undefined ? null : { ...replicated, port }
    this.memberHealth =
      replicated === undefined ? null : new MemberHealth(replicated.electionMs ?? ELECTION_MS)
    const ended = (error: StackError): StoreRefusal => {
      this.ended(error)
      return this.refusal()
    }
    this.membership =
      replicated === undefined
        ? null
        : new ReplicaMembership(host, () => this.member(), ended, replicated.electionMs)
    this.options = {
      ...options,
      folder: directory,
      onUpkeepFailed: error => this.logEvent('error', 'store.not-saved', error),
      random,
      clock,
      timers,
      marks: host.runtime,
      onEnded: error => this.ended(error),
      refusalFor: error => diskRefusal(isDiskFull(error)),
      onLeaseEnded: lease => this.quotas.ended(lease),
    }
    this.quotas = new ClientQuotas({ ...CLIENT_LIMITS, ...limits })
    this.scrubber = new Scrubber(
      host.runtime,
      async pause => {
        await this.store?.scrub(pause).catch(error => this.logEvent('error', 'store.not-saved', error))
      },
      () => this.replica?.log.position ?? 0,
    )
    this.peers = new CommitPeers(host, {
      store: () => this.current(),
      members: replicated === undefined ? null : () => this.members()!.members,
      isOnKernel: kernel === true,
    })
    const { wallMs } = host.runtime
    const common = {
      store: () => this.current(),
      peerAt: this.peers.at.bind(this.peers),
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
    // Do not log each failed call while the store is reopening: that is already logged once.
    const onError = (error: unknown): void => {
      if (this.store !== null) this.logEvent('error', 'store.failed', error)
    }
    this.server = new RpcServer(host, {
      onError,
      rule: program => (program === RAFT ? RAFT_RULE : undefined),
    })
  }

  /** @throws StackError as `Journal.open`, and if the port is taken */
  static async start(host: SocketHost, options: StoreServerOptions): Promise<StoreServer> {
    const server = new StoreServer(host, options)
    try {
      await server.open()
      const { quotas, parts } = server
      const service = new ServedStore(
        quotas,
        () => server.current(),
        options.name,
        host.runtime,
        parts,
        server.membership ?? undefined,
      )
      if (server.replicaSettings !== null)
        server.server.add(
          raftV1Service({
            say: say => server.member().say(say),
            piece: piece => server.member().piece(piece),
            level: () => server.member().level(),
          }),
          // These calls wait for a disk, or are held until there is a reply.
          { concurrency: MEMBER_CALLS, concurrencyPerConnection: MEMBER_CALLS },
        )
      const { requests, transactions } = quotas.limits
      const { callerOf, isBarred } = options
      const { isReplicated } = server
      // A store that is being reopened refuses each call anyway.
      const bars = (context: RpcContext): boolean =>
        server.store !== null && isBarred?.({ history: server.store.history, isReplicated }, context) === true
      const offered =
        callerOf === undefined ? service : guarded(service, () => server.current(), callerOf, bars)
      server.server.add(storeV1Service(offered), {
        concurrency: CALLS_MAX,
        // Set above the client quotas, so that a client hits its quota first and gets a refusal that names it.
        concurrencyPerConnection: Math.min(CALLS_MAX, requests + transactions + OTHER_CALLS),
      })
      await server.listen(options.port ?? STORE_PORT)
      server.replica?.greet()
      return server
    } catch (error) {
      await server.close()
      throw error
    }
  }

  /** Accepts calls on one more port. @throws StackError `ERR_ADDR_IN_USE` */
  async listen(port: number): Promise<void> {
    await this.server.listen({ port })
  }

  private async open(): Promise<void> {
    const { disk, folder } = this.options
    const isNew = await canBootstrap(disk, folder)
    const store = await this.openStore(isNew)
    // The node stopped meanwhile.
    if (this.isClosed) return store.close()
    this.store = store
    this.openedAt = this.written
    if (isNew) this.host.runtime.event('info', 'store.new', `J1: a new store begins in ${folder}`)
    for (const { id, text } of store.findings)
      if (id !== 'J2' && id !== 'J3') this.host.runtime.event('info', 'store.found', `${id}: ${text}`)
    this.resolve()
  }

  private async openStore(isNew: boolean): Promise<Store> {
    const { replicaSettings: settings, options } = this
    if (settings === null) return Store.open({ ...options, found: isNew })
    const { runtime } = this.host
    this.replica = await Replica.open(this.host, { ...options, found: isNew }, settings, {
      onOver: error => (error === null ? this.anew() : this.ended(error as StackError)),
      onLeads: leads =>
        runtime.event('info', leads ? 'store.leads' : 'store.follows', `term ${this.replica?.log.core.term}`),
    })
    return this.replica.store
  }

  /** @throws StoreRefusal `disk-full`, `reopening` */
  private member(): Replica {
    if (this.replica === null || this.store === null) throw this.refusal()
    return this.replica
  }

  /** The refusal for requests that arrive before the store is open again. */
  private refusal(): StoreRefusal {
    return diskRefusal(this.isStillFull !== null)
  }

  /** Index of the last durable entry; 0 while the store is closed. */
  private get written(): number {
    return this.replica?.log.journal.durableIndex ?? this.store?.applied.index ?? 0
  }

  /** True from a write that found the disk full until one succeeds, or a segment fits. Reopening needs no room. */
  get isDiskFull(): boolean {
    return this.written <= this.openedAt && this.isStillFull?.() === true
  }

  private noteDiskError(error: unknown): void {
    const { disk, folder, segmentBytes = SEGMENT_BYTES } = this.options
    this.isStillFull = isDiskFull(error) ? watchFullDisk(disk, folder, segmentBytes) : null
  }

  /** The reason why this store does not do its job; null if it does. */
  health(): string | null {
    if (this.endReason !== null) return `it is closed: ${this.endReason}`
    const { trouble } = this
    return trouble && MEMBER_TROUBLES[trouble]
  }

  private get trouble(): MemberTrouble | null {
    return this.memberHealth?.troubleAt(this.replica?.facts ?? null, this.host.runtime.clock.now()) ?? null
  }

  /** Whether this node is a member of a replicated store, and is unhealthy because it knows no leader. */
  get hasNoLeader(): boolean {
    return this.trouble === 'no-leader'
  }

  /** Whether this node waits to be added to a replicated store. */
  get isWaiting(): boolean {
    return this.replica?.isWaiting === true
  }

  /** The time to live of a key's lease in this node's copy, in ms; null if it has no such key with a lease. */
  leaseMsOf(key: string): number | null {
    const found = this.store?.history.get(key) ?? null
    return found && (this.store?.leasesById.logged(found.lease)?.ttlMs ?? null)
  }

  /** For a replicated store only. @returns a function for each attempt at the write; see {@link trialWrite} */
  beginTrial(): () => Promise<boolean> {
    let lastIndex = this.replica?.log.lastIndex
    return async () => {
      const replica = this.member()
      lastIndex ??= replica.log.lastIndex
      return trialWrite(this.host, replica, lastIndex)
    }
  }

  /** Periodically asks about undecided transactions, and announces decided ones. */
  private resolve(): void {
    this.logId()
    this.memberHealth?.sample(this.replica?.facts ?? null, this.host.runtime.clock.now())
    if (this.store?.isLeading === true) {
      this.membership?.tend()
      this.parts.participant.askAgain()
      this.parts.coordinator.resendOutcomes()
      this.parts.sites.lookAgain()
      this.peers.tend()
    }
    this.arm(this.asking, RESOLVE_MS)
  }

  /** An operator needs the id after the store is lost, to let its clients continue with a restored one. */
  private logId(): void {
    const id = this.store?.cluster ?? 0n
    if (id === 0n || id === this.loggedId) return
    this.loggedId = id
    this.host.runtime.event('info', 'store.id', `the id of this store is ${id}`)
  }

  private arm(timer: Timer, ms: number): void {
    const { clock, timers } = this.host.runtime
    if (!this.isClosed) timers.arm(timer, after(clock.now(), milliseconds(ms)))
  }

  /** The store's id; 0 until this node has learned it. */
  get id(): bigint {
    return this.loggedId
  }

  get isReplicated(): boolean {
    return this.replicaSettings !== null
  }

  /** Both are false while the store is closed after a disk error. */
  get leadership(): { readonly hasLeader: boolean; readonly isLeader: boolean } {
    const isLeader = this.store?.isLeading === true
    return { isLeader, hasLeader: isLeader || this.replica?.log.core.missesLeader === false }
  }

  /** This node's ID in a replicated store. @throws StoreRefusal `disk-full`, `reopening` */
  get memberId(): bigint {
    return this.member().id
  }

  /**
   * The store's members, as this node knows them; null if the store is not replicated.
   * @throws StoreRefusal `disk-full`, `reopening`
   */
  members(): MembersTold | null {
    return this.membership?.members() ?? null
  }

  /** @throws StoreRefusal `disk-full`, `reopening`, `not-leader`, `waiting` */
  current(): Store {
    const store = this.own()
    if (!store.isLeading) throw new StoreRefusal(this.replica!.isWaiting ? 'waiting' : 'not-leader')
    return store
  }

  /** This node's copy of the store, whether it leads or not. @throws StoreRefusal `disk-full`, `reopening` */
  own(): Store {
    if (this.store === null) throw this.refusal()
    return this.store
  }

  /**
   * Closes the store after a journal failure, and schedules reopening. That recovers the durable changes, and possibly
   * some that were in progress.
   */
  private ended(error: StackError): void {
    this.logEvent('error', 'store.ended', error)
    this.endReason = error.message
    this.noteDiskError(error)
    this.shut()
    this.arm(this.retry, REOPEN_MS)
  }

  /** Reopens the store, because its directory now holds another log. */
  private anew(): void {
    this.isStillFull = null
    this.shut()
    this.inTurn(() => this.reopen())
  }

  private shut(): void {
    const { store, replica } = this
    this.store = this.replica = null
    this.inTurn(async () => (replica ?? store)?.close())
  }

  private inTurn(act: () => Promise<void>): void {
    this.last = this.last.then(act).catch(() => {})
  }

  private async reopen(): Promise<void> {
    if (this.isClosed) return
    try {
      await this.open()
      this.endReason = null
      if (this.store !== null) this.host.runtime.event('info', 'store.opened', 'the store goes on')
    } catch (error) {
      this.logEvent('error', 'store.closed', error)
      this.noteDiskError(error)
      this.arm(this.retry, REOPEN_MS)
    }
  }

  private logEvent(level: 'error', name: string, error: unknown): void {
    this.host.runtime.event(level, name, (error as Error).message)
  }

  async close(): Promise<void> {
    if (this.replica !== null) await handOver(this.replica.log, this.host.runtime)
    this.stop()
    await this.server.close()
    this.peers.close()
    await this.last
    await (this.replica ?? this.store)?.close()
  }

  /** Stops as if the process had died. */
  abandon(): void {
    this.stop()
    void this.server.close()
    this.peers.close()
    ;(this.replica ?? this.store)?.abandon()
  }

  private stop(): void {
    this.isClosed = true
    this.scrubber.end()
    this.host.runtime.timers.cancel(this.retry)
    this.host.runtime.timers.cancel(this.asking)
  }
}

const diskRefusal = (isFull: boolean): StoreRefusal => new StoreRefusal(isFull ? 'disk-full' : 'reopening')

const isDiskFull = (error: unknown): boolean =>
  error instanceof StackError && (error.code === 'ERR_DISK_FULL' || isDiskFull(error.cause))
