/**
 * A client's calls for transactions over several stores. The client generates a transaction's id, so if the reply to a
 * commit is lost, it can ask the stores for the outcome.
 */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { RpcError, type SocketHost } from '../../rpc/index.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import {
  type ConclusionRequest,
  type JointCommit,
  Outcome,
  PARTICIPANTS,
  type StorePlace,
  type StoreV1Client,
  TXN_ID_BYTES,
} from '../protocol/store-types.ts'
import { stopIfAborted } from './abortable.ts'
import type { JointApi } from './joint-api.ts'
import type { LeaderLink, MemberAddress } from './leader-link.ts'
import { inStoreWording, withCause } from './unanswered.ts'
import { NOT_LEADER, throwIfTemporary } from './unavailable.ts'

/** Age at which an introduction is repeated, in ms. Its reply must name a decision that the store still remembers. */
const INTRODUCED_MS = 5_000
/** Most sets of stores whose introduction is remembered. */
const INTRODUCTIONS_MAX = 16
/** Pause between two queries for an outcome, in ms. */
const RETRY_MS = 50
/** Share of the timeout for which a commit waits for its reply. The rest is for asking for the outcome. */
const REPLY_SHARE = 0.75

/** Repeats calls that change nothing, while the store is away. */
interface Reader {
  reads<T>(action: () => Promise<T>): Promise<T>
}

interface Introduction {
  readonly until: Instant
  /** The store's latest decision then. */
  readonly since: Uint8Array
}

export class JointCalls implements JointApi {
  private readonly host: SocketHost
  private readonly link: LeaderLink
  private readonly changes: Reader
  private readonly timeoutMs: number
  private readonly introduced = new BoundedMap<string, Introduction>(INTRODUCTIONS_MAX)

  constructor(host: SocketHost, link: LeaderLink, changes: Reader, timeoutMs: number) {
    this.host = host
    this.link = link
    this.changes = changes
    this.timeoutMs = timeoutMs
  }

  get cluster(): bigint {
    return this.link.cluster
  }

  get places(): readonly MemberAddress[] {
    return this.link.endpoints
  }

  private get now(): Instant {
    return this.host.runtime.clock.now()
  }

  /** @returns the id of the store's latest decision */
  async introduce(stores: readonly StorePlace[]): Promise<Uint8Array> {
    const { link } = this
    const text = stores.map(({ cluster, address, port }) => `${cluster} ${address} ${port}`).join()
    const introduced = this.introduced.get(text)
    if (introduced !== undefined && this.now < introduced.until) return introduced.since
    const { refusal, latest: since } = await this.changes.reads(async () =>
      throwIfTemporary(await link.call('answer', api => api.introduce(stores))),
    )
    if (refusal !== '') throw new StoreRefusal(refusal)
    this.introduced.setNewest(text, { since, until: after(this.now, milliseconds(INTRODUCED_MS)) })
    return since
  }

  async commit(
    commit: JointCommit,
    stores: readonly StorePlace[],
    others: readonly JointApi[],
  ): Promise<string | null> {
    const { link, host, timeoutMs } = this
    // The coordinator's record needs room to list the coordinator too.
    if (commit.hasCoordinator && commit.together.parts.length >= PARTICIPANTS) return null
    const deadline = after(this.now, milliseconds(timeoutMs))
    const { cluster } = link
    const since = await this.introduce(stores)
    for (;;) {
      stopIfAborted(commit)
      // Each attempt has its own id, since a participant may still receive the abort of the one before.
      const id = Uint8Array.from({ length: TXN_ID_BYTES }, () => host.runtime.identity.below(256))
      const { moves } = link
      try {
        const options = { timeoutMs: Math.max(1, Math.round(REPLY_SHARE * this.msUntil(deadline))) }
        const refusal = await link.call('answer', api => api.joint({ id, commit }, options))
        if (refusal === '') return ''
        throw new StoreRefusal(refusal)
      } catch (error) {
        if (error instanceof StackError && error.mayHaveRun) {
          const outcome = await this.queryOutcome({ id, cluster, since }, others, deadline)
          if (outcome !== null) return outcome === Outcome.COMMITTED ? '' : 'aborted'
        }
        const isUnsent = error instanceof RpcError && error.outcome === 'refused' && link.endpoints.length > 1
        const isWrongMember = isUnsent || (error instanceof StoreRefusal && error.reason === NOT_LEADER)
        if (!isWrongMember || !this.mayContinue(deadline))
          throw inStoreWording(link.isClosed ? error : withCause(error, link.leaderlessReason), 'change')
        await link.backOff(moves)
      }
    }
  }

  private msUntil(deadline: Instant): number {
    return (deadline - this.now) / 1_000
  }

  private mayContinue(deadline: Instant): boolean {
    return this.now < deadline && !this.link.isClosed && this.host.runtime.gone === null
  }

  queryDecision(id: Uint8Array): Promise<Outcome> {
    return this.queryOnce(api => api.outcome({ id, coordinator: 0n }))
  }

  private async queryOnce(query: (api: StoreV1Client) => Promise<Outcome>): Promise<Outcome> {
    const { link } = this
    const outcome = await link.call('answer', query).catch(() => Outcome.OTHER_MEMBER)
    if (outcome === Outcome.OTHER_MEMBER && !link.isClosed && this.host.runtime.gone === null)
      await link.backOff()
    return outcome
  }

  /** Asks all stores, since any may have the decision while the first is down. @returns null if none has it in time */
  private async queryOutcome(
    request: ConclusionRequest,
    others: readonly JointApi[],
    deadline: Instant,
  ): Promise<Outcome | null> {
    const idle = new Set([
      () => this.queryOnce(api => api.conclude(request)),
      ...others.map(other => () => other.queryDecision(request.id)),
    ])
    let decision: Outcome | null = null
    while (decision === null && this.mayContinue(deadline)) {
      for (const query of idle)
        void query().then(outcome => {
          if (outcome === Outcome.COMMITTED || outcome === Outcome.ABORTED) decision ??= outcome
          idle.add(query)
        })
      idle.clear()
      await delay(this.host.runtime, RETRY_MS)
    }
    return decision
  }
}
