/** Answers queries for the changes since a revision: at once if there are any, otherwise when the next one occurs. */
import type { TimeSource } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { RpcContext } from '../../rpc/stub-types.ts'
import { awaitsEntry, entryWaitMs } from '../protocol/queue.ts'
import { refuseIf } from '../protocol/refusal.ts'
import type { ChangesRequest, ChangesTold } from '../protocol/store-types.ts'
import type { Store } from './store.ts'

/** Maximum time that a query waits, in ms. */
const WAIT_MS_MAX = 60_000
/** Maximum concurrent waiting queries. Each uses about 1 KiB. */
const WAITING_MAX = 100_000

interface CachedReply {
  readonly store: Store
  readonly key: string
  readonly end: string
  readonly since: bigint
  /** The store's revision when the answer was cached. */
  readonly revision: bigint
  readonly reply: ChangesTold
}

export class ChangeQueries {
  private readonly time: TimeSource
  private waiting = 0
  /** The last answer, cached because many clients wait for the same change. */
  private last: CachedReply | null = null

  constructor(time: ChangeQueries['time']) {
    this.time = time
  }

  /**
   * @param context - the call's context; null for the store's own program
   * @throws StoreRefusal `compacted`, `too-many-wait`
   */
  async answer(store: Store, request: ChangesRequest, context: RpcContext | null): Promise<ChangesTold> {
    const reported = store.changesFrom(request)
    if (reported.revisions.length > 0 || reported.next <= store.revision) return reported
    refuseIf(this.waiting >= WAITING_MAX, 'too-many-wait')
    context?.stepAside()
    this.waiting++
    const waitMs = awaitsEntry(request)
      ? entryWaitMs(request, store.history.get(request.key))
      : request.waitMs
    const since = await this.waitForChange(
      store,
      { ...request, since: reported.next, waitMs },
      context?.signal,
    )
    this.waiting--
    return since === null
      ? { ...reported, next: reported.next > store.revision ? reported.next : store.revision + 1n }
      : this.findChanges(store, request, since)
  }

  private findChanges(store: Store, { key, end }: ChangesRequest, since: bigint): ChangesTold {
    const { last } = this
    const { revision } = store
    const isNow = last?.store === store && last.revision === revision && last.since === since
    if (isNow && last.key === key && last.end === end) return last.reply
    const reported = store.changesFrom({ key, end, since, skip: 0 })
    this.last = { store, key, end, since, revision, reply: reported }
    return reported
  }

  /**
   * @returns the revision of the first change from `since` on; null if there was none in time, or the caller has given
   * up
   */
  private waitForChange(
    store: Store,
    { key, end, since, waitMs }: ChangesRequest,
    signal: AbortSignal | undefined,
  ): Promise<bigint | null> {
    return new Promise(resolve => {
      const { clock, timers } = this.time
      const done = (revision: bigint | null): void => {
        timers.cancel(timer)
        signal?.removeEventListener('abort', leave)
        stop()
        resolve(revision)
      }
      const leave = (): void => done(null)
      const timer = new Timer(leave)
      const onChanges = (revision: bigint): void => {
        if (revision >= since) done(revision)
      }
      const onBehind = (revision: bigint): void => done(revision > since ? revision : since)
      // If the watch ends, answer "no changes": the client then asks again, and reaches the reopened store.
      const stop = store.watch({ key, end, onChanges, onBehind, onEnd: leave })
      timers.arm(timer, after(clock.now(), milliseconds(Math.min(waitMs, WAIT_MS_MAX))))
      signal?.addEventListener('abort', leave)
    })
  }
}
