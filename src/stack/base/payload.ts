/** The payload is the bytes that programs pass through their sockets. Every report of copies per byte divides by it. */
import { sharedHook } from './shared-table.ts'

export interface PayloadCounts {
  'bytes-sent': number
  'bytes-received': number
}

export interface WatchedSocket {
  /** True if the runtime has no IP of its own: the process is attached to a node, or uses the kernel's sockets. */
  readonly isHosted: boolean
  /** The options and the state of the socket's driver. */
  readonly options: unknown
  readonly state: unknown
}

/** The copy profiler's view of the sockets in a process. */
export interface PayloadWatcher {
  /** @returns the counts for a new socket, which must also add to `totals` */
  socket(socket: WatchedSocket, totals: PayloadCounts): PayloadCounts
  /** A stack has a user's module, which may open sockets of the kernel. */
  modules(stack: object, isRunning: () => boolean): void
  /** A socket of the kernel carries a stack's packets or messages, and so no payload. @param socket - or its descriptor */
  carrier(socket: object | number): void
}

/** Undefined unless the process runs under the copy profiler. */
export const payloadWatcher = sharedHook<PayloadWatcher>('payloadWatcher')
