/** The queries that wait at the leader until their answers change. Equal queries are evaluated once for all callers. */
import { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { Applier } from '../applier.ts'
import { refusalReply } from '../calls.ts'
import { WAIT_MS, WAITING_BYTES_MAX, WAITS_MAX, WAITS_PER_ADDRESS_MAX } from '../limits.ts'
import type { WaitRequest } from '../machine-types.ts'
import type { Query, QueryRunner } from './query-runner.ts'

/** Evaluations that may run for each ms that passes. Many different queries then share a pass over several batches. */
const QUERIES_PER_MS = 20
/** Most evaluations in one watched run, whose start costs as much as ten cheap queries. */
const QUERIES_PER_RUN = 256

interface WaitingCaller {
  readonly address: string
  /** With its port. */
  readonly peer: string
  /** Aborted when its connection ends. */
  readonly signal: AbortSignal
}

interface VersionedQuery extends Query {
  /** The client's version of the machine. */
  readonly version: number
}

interface WaitingQuery extends VersionedQuery {
  /** The answer that all these callers have. */
  readonly lastReply: Uint8Array
  /** Each gets the new answer, or null if it should ask again. */
  readonly callers: Set<(reply: Uint8Array | null) => void>
}

const TOO_MANY = refusalReply(
  new StackError('ERR_BUSY', 'too many queries wait for a change at the leader', {
    hint: `at most ${WAITS_MAX} may wait, ${WAITS_PER_ADDRESS_MAX} from one address, with 256 MiB of arguments and answers`,
  }),
)

const bytesEqual = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0

const queryOf = ({ label, call }: WaitRequest): VersionedQuery => ({
  name: call.name,
  argument: call.argument,
  version: label.machineVersion,
})

const keyOf = ({ label, call }: WaitRequest): string =>
  `${label.machineVersion} ${Buffer.from(call.argument).toString('base64')} ${call.name}`

/** Each leadership has its own instance. */
export class WaitingQueries {
  private readonly runtime: Runtime
  /** A backup that is loaded replaces the applier. */
  private readonly applied: { readonly applier: Applier }
  private readonly runner: QueryRunner
  /** By connection and the client's number for the wait. */
  private readonly controllers = new Map<string, AbortController>()
  private readonly queries = new Map<string, WaitingQuery>()
  private readonly countsByAddress = new Map<string, number>()
  private count = 0
  private bytes = 0
  /** The state at the last pass. */
  private lastEvaluated: { readonly applier: Applier; readonly changeCount: number } | null = null
  private passAt = 0 as Instant
  private readonly passTimer = new Timer(() => this.advance())
  private isClosed = false

  constructor(runtime: Runtime, applied: { readonly applier: Applier }, runner: QueryRunner) {
    this.runner = runner
    this.runtime = runtime
    this.applied = applied
  }

  /**
   * @param confirm - resolves when a read is linearizable. All later states are committed, so it is needed only once.
   * @returns the first reply that is not `request.known`; null if the caller should ask again
   */
  async wait(
    request: WaitRequest,
    { peer, address, signal: connection }: WaitingCaller,
    confirm: () => Promise<void>,
  ): Promise<Uint8Array | null> {
    const bytes = request.call.argument.length + request.known.length
    const isFull = this.count >= WAITS_MAX || this.bytes + bytes > WAITING_BYTES_MAX
    if (isFull || (this.countsByAddress.get(address) ?? 0) >= WAITS_PER_ADDRESS_MAX) return TOO_MANY
    const id = `${peer} ${request.number}`
    const controller = new AbortController()
    const signal = AbortSignal.any([connection, controller.signal])
    this.controllers.set(id, controller)
    this.account(address, 1, bytes)
    try {
      await confirm()
      if (this.isClosed || signal.aborted) return null
      const key = keyOf(request)
      const equal = this.queries.get(key)
      const isCurrent = equal !== undefined && this.isUnchanged
      const reply = isCurrent ? equal.lastReply : (this.evaluate([queryOf(request)])[0] ?? null)
      if (equal !== undefined) this.replyIfChanged(equal, reply)
      return reply !== null && bytesEqual(reply, request.known)
        ? await this.join(key, request, signal)
        : reply
    } finally {
      this.controllers.delete(id)
      this.account(address, -1, -bytes)
    }
  }

  /** Ends a wait that its client has given up. */
  cancel(peer: string, number: number): void {
    this.controllers.get(`${peer} ${number}`)?.abort()
  }

  private get isUnchanged(): boolean {
    const { applier } = this.applied
    return this.lastEvaluated?.applier === applier && this.lastEvaluated.changeCount === applier.changeCount
  }

  private account(address: string, count: number, bytes: number): void {
    const held = (this.countsByAddress.get(address) ?? 0) + count
    if (held === 0) this.countsByAddress.delete(address)
    else this.countsByAddress.set(address, held)
    this.count += count
    this.bytes += bytes
  }

  private join(key: string, request: WaitRequest, signal: AbortSignal): Promise<Uint8Array | null> {
    const { clock, timers } = this.runtime
    const { name, argument, version } = queryOf(request)
    const query = this.queries.getOrInsert(key, {
      name,
      argument,
      version,
      lastReply: request.known,
      callers: new Set(),
    })
    return new Promise(resolve => {
      const answer = (reply: Uint8Array | null): void => {
        timers.cancel(expiry)
        signal.removeEventListener('abort', giveUp)
        query.callers.delete(answer)
        if (query.callers.size === 0) this.queries.delete(key)
        resolve(reply)
      }
      const giveUp = (): void => answer(null)
      const expiry = new Timer(giveUp)
      timers.arm(expiry, after(clock.now(), milliseconds(WAIT_MS)))
      signal.addEventListener('abort', giveUp)
      query.callers.add(answer)
    })
  }

  /** @returns the replies to the first queries, at least one */
  private evaluate(queries: readonly VersionedQuery[]): (Uint8Array | null)[] {
    return this.runner.waitingReplies(queries, ({ name, argument, version }, limitMs) =>
      this.applied.applier.query(name, argument, version, limitMs),
    )
  }

  private replyIfChanged({ lastReply, callers }: WaitingQuery, reply: Uint8Array | null): void {
    if (reply === null || !bytesEqual(reply, lastReply)) for (const resolve of callers) resolve(reply)
  }

  /** Call it after entries were applied. */
  advance(): void {
    const { queries } = this
    const { applier } = this.applied
    const { clock, timers } = this.runtime
    if (applier.fault !== null) this.releaseAll()
    if (this.isUnchanged) return
    if (clock.now() < this.passAt) return timers.arm(this.passTimer, this.passAt)
    const pauseMs = Math.floor(queries.size / QUERIES_PER_MS)
    this.lastEvaluated = { applier, changeCount: applier.changeCount }
    const all = [...queries.values()]
    for (let at = 0; at < all.length;)
      for (const reply of this.evaluate(all.slice(at, at + QUERIES_PER_RUN)))
        this.replyIfChanged(all[at++]!, reply)
    this.passAt = after(clock.now(), milliseconds(pauseMs))
  }

  private releaseAll(): void {
    for (const { callers } of this.queries.values()) for (const resolve of callers) resolve(null)
  }

  end(): void {
    this.isClosed = true
    this.runtime.timers.cancel(this.passTimer)
    this.releaseAll()
  }
}
