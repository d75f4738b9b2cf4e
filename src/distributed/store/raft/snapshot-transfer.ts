/** Transfers a snapshot from one member to another, chunk by chunk. */
import type { Clock } from '../../../stack/base/time.ts'
import type { Journal } from '../journal/journal.ts'
import type { SnapshotInfo } from '../journal/snapshot.ts'
import { type RaftV1Client, ReceiveStatus, type SnapshotChunk } from './raft-types.ts'

/** The range of a chunk's size. It starts small, and follows the bandwidth, so that each chunk arrives in time. */
const CHUNK_BYTES_MIN = 32 * 1024
const CHUNK_BYTES_MAX = 512 * 1024
/** The share of its timeout that a chunk should take at most. */
const CHUNK_TIMEOUT_FRACTION = 1 / 4
const EMPTY_BYTES = new Uint8Array(0)

/** Name of the mark with which a leader begins a transfer. */
export const snapshotName = (to: bigint, term: number): string => `snapshot for ${to} ${term}`

/** @returns the snapshot's last index, which the other member now has; null if that member rejects it */
export async function sendSnapshot(
  to: Pick<RaftV1Client, 'snapshotChunk'>,
  journal: Journal,
  who: Pick<SnapshotChunk, 'cluster' | 'from' | 'to' | 'term'>,
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
): Promise<number | null> {
  const { snapshot } = journal
  if (snapshot === null) return null
  const head = { ...who, index: snapshot.index, indexTerm: snapshot.term }
  let number = 0
  const send = (bytes: Uint8Array, endsPart: boolean, isLast: boolean): Promise<ReceiveStatus> =>
    to.snapshotChunk({ ...head, number: number++, bytes, endsPart, isLast })
  let status: ReceiveStatus = ReceiveStatus.RECEIVED
  let chunkBytes = CHUNK_BYTES_MIN
  for await (const part of journal.readSnapshot()) {
    for (let at = 0; at < part.length && status === ReceiveStatus.RECEIVED;) {
      const bytes = part.slice(at, at + chunkBytes)
      const startedAt = clock.now()
      at += bytes.length
      status = await send(bytes, at === part.length, false)
      const matching =
        (bytes.length * CHUNK_TIMEOUT_FRACTION * timeoutMs * 1_000) / Math.max(1, clock.now() - startedAt)
      chunkBytes = Math.max(CHUNK_BYTES_MIN, Math.min(CHUNK_BYTES_MAX, Math.floor(matching)))
    }
    if (status !== ReceiveStatus.RECEIVED) break
  }
  if (status === ReceiveStatus.RECEIVED) status = await send(EMPTY_BYTES, false, true)
  return status === ReceiveStatus.RECEIVED || status === ReceiveStatus.SNAPSHOT_COMPLETE
    ? snapshot.index
    : null
}

/** A snapshot being received: it yields the parts as they arrive. */
export class SnapshotReceiver {
  readonly info: SnapshotInfo
  readonly from: bigint
  private readonly onLast: () => void
  private next = 0
  private chunks: Uint8Array[] = []
  private part: Uint8Array | null = null
  private isComplete = false
  private isAborted = false
  /** Wakes whichever side is waiting: the reader for a part, or `add` for the previous part to be taken. */
  private wake: () => void = () => {}

  /** @param onLast - called when the last chunk has arrived */
  constructor({ index, indexTerm, from }: SnapshotChunk, onLast: () => void) {
    this.info = { index, term: indexTerm }
    this.from = from
    this.onLast = onLast
  }

  matches({ index, indexTerm, from }: SnapshotChunk): boolean {
    return index === this.info.index && indexTerm === this.info.term && from === this.from
  }

  /** @returns whether this was the expected chunk. Resolves when there is room for another */
  async add({ number, bytes, endsPart, isLast }: SnapshotChunk): Promise<boolean> {
    if (number !== this.next || this.isAborted) return false
    this.next++
    if (bytes.length > 0) this.chunks.push(bytes.slice())
    if (endsPart) this.part = Buffer.concat(this.chunks.splice(0))
    this.isComplete = isLast
    this.notify()
    while (this.part !== null && !this.isAborted) await this.waitForChange()
    return !this.isAborted
  }

  private waitForChange(): Promise<void> {
    return new Promise(resolve => {
      const before = this.wake
      this.wake = () => {
        before()
        resolve()
      }
    })
  }

  private notify(): void {
    const { wake } = this
    this.wake = () => {}
    wake()
  }

  /** Aborts the transfer, because another one begins or the member stops. */
  abort(): void {
    this.isAborted = true
    this.notify()
  }

  async *parts(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const { part } = this
      if (part !== null) {
        yield part
        this.part = null
        this.notify()
      } else if (this.isAborted) throw new Error('the snapshot was not completed')
      else if (this.isComplete) return this.onLast()
      else await this.waitForChange()
    }
  }
}
