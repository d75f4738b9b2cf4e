/** Interfaces between a client's streams in the node and that client's agent. */
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { CallerReporter } from '../callers.ts'
import type { CreditBudget } from '../credit.ts'

/** A stream that a client has in the node. */
export interface IpcStream {
  /**
   * @param mp - consumed
   * @returns false if the frame violates the protocol
   */
  frame(kind: number, detail: number, mp: Mblk | null): boolean
  /** The channel has room again. */
  drained(): void
  /** The client is gone. */
  abandon(): void
}

/** A connection that its client closed gracefully and that still has unsent data. */
export interface LingeringConnection {
  abort(): void
}

/** Keeps the connections of departed clients until they finish. */
export interface LingerOwner {
  /** @returns false if there is no room, in which case the connection must be reset */
  linger(connection: LingeringConnection, cost: number): boolean
  /** Called when the connection has ended. Does nothing if it was not lingering. */
  onLingerEnd(connection: LingeringConnection): void
}

/** An agent, as its streams see it. */
export interface StreamAgent {
  readonly parent: LingerOwner
  /**
   * How the client left: `died` on its own, `cut` in the middle of a frame, or `ended` by this node. Null while it is
   * attached.
   */
  readonly departure: 'died' | 'cut' | 'ended' | null
  /** The credit budget shared by the client's connections. */
  readonly credits: CreditBudget
  readonly callers: CallerReporter
  /** Whether the client may have one more stream. */
  readonly hasRoom: boolean
  /** Allocates a number for a stream that the node opens. */
  number(): number
  add(id: number, stream: IpcStream): void
  forget(id: number, stream: IpcStream): void
  /** @param mp - consumed */
  send(stream: number, kind: number, detail: number, mp: Mblk | null): void
  sendText(stream: number, kind: number, detail: number, value: unknown): void
  /** Whether the stream must wait for {@link IpcStream.drained}. */
  isFull(stream: IpcStream): boolean
  count(what: 'no-views' | 'no-buffers'): void
  /** Adjusts the cost of client data queued for TCP, up or down. */
  holds(cost: number): void
}
