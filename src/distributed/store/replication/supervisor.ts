/** Keeps a state open on a node: serves calls, reopens it after a disk error, and scrubs its files. */

import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { watchFullDisk } from '../../base/full-disk.ts'
import type { RelayConnect } from '../../rpc/channel/relay-call.ts'
import { RpcServer, type SocketHost } from '../../rpc/index.ts'
import type { Callers } from '../../rpc/server/gate.ts'
import { type RelayRoute, RpcRelays } from '../../rpc/server/relays.ts'
import type { ServiceOptions } from '../../rpc/server/service-queue.ts'
import type { Awaitable, RpcHandler, RpcService } from '../../rpc/stub-types.ts'
import { SEGMENT_BYTES } from '../journal/journal.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import type { ReportEvent } from '../raft/links.ts'
import { RAFT } from '../raft/raft-types.ts'
import { canBootstrap } from './bootstrap.ts'
import { CALL_BACK } from './call-back.ts'
import { createReporter } from './events.ts'
import type { ReplicatedState, StateOptions, StateWording } from './replicated-state.ts'
import { Scrubber } from './scrubber.ts'
import { WatchedDisk } from './watched-disk.ts'

/** Interval between attempts to reopen a state after a disk error, in ms. */
const REOPEN_MS = 1_000
/** Interval of the periodic work, in ms. */
const TICK_MS = 1_000
/** Election timeouts for which a disk may be silent, if they are long. */
const HUNG_TIMEOUTS = 6

export interface MemberSupervisorOptions
  extends Pick<StateOptions, 'disk' | 'folder' | 'name' | 'snapshotBytes' | 'segmentBytes'> {
  readonly from?: Callers | undefined
  readonly electionMs?: number | undefined
  /** Addresses or names of the members that the settings list. */
  readonly listed?: readonly string[] | undefined
  /** Where the user writes `from`, if not in the node's file. */
  readonly fromLocation?: string | undefined
  /** Called whenever the state has been opened, and once a second. */
  readonly onTick?: () => void
  /** Called when no call is served any more, before the state is closed. */
  readonly onStopped?: () => void
}

export abstract class MemberSupervisor<State extends ReplicatedState> {
  readonly rpc: RpcServer
  /** Null while it is being reopened. Each reopening makes a new one. */
  state: State | null = null
  /** Logs an event under this state's prefix and name. */
  readonly report: ReportEvent
  protected readonly host: SocketHost
  protected readonly wording: StateWording
  protected readonly disk: WatchedDisk
  private readonly options: MemberSupervisorOptions
  private readonly reopenTimer = new Timer(() => this.serialize(() => this.reopen()))
  private readonly tickTimer = new Timer(() => this.tick())
  private readonly scrubber: Scrubber
  private readonly relays: RpcRelays
  /** Serializes opening and closing, so that one state is closed before the next is opened. */
  private last: Promise<void> = Promise.resolve()
  /** Resolves when the next attempt to reopen the state has ended, the disk hangs, or this member stops. */
  private reopening = Promise.withResolvers<void>()
  private isClosed = false
  /** Set if the last disk error was a full disk. */
  private isStillFull: (() => boolean) | null = null
  /** Index of the last durable entry when the state was opened. */
  private openedAt = 0
  /** The disk error after which the state is closed; null once it is open again. */
  private endReason: string | null = null
  private loggedId = 0n

  constructor(host: SocketHost, wording: StateWording, options: MemberSupervisorOptions) {
    this.host = host
    this.wording = wording
    this.options = options
    this.report = createReporter(host, wording)
    this.disk = new WatchedDisk({
      disk: options.disk,
      folder: options.folder,
      time: host.runtime,
      hungMs: HUNG_TIMEOUTS * (options.electionMs ?? 0),
      onHung: ms => {
        this.report('error', 'disk-hangs', `${this.hungDiskMessage}. It has been silent for ${ms} ms`)
        this.releaseCalls()
      },
      onRecovered: () => this.report('info', 'disk-works', `the disk of ${options.folder} works again`),
    })
    this.scrubber = new Scrubber(
      host.runtime,
      async pause => {
        await this.state?.scrub(pause).catch(error => this.reportError('not-saved', error))
      },
      () => this.position,
    )
    // Do not log each failed call while the state is reopening: that is already logged once.
    const onError = (error: unknown): void => {
      if (this.state !== null) this.reportError('failed', error)
    }
    const gate = {
      noun: `the ${wording.noun}`,
      place: options.fromLocation ?? wording.configKey ?? 'its options',
      from: options.from,
      members: () => this.memberAddresses(),
      onStranger: () => this.noteForeignStore(),
    }
    this.relays = new RpcRelays(host, request => this.routeOf(request))
    this.rpc = new RpcServer(host, {
      relays: this.relays,
      onError,
      gate,
      // Each call of RAFT that has arguments begins with the ids of the group and of the sender.
      onRefused: (program, start, address) => {
        if (program === RAFT) this.noteSender(start.readBigInt64BE(0), start.readBigInt64BE(8), address)
      },
      isKnownKey: (key, program) => program === CALL_BACK && this.isOwnId(key),
      rule: program => (program === RAFT || program === CALL_BACK ? RAFT_RULE : undefined),
    })
  }

  protected abstract openState(options: StateOptions): Promise<State>

  /** The addresses of the group's members. It is called for a caller that `from` does not admit. */
  memberAddresses(): readonly string[] {
    return this.options.listed ?? []
  }

  protected noteForeignStore(): void {}

  /** As `RelayRoute`. */
  protected routeOf(_request: RelayConnect): ReturnType<RelayRoute> {
    return null
  }

  protected isOwnId(_cluster: bigint): boolean {
    return false
  }

  /** Called for a refused caller that claims to be a member. */
  protected noteSender(_cluster: bigint, _member: bigint, _address: string): void {}

  /** What has to be closed. */
  protected get opened(): Pick<State, 'close' | 'abandon'> | null {
    return this.state
  }

  /** As `CommandLog.position`. */
  protected get position(): number {
    return 0
  }

  /** Index of the last durable entry; 0 while the state is closed. */
  protected get durableIndex(): number {
    return this.state?.applied.index ?? 0
  }

  /** Call {@link close} if it fails. @throws StackError as `Journal.open` */
  async open(): Promise<void> {
    const { folder, name, snapshotBytes, segmentBytes } = this.options
    const { disk } = this
    const { runtime } = this.host
    const isNew = await canBootstrap(disk, folder, this.wording)
    const state = await this.openState({
      disk,
      folder,
      name,
      snapshotBytes,
      segmentBytes,
      found: isNew,
      random: runtime.identity,
      clock: runtime.clock,
      timers: runtime.timers,
      marks: runtime,
      onUpkeepFailed: error => this.reportError('not-saved', error),
      onEnded: error => this.ended(error),
      refusalFor: error => diskRefusal(isDiskFull(error)),
    })
    // The node stopped meanwhile.
    if (this.isClosed) return state.close()
    this.state = state
    this.openedAt = this.durableIndex
    if (isNew) this.report('info', 'new', `J1: a new ${this.wording.noun} begins in ${folder}`)
    for (const { id, text } of state.findings)
      if (id !== 'J2' && id !== 'J3') this.report('info', 'found', `${id}: ${text}`)
    this.tick()
  }

  /** Adds the owner's program, before {@link listen}. Its idempotent procedures run as in {@link retryAfterReopen}. */
  serve(service: RpcService, options?: ServiceOptions): void {
    const retrying = (handler: RpcHandler): RpcHandler => ({
      procedure: handler.procedure,
      handle: (argument, context) => this.retryAfterReopen(() => handler.handle(argument, context)),
    })
    const handlers = service.handlers.map(one => (one.procedure.isIdempotent ? retrying(one) : one))
    this.rpc.add({ ...service, handlers }, options)
  }

  /**
   * Runs a procedure. If it throws while the state is closed, it runs once more after the next attempt to reopen: some
   * replies have no field for a refusal, so their caller would get SYSTEM_ERR.
   */
  protected retryAfterReopen<T>(procedure: () => Awaitable<T>): Awaitable<T> {
    const retry = (error: unknown): Promise<T> => {
      if (this.state !== null || this.isClosed || this.disk.isHung) throw error
      return this.reopening.promise.then(procedure)
    }
    try {
      const reply = procedure()
      return reply instanceof Promise ? reply.catch(retry) : reply
    } catch (error) {
      return retry(error)
    }
  }

  private releaseCalls(): void {
    this.reopening.resolve()
    this.reopening = Promise.withResolvers()
  }

  /** @throws StackError `ERR_ADDR_IN_USE` */
  async listen(port: number, address?: string): Promise<void> {
    await this.rpc.listen({ port, ...(address !== undefined && { address }) })
  }

  /** This node's state, whether it leads or not. @throws StoreRefusal `disk-full`, `reopening` */
  own(): State {
    if (this.state === null) throw this.refusal()
    return this.state
  }

  /** The state, if this node answers clients. @throws StoreRefusal `disk-full`, `reopening`, `not-leader`, `waiting` */
  current(): State {
    const state = this.own()
    if (!state.isLeading) throw new StoreRefusal(this.isWaiting ? 'waiting' : 'not-leader')
    return state
  }

  /** Whether this node waits to be added to a group. */
  get isWaiting(): boolean {
    return false
  }

  /** Both are false while the state is closed after a disk error. */
  get leadership(): { readonly hasLeader: boolean; readonly isLeader: boolean } {
    const isLeader = this.state?.isLeading === true
    return { isLeader, hasLeader: isLeader }
  }

  /** The group's id; 0 until this node has learned it. */
  get id(): bigint {
    return this.loggedId
  }

  /** The reason why this node does not do its job; null if it does. */
  health(): string | null {
    if (this.disk.isHung) return this.hungDiskMessage
    return this.endReason === null ? (this.state?.distrust ?? null) : `it is closed: ${this.endReason}`
  }

  private get hungDiskMessage(): string {
    return `its disk hangs: requests for ${this.options.folder} do not return; check the device, or its mount`
  }

  /** True from a write that found the disk full until one succeeds, or a segment fits. Reopening needs no room. */
  get isDiskFull(): boolean {
    return this.durableIndex <= this.openedAt && this.isStillFull?.() === true
  }

  /** The refusal for requests that arrive before the state is open again. */
  protected refusal(): StoreRefusal {
    return diskRefusal(this.isStillFull !== null)
  }

  private noteDiskError(error: unknown): void {
    const { disk, folder, segmentBytes = SEGMENT_BYTES } = this.options
    this.isStillFull = isDiskFull(error) ? watchFullDisk(disk, folder, segmentBytes) : null
  }

  private tick(): void {
    this.logId()
    this.periodicWork()
    this.options.onTick?.()
    this.arm(this.tickTimer, TICK_MS)
  }

  /** The periodic work of a subclass. */
  protected periodicWork(): void {}

  /** An operator needs the id after the group is lost, to let its clients continue with a restored one. */
  private logId(): void {
    const id = this.state?.cluster ?? 0n
    if (id === 0n || id === this.loggedId) return
    this.loggedId = id
    this.report('info', 'id', `the id of this ${this.wording.noun} is ${id}`)
  }

  private arm(timer: Timer, ms: number): void {
    const { clock, timers } = this.host.runtime
    if (!this.isClosed) timers.arm(timer, after(clock.now(), milliseconds(ms)))
  }

  /**
   * Closes the state after a journal failure, and schedules reopening. That recovers the durable changes, and possibly
   * some that were in progress.
   */
  protected ended(error: Error): void {
    this.reportError('ended', error)
    this.endReason = error.message
    this.noteDiskError(error)
    this.closeState()
    this.arm(this.reopenTimer, REOPEN_MS)
  }

  /** Reopens the state, because its directory now holds another log. */
  protected onLogReplaced(): void {
    this.isStillFull = null
    this.closeState()
    this.serialize(() => this.reopen())
  }

  protected closeState(): void {
    const { opened } = this
    this.state = null
    this.serialize(async () => opened?.close())
  }

  private serialize(action: () => Promise<void>): void {
    this.last = this.last.then(action).catch(() => {})
  }

  private async reopen(): Promise<void> {
    if (this.isClosed) return
    try {
      await this.open()
      this.endReason = null
      if (this.state !== null) this.report('info', 'opened', `the ${this.wording.noun} goes on`)
    } catch (error) {
      this.reportError('closed', error)
      this.noteDiskError(error)
      this.arm(this.reopenTimer, REOPEN_MS)
    }
    this.releaseCalls()
  }

  private reportError(event: string, error: unknown): void {
    this.report('error', event, (error as Error).message)
  }

  async close(): Promise<void> {
    this.stop()
    await this.rpc.close()
    this.options.onStopped?.()
    if (!(await this.disk.unlessHung(this.last.then(() => this.opened?.close()))))
      this.report('warn', 'not-closed', 'it stops without closing its files, since its disk hangs')
  }

  /** Stops as if the process had died. */
  async abandon(): Promise<void> {
    this.stop()
    void this.rpc.close()
    this.options.onStopped?.()
    await this.disk.unlessHung(this.opened?.abandon() ?? Promise.resolve())
  }

  private stop(): void {
    this.isClosed = true
    this.releaseCalls()
    this.scrubber.end()
    this.relays.close()
    this.host.runtime.timers.cancel(this.reopenTimer)
    this.host.runtime.timers.cancel(this.tickTimer)
  }
}

const diskRefusal = (isFull: boolean): StoreRefusal => new StoreRefusal(isFull ? 'disk-full' : 'reopening')

const isDiskFull = (error: unknown): boolean =>
  error instanceof StackError && (error.code === 'ERR_DISK_FULL' || isDiskFull(error.cause))
