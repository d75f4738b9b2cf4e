/** Runs a member's pieces of work: starts them, stops them, and hands each to its next owner once it has stopped. */

import { backoff, delay } from '../../stack/base/delay.ts'
import { followsFromAbort } from '../../stack/base/rethrow.ts'
import { SerialTask } from '../base/serial-task.ts'
import type { XdrBytes } from '../rpc/xdr/bytes.ts'
import { StoreClient } from '../store/client/client.ts'
import type { LeaseTime } from '../store/lease/lease.ts'
import type { Operation } from '../store/protocol/store-types.ts'
import type { Cluster, PieceRecord } from './cluster.ts'
import { startMark } from './marks.ts'
import type { MemberSession } from './member-session.ts'
import { pieceAssignmentXdr } from './member-types.ts'
import { Piece } from './piece.ts'
import { doIf, ifUnchanged, put, remove, valueBetween } from './steps.ts'

/** Works on one piece. It should return when `piece.signal` is aborted. */
export type Program = (piece: Piece) => Promise<unknown> | unknown

export interface WorkerContext {
  readonly cluster: Cluster
  readonly time: LeaseTime
  readonly xdr: XdrBytes
  readonly heartbeatMs: number
  /** The program for each group. */
  readonly programs: ReadonlyMap<string, Program>
  /**
   * This member's runs, keyed by GROUP/NAME. Includes runs of former incarnations, because a piece may start only after
   * its previous run has stopped.
   */
  readonly running: Map<string, PieceRun>
  readonly onFailed: (piece: Piece, error: unknown) => void
  /** Called when a program has returned: the piece's new owner may begin. */
  readonly onStopped: () => void
}

export interface PieceRun {
  readonly piece: Piece
  readonly session: MemberSession
  /** Its program has returned. */
  hasStopped: boolean
}

/** Initial backoff before restarting a failed program, in heartbeats. Doubles after each failure. */
const BACKOFF_HEARTBEATS = 2
const BACKOFF_HEARTBEATS_MAX = 256
const OWNER_AND_NUMBER_BYTES = 16

export class PieceWorker {
  private readonly context: WorkerContext
  private readonly session: MemberSession
  private readonly releases: SerialTask
  private isClosed = false

  constructor(context: WorkerContext, session: MemberSession) {
    this.context = context
    this.session = session
    this.releases = new SerialTask(context.time, () => this.release())
    session.signal.addEventListener('abort', () => this.close(session.signal.reason), { once: true })
  }

  /** Starts and stops pieces after a change. */
  reconcile(): void {
    const { cluster, running } = this.context
    // Check the lease directly: after a stall, it may have expired before the member was notified.
    if (this.isClosed || this.session.lease.remainingMs === 0) return
    for (const [key, piece] of cluster.pieces) {
      if (piece.owner !== this.session.incarnation) continue
      // Dropping out makes the master assign the piece again.
      if (piece.isStale) {
        this.session.lease.lose()
        return
      }
      if (piece.next === 0n && !piece.isOver) this.begin(key, piece)
    }
    for (const [key, run] of running) {
      if (run.session === this.session && !this.isOurs(key)) run.piece.stop()
      if (run.hasStopped && cluster.pieces.get(key)?.owner !== run.session.incarnation) running.delete(key)
    }
    this.releases.trigger()
  }

  /** Whether this member should keep working on a piece. */
  private isOurs(key: string): boolean {
    const piece = this.context.cluster.pieces.get(key)
    return piece?.owner === this.session.incarnation && piece.next === 0n && !piece.isOver
  }

  private begin(key: string, { group, name, number }: PieceRecord): void {
    const { running, programs, onStopped } = this.context
    const before = running.get(key)
    if (before !== undefined && (!before.hasStopped || !before.piece.signal.aborted)) return
    // A finished piece is about to be removed, so do not restart it.
    if (before?.session === this.session && before.piece.isFinished) return
    const program = programs.get(group)
    if (program === undefined) return
    const store = this.fencedStore(key, number, () => run.hasStopped && run.piece.signal.aborted)
    const run: PieceRun = {
      piece: new Piece(this.session, group, name, number, store),
      session: this.session,
      hasStopped: false,
    }
    running.set(key, run)
    const { time } = this.context
    time.watcher?.mark(startMark(key, number))
    void this.run(run, program).then(() => {
      time.watcher?.mark({
        kind: 'job',
        text: `${run.piece.isFinished ? 'finishes' : 'stops'} the piece ${key}`,
        key,
      })
      run.hasStopped = true
      onStopped()
    })
  }

  /** Returns a client that may write for as long as the piece has this owner and number, also while it is stopping. */
  private fencedStore(key: string, number: bigint, hasEnded: () => boolean): StoreClient {
    const { cluster, xdr } = this.context
    const { store, lease, incarnation: owner } = this.session
    // A stored piece begins with its owner and number, so these two values enclose it whatever the rest is.
    const first = (of: bigint): Uint8Array =>
      xdr
        .encode(pieceAssignmentXdr, { owner, number: of, next: 0n, isOver: false })
        .slice(0, OWNER_AND_NUMBER_BYTES)
    const compares = valueBetween(cluster.keys.work(key), first(number), first(number + 1n))
    const message = `the piece ${key} has moved or is removed, and this was its former owner`
    return StoreClient.fenced(store, lease.grant, { compares, hasEnded, message })
  }

  private async run({ piece }: PieceRun, program: Program): Promise<void> {
    const { time, heartbeatMs, onFailed } = this.context
    for (let failures = 0; !piece.signal.aborted; failures++)
      try {
        await program(piece)
        return
      } catch (error) {
        const { aborted } = piece.signal
        if (!aborted || !followsFromAbort(error)) onFailed(piece, error)
        if (aborted) return
        await delay(time, heartbeatMs * backoff(BACKOFF_HEARTBEATS, BACKOFF_HEARTBEATS_MAX, failures))
      }
  }

  /** Stops all pieces and starts no new ones. */
  close(reason: unknown): void {
    this.isClosed = true
    this.releases.end()
    for (const { piece, session } of this.context.running.values())
      if (session === this.session) piece.stop(reason)
  }

  /** Whether any program is still running. */
  get isBusy(): boolean {
    return [...this.context.running.values()].some(
      ({ session, hasStopped }) => session === this.session && !hasStopped,
    )
  }

  /** Hands over stopped pieces and removes finished ones. */
  private async release(): Promise<void> {
    const { cluster, running, xdr, heartbeatMs } = this.context
    const operations: Operation[] = []
    for (const [key, piece] of cluster.pieces) {
      if (piece.owner !== this.session.incarnation) continue
      const run = running.get(key)
      if (run !== undefined && !run.hasStopped) continue
      const location = cluster.keys.work(key)
      const isFinished = run?.session === this.session && run.piece.isFinished
      if (piece.isOver || isFinished) operations.push(ifUnchanged(location, piece.revision, remove(location)))
      else if (piece.next !== 0n) {
        const now = { owner: piece.next, number: cluster.revision, next: 0n, isOver: false }
        operations.push(
          ifUnchanged(location, piece.revision, put(location, xdr.encode(pieceAssignmentXdr, now))),
        )
      }
    }
    if (operations.length === 0 || this.session.signal.aborted) return
    this.releases.schedule(heartbeatMs)
    await doIf(this.session.store, [], operations).catch(() => {})
  }
}
