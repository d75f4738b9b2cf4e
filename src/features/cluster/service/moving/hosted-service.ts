/**
 * A service that this node can run. Exactly one candidate node runs it: the one that has put the key `running` into the
 * store, under a lease. The state is saved to the store before the key is released, so the next instance always gets
 * the complete state.
 */

import { SerialTask, within } from '../../../../distributed/base/serial-task.ts'
import { Mirror } from '../../../../distributed/cluster/mirror.ts'
import {
  createdAt,
  doIf,
  ifUnchanged,
  put,
  remove,
  unchanged,
  unleased,
} from '../../../../distributed/cluster/steps.ts'
import type { SavedSession } from '../../../../distributed/rpc/server/saved-sessions.ts'
import type { Awaitable } from '../../../../distributed/rpc/stub-types.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { HealthWatch } from '../../../../distributed/serving/health-watch.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { RenewedLease } from '../../../../distributed/store/lease/lease.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import type { Operation, TxnDone } from '../../../../distributed/store/protocol/store-types.ts'
import { retryUntilSuccess } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { callGuarded, warnOfException } from '../../../../stack/base/rethrow.ts'
import { after, type Instant, milliseconds, requireTime } from '../../../../stack/base/time.ts'
import { checkLabel, checkServiceName } from '../../../naming/service/instance.ts'
import { TTL_MS } from '../../../naming/service/limits.ts'
import { nextAction, ServiceBoard } from './board.ts'
import { FailoverLimit } from './failover-limit.ts'
import { errorText, type InstancePlace, ServiceInstance } from './instance.ts'
import type { State } from './moving-types.ts'
import type { ServiceModule } from './service.ts'
import {
  encodePlacement,
  encodeSessions,
  encodeState,
  readSessions,
  readState,
  serviceKeys,
} from './stored.ts'

/** The options of a {@link HostedService}. */
export interface HostOptions extends Omit<InstancePlace, 'port' | 'onEvent'> {
  readonly store: StoreClient
  /** Port to listen on. Default: any free port. */
  readonly port?: number
  /** How long the service is down after its node has died; 10 seconds by default. */
  readonly ttlMs?: number
  /**
   * Returns the module that the next instance here runs; `module` by default. An exception keeps that instance from
   * starting.
   */
  readonly latest?: () => Awaitable<ServiceModule>
  /** Returns a sentence while clients may not reach this node. @internal */
  readonly nodeHealth?: () => string | null
  /** Called with events to log, which include the module's exceptions. By default, those become process warnings. */
  readonly onEvent?: InstancePlace['onEvent']
}

/** Delay between attempts to reach the store, in ms. */
const RETRY_MS = 500
/** How long a node that failed to start a service is not a candidate, in ms. */
const FAILED_MS = 10_000
/** Interval between health checks, in ms. */
const CHECK_MS = 1_000
/** Timeout for closing when the node stops, in ms. Running calls get five seconds of it. */
const CLOSE_MS = 10_000

/** The events that can carry an exception of the service's module. */
const FAILURES = ['service.failed', 'service.error', 'service.stays', 'service.unsaved']

function warnOfFailure(_level: string, event: string, text: string): void {
  if (FAILURES.includes(event)) warnOfException(event, text)
}

/**
 * Offers this node as a candidate to run a movable service. A lease in the store selects one candidate to run it. When
 * the service moves, its state is saved and the old instance is closed before the next one starts. The key
 * `services.programs` of a node file does the same.
 */
export class HostedService {
  private readonly context: InstancePlace
  private readonly latest: () => Awaitable<ServiceModule>
  private readonly store: StoreClient
  private readonly ttlMs: number
  private readonly xdr = new XdrBytes()
  private readonly board: ServiceBoard
  private readonly mirror: Mirror
  private readonly task: SerialTask
  private readonly watch: HealthWatch
  /** The fault in this node's candidacy; empty if there is none. */
  private fault = ''
  /** Whether the store has confirmed the last candidacy. */
  private isReported = false
  private readonly nodeHealth: () => string | null
  private readonly failoverLimit = new FailoverLimit()
  /** The lease under which this node is a candidate. */
  private candidateLease: RenewedLease | null = null
  private instance: ServiceInstance | null = null
  /** An instance that may serve calls already, while the store has yet to confirm its start. */
  private opening: ServiceInstance | null = null
  /** The last module version that ran on this node. */
  private lastGoodModule: ServiceModule | null = null
  private retryAt: Instant | null = null
  /** Requests to move here that are older than this revision were already tried, and failed. */
  private failedRevision = 0n
  /** Revision at which this node last wrote its candidacy. */
  private reportedRevision = 0n
  /** Number of the last instance whose key this node has removed, which the mirror may still show. */
  private releasedNumber = 0n
  private reconciling: Promise<void> = Promise.resolve()
  private isClosed = false
  private isAbandoned = false

  /** @throws StackError `ERR_BAD_ARGUMENT` */
  constructor(options: HostOptions) {
    const {
      store,
      ttlMs = TTL_MS,
      port = 0,
      onEvent = warnOfFailure,
      latest,
      nodeHealth,
      ...placement
    } = options
    checkServiceName(placement.name)
    checkLabel(placement.node, 'a node')
    requireTime('HostedService: ttlMs', ttlMs, 'ms')
    this.context = { ...placement, port, onEvent: (...event) => callGuarded(() => onEvent(...event)) }
    this.latest = latest ?? (() => placement.module)
    this.store = store
    this.ttlMs = ttlMs
    this.nodeHealth = nodeHealth ?? (() => null)
    this.board = new ServiceBoard(serviceKeys(placement.name), this.xdr)
    this.mirror = new Mirror(store, this.time, this.board)
    this.task = new SerialTask(this.time, () => {
      this.reconciling = this.reconcile()
      return this.reconciling
    })
    this.watch = new HealthWatch(this.time, {
      intervalMs: CHECK_MS,
      check: () => this.nodeHealth() ?? this.instance?.health() ?? null,
      onChange: problem =>
        problem === null
          ? this.context.onEvent('info', 'service.healthy', `${placement.name} has no problem here any more`)
          : this.context.onEvent('warn', 'service.unhealthy', `${placement.name}: ${problem}`),
      onCheck: () => {
        this.failoverLimit.recordCheck(
          this.instance !== null && this.watch.problem === null,
          this.time.clock.now(),
        )
        if (this.notReadyReason !== '' || this.fault !== '') this.task.trigger()
      },
    })
    this.mirror.listen(() => this.task.trigger())
    void this.mirror.run()
    this.task.trigger()
  }

  /** Whether this node runs the service. */
  get isRunning(): boolean {
    return this.instance !== null
  }

  /** Returns a sentence while the service is unhealthy here, or could not run here. @internal */
  health(): string | null {
    const failure = this.retryAt === null ? null : `it does not start here: ${this.fault}`
    const problem = this.watch.problem ?? failure
    return problem === null ? null : `${this.context.name}: ${problem}`
  }

  /** Why this node is no ready candidate; empty if it is. Only a node that runs the service sits out a brief problem. */
  private get notReadyReason(): string {
    return (this.instance === null ? this.watch.problem : this.watch.persistentProblem) ?? ''
  }

  private get time() {
    return this.context.host.runtime
  }

  private async reconcile(): Promise<void> {
    try {
      await this.step()
    } catch (error) {
      // A refusal means that another node changed the state; the mirror will show the change.
      if (!this.isClosed)
        this.context.onEvent('warn', 'service.waits', `${this.context.name}: ${errorText(error)}`)
      this.task.schedule(RETRY_MS)
    }
  }

  private async step(): Promise<void> {
    if (this.candidateLease === null || this.candidateLease.signal.aborted) await this.registerCandidate()
    const { board, mirror, instance, context } = this
    // Wait if the local mirror does not show this node's last action yet.
    if (this.isClosed || !mirror.isSynced || (instance !== null && board.revision < instance.number)) return
    if (instance !== null && board.runningLease !== this.candidateLease!.grant.lease)
      return this.candidateLease!.lose()
    if (this.retryAt !== null) await this.retryLater(this.retryAt)
    await this.repairKeys()
    if (this.retryAt === null) await this.followHealth()
    const duty = nextAction(
      board,
      context.node,
      instance !== null,
      this.retryAt === null && this.fault !== '',
    )
    if (duty === 'begin') await this.begin()
    else if (duty === 'hand-over') await this.move()
    else if (duty === 'keep') await this.cancelMove(`${board.desired!.node} is gone`)
  }

  /** An unhealthy node is no ready candidate. It gives the service to a ready one, and refuses a move to itself. */
  private async followHealth(): Promise<void> {
    const { board, context, watch } = this
    if (!this.isReported || this.fault !== this.notReadyReason) await this.reportHealth()
    const { desired: home, desiredRevision: homeRevision, keys, next, running } = board
    const problem = watch.persistentProblem
    if (problem === null || home?.node !== context.node || running === null) return
    if (running.node !== context.node) return this.refuse(problem)
    if (this.instance === null || next === null || next === context.node) return
    // Check again: a link that all nodes had lost may be back, and another node may have noticed it first.
    const source = this.nodeHealth() !== null ? 'node' : this.instance.health() !== null ? 'instance' : null
    if (source === null || !this.failoverLimit.admit(source, this.time.clock.now())) return
    await doIf(
      this.store,
      [unchanged(keys.home, homeRevision)],
      [put(keys.home, encodePlacement(this.xdr, next))],
    )
  }

  /** Repairs what foreign writes and lost replies have done to keys, which would keep the service from starting. */
  private async repairKeys(): Promise<void> {
    const { keys, runningLease, runningSince, candidates, revision } = this.board
    if (runningLease === 0n) await doIf(this.store, [unleased(keys.running)], [remove(keys.running)])
    if (
      runningLease === this.candidateLease!.grant.lease &&
      this.instance === null &&
      runningSince > this.releasedNumber
    )
      await doIf(this.store, [createdAt(keys.running, runningSince)], [remove(keys.running)])
    const isMissing = revision >= this.reportedRevision && !candidates.has(this.context.node)
    if (isMissing && this.retryAt === null) await this.reportHealth()
  }

  /** Registers this node as a candidate for the service. */
  private async registerCandidate(): Promise<void> {
    const requestedAt = this.time.clock.now()
    const grant = await this.store.grant({ ttlMs: this.ttlMs, savepoint: false })
    const lease = new RenewedLease(this.store, this.time, grant, requestedAt)
    if (this.isClosed) return void lease.release().catch(() => {})
    this.candidateLease = lease
    lease.signal.addEventListener('abort', () => this.onLeaseLost(lease))
    this.retryAt = null
    await this.reportHealth()
  }

  private reportHealth(): Promise<void> {
    return this.reportProblem(this.notReadyReason)
  }

  private async reportProblem(problem: string): Promise<void> {
    const { node } = this.context
    const { grant } = this.candidateLease!
    const value = encodePlacement(this.xdr, node, problem)
    const options = { lease: grant.lease, holder: grant }
    this.isReported = false
    this.fault = problem
    this.reportedRevision = await this.store.put(this.board.keys.at + node, value, options)
    this.isReported = true
  }

  /** Handles the loss of the lease: another node may run the service from now on. */
  private onLeaseLost(lease: RenewedLease): void {
    const { instance, context } = this
    this.instance = null
    // A stop that waits for the store must not keep the instance running beside the next one.
    if (this.isClosed) return void instance?.end()
    if (instance !== null) {
      const cause = lease.isRefused ? 'its lease or its key was removed' : 'the store was not reached in time'
      context.onEvent('warn', 'service.lost', `${context.name} is stopped: ${cause}`)
      // After the removal of its key, the next instance waits for this lease.
      void instance.end().then(() => (lease.isRefused ? lease.leave() : undefined))
    }
    this.task.trigger()
  }

  /** Retries after a while, or as soon as the service is moved here: the cause of the failure may have been fixed. */
  private async retryLater(at: Instant): Promise<void> {
    const { desired: home, desiredRevision: homeRevision } = this.board
    const leftMs = (at - this.time.clock.now()) / 1_000
    if (home?.node === this.context.node && homeRevision > this.failedRevision) {
      this.failedRevision = homeRevision
      try {
        await this.latest()
      } catch (error) {
        // The current instance keeps running meanwhile.
        return this.refuse(errorText(error))
      }
    } else if (leftMs > 0) return this.task.schedule(leftMs)
    this.retryAt = null
    await this.reportHealth()
  }

  private async refuse(reason: string): Promise<void> {
    const { board, xdr } = this
    const { keys, desiredRevision: homeRevision, running } = board
    this.backOff()
    await this.reportProblem(reason)
    if (running === null) return
    const there = encodePlacement(xdr, running.node, reason)
    await doIf(this.store, [unchanged(keys.home, homeRevision)], [put(keys.home, there)])
  }

  private backOff(): void {
    this.retryAt = after(this.time.clock.now(), milliseconds(FAILED_MS))
    this.task.schedule(FAILED_MS)
  }

  private async begin(): Promise<void> {
    const { board, context, xdr } = this
    const { keys, desiredRevision: homeRevision } = board
    const lease = this.candidateLease!
    const store = this.store.under(lease.grant)
    const fallbackNode = board.fallbackNode(context.node)
    const here = encodePlacement(xdr, context.node)
    const starting = encodePlacement(xdr, context.node, 'it starts')
    const { revision, result } = await doIf(
      store,
      [unchanged(keys.running, 0n), unchanged(keys.home, homeRevision)],
      [put(keys.running, starting, lease.grant.lease), put(keys.home, here)],
    )
    if (!result.succeeded) return
    let instance: ServiceInstance | null = null
    try {
      const [state, sessions] = [await store.get(keys.state), await store.get(keys.sessions)]
      const left = state === null ? null : readState(xdr, state.value)
      // After a move, do not fall back to an older module: the user wants the current one, or the reason why it fails.
      const former = fallbackNode === null ? this.lastGoodModule : null
      const begin = (module: ServiceModule): Promise<ServiceInstance> =>
        ServiceInstance.start({ ...context, module }, store, revision, lease, left)
      instance = this.opening = await this.start(begin, former)
      // Remove the saved sessions: they go stale once calls run, and an instance that dies saves no new ones.
      if (sessions !== null) await store.remove(keys.sessions)
      if (this.isAbandoned) return
      await instance.open(sessions === null ? [] : readSessions(xdr, sessions.value))
      await store.put(keys.running, here, { lease: lease.grant.lease })
      lease.check()
      this.instance = instance
      context.onEvent('info', 'service.begun', `${context.name} runs here, as instance ${revision}`)
    } catch (error) {
      await instance?.end()
      if (!lease.signal.aborted) await this.onStartFailed(store, errorText(error), revision, fallbackNode)
    } finally {
      this.opening = null
    }
  }

  /** Starts an instance from the latest module. @param former - fallback if the latest module fails to start */
  private async start(
    begin: (module: ServiceModule) => Promise<ServiceInstance>,
    former: ServiceModule | null,
  ): Promise<ServiceInstance> {
    let module: ServiceModule | null = null
    try {
      module = await this.latest()
      const instance = await begin(module)
      this.lastGoodModule = module
      return instance
    } catch (error) {
      if (former === null || former === module) throw error
      const { name, onEvent } = this.context
      onEvent('error', 'service.failed', `${name} goes on with its former module: ${errorText(error)}`)
      return begin(former)
    }
  }

  /**
   * Handles a failed start; another node may succeed.
   * @param startRevision - store revision on which the start was based
   * @param fallbackNode - the node that continues the service; null if any node may
   */
  private async onStartFailed(
    store: StoreClient,
    reason: string,
    startRevision: bigint,
    fallbackNode: string | null,
  ): Promise<void> {
    const { board, context, xdr } = this
    const { home, running } = board.keys
    context.onEvent('error', 'service.failed', `${context.name} does not start: ${reason}`)
    this.failedRevision = startRevision
    this.backOff()
    await this.reportProblem(reason)
    const rollBack =
      fallbackNode === null
        ? []
        : [ifUnchanged(home, startRevision, put(home, encodePlacement(xdr, fallbackNode, reason)))]
    await doIf(store, [], [...rollBack, remove(running)])
    this.releasedNumber = startRevision
  }

  private async move(): Promise<void> {
    const instance = this.instance!
    const { name, onEvent } = this.context
    const to = this.board.desired!.node
    const sessions = await instance.stopAccepting()
    if (this.instance !== instance) return
    let state: State | null
    try {
      state = await instance.save()
    } catch (error) {
      if (this.instance !== instance) return
      await instance.open(sessions)
      return this.cancelMove(errorText(error))
    }
    try {
      await this.handOver(instance, state, sessions)
    } catch (error) {
      return this.onSaveFailed(error)
    }
    onEvent('info', 'service.moved', `${name} goes to ${to}`)
  }

  /**
   * Stores the state and sessions for the next instance, closes this one, and then releases the service. The state goes
   * first, so that a `close()` that hangs or crashes cannot lose it.
   */
  private async handOver(
    instance: ServiceInstance,
    state: State | null,
    sessions: readonly SavedSession[],
  ): Promise<void> {
    const { keys } = this.board
    instance.abort()
    await this.whileRunning(instance, [
      ...(state === null ? [] : [put(keys.state, encodeState(this.xdr, state))]),
      put(keys.sessions, encodeSessions(this.xdr, sessions)),
    ])
    this.instance = null
    await instance.end()
    // If the lease is lost now, its end releases the service.
    await this.whileRunning(instance, [remove(keys.running)]).catch(() => {})
    this.releasedNumber = instance.number
  }

  /**
   * Makes a change for an instance that is ending. If the store's reply is lost, the outcome is unknown, so the instance
   * cannot resume. The change is retried instead, for as long as no other node can have the service.
   */
  private async whileRunning({ number }: ServiceInstance, steps: Operation[]): Promise<void> {
    const lease = this.candidateLease!
    const store = this.store.under(lease.grant)
    const send = (): Promise<TxnDone> => {
      lease.check()
      return doIf(store, [createdAt(this.board.keys.running, number)], steps)
    }
    const { result } = await retryUntilSuccess(this.time, RETRY_MS, send, error => {
      if (error instanceof StoreRefusal && error.reason === 'lease-lost') lease.lose()
      return !lease.signal.aborted
    })
    if (!result.succeeded) throw new StackError('ERR_CONFLICT', 'its key was removed from the store')
  }

  private onSaveFailed(error: unknown): void {
    const { name, onEvent } = this.context
    onEvent('error', 'service.unsaved', `the state of ${name} may be lost: ${errorText(error)}`)
  }

  /** Cancels a move and keeps the service on this node. */
  private async cancelMove(reason: string): Promise<void> {
    const { board, context, xdr } = this
    const { keys, desiredRevision: homeRevision } = board
    const here = encodePlacement(xdr, context.node, reason)
    await doIf(this.store, [unchanged(keys.home, homeRevision)], [put(keys.home, here)])
    context.onEvent('warn', 'service.stays', `${context.name} stays here: ${reason}`)
  }

  /** Stops the service here. Its state stays in the store for another node, or for this node's next start. */
  async close(): Promise<void> {
    if (this.isClosed) return
    this.stopWatching()
    // An unresponsive store must not block the node's shutdown.
    await within(this.time, CLOSE_MS, this.leave())
  }

  private async leave(): Promise<void> {
    await this.reconciling
    const { instance, candidateLease: seat } = this
    if (instance !== null)
      try {
        const sessions = await instance.stopAccepting()
        seat!.check()
        await this.handOver(instance, await instance.save(), sessions)
      } catch (error) {
        this.onSaveFailed(error)
        await instance.end()
      }
    // If the store is unreachable, the lease expires by itself.
    await seat?.release().catch(() => {})
  }

  /** Stops as if the node's process had died. */
  abandon(): void {
    this.isAbandoned = true
    this.stopWatching()
    this.instance?.abandon()
    this.opening?.abandon()
  }

  private stopWatching(): void {
    this.isClosed = true
    this.watch.end()
    this.mirror.end()
    this.task.end()
  }
}
