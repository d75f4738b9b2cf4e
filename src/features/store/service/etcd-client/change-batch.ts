/** Turns watch events into replies to a query for changes: grouped by revision, and bounded in size. */

import type {
  ChangeOfKey,
  ChangesOfRevision,
  ChangesTold,
  KeyValue,
} from '../../../../distributed/store/protocol/store-types.ts'
import { weightOf } from '../../../../distributed/store/protocol/weight.ts'
import type { EventMessage } from '../etcd/messages/kv.ts'
import { given, toKeyValue } from './results.ts'

/** Size limit of one answer in bytes; it may be exceeded by one change. */
const REPLY_BYTES = 256 * 1024

/** Reads a key at a past revision. Gives null if it did not exist, or if that revision is compacted. */
type ReadAtRevision = (key: string, revision: bigint) => Promise<KeyValue | null>

export class ChangeBatch {
  private readonly revisions: { readonly revision: bigint; readonly changes: ChangeOfKey[] }[] = []
  private readonly since: bigint
  private readonly skip: number
  private bytes = 0
  /** Whether the last revision may be incomplete. */
  private isPartial = false

  /** @param skip - number of changes in revision `since` that were already reported */
  constructor(since: bigint, skip: number) {
    this.since = since
    this.skip = skip
  }

  /** @param isPart - etcd's flag that the response continues in another fragment */
  add(events: readonly EventMessage[], isPart: boolean): void {
    for (const { kv, prevKv } of events) {
      const now = toKeyValue(given(kv))
      const before = prevKv === null ? null : toKeyValue(prevKv)
      this.bytes += weightOf(now) + (before === null ? 0 : weightOf(before))
      if (this.revisions.at(-1)?.revision !== now.modRevision)
        this.revisions.push({ revision: now.modRevision, changes: [] })
      this.revisions.at(-1)!.changes.push({ now, before })
    }
    this.isPartial = isPart
  }

  get isEmpty(): boolean {
    return this.revisions.length === 0
  }

  /** Whether there is enough for an answer. An incomplete revision does not count. */
  get isReady(): boolean {
    return !this.isEmpty && (!this.isPartial || (this.bytes >= REPLY_BYTES && this.revisions.length > 1))
  }

  /**
   * Builds the reply. Call only if `isReady`. etcd starts a watch before it notes the watch's options, so an event
   * from that moment lacks its previous value. `read` supplies it.
   */
  async toReply(read: ReadAtRevision): Promise<ChangesTold> {
    const complete = this.revisions.slice(0, this.isPartial ? -1 : undefined)
    const revisions: ChangesOfRevision[] = []
    let bytes = 0
    for (const { revision, changes } of complete) {
      const first = revision === this.since ? this.skip : 0
      if (bytes >= REPLY_BYTES) return { next: revision, skip: first, revisions }
      let end = first
      for (; end < changes.length && bytes < REPLY_BYTES; end++) {
        const { now, before } = changes[end]!
        if (before === null && now.changes !== 1n)
          changes[end] = { now, before: await read(now.key, revision - 1n) }
        bytes += weightOfChange(changes[end]!)
      }
      const more = end < changes.length
      if (end > first) revisions.push({ revision, changes: changes.slice(first, end), more })
      if (more) return { next: revision, skip: end, revisions }
    }
    return { next: complete.at(-1)!.revision + 1n, skip: 0, revisions }
  }
}

const weightOfChange = ({ now, before }: ChangeOfKey): number =>
  weightOf(now) + (before === null ? 0 : weightOf(before))
