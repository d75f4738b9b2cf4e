/** The interface of `putnext/ipc`: a stack that lives in another process, behind a Unix socket. */
import type { StackError } from '../base/errors.ts'
import type { Shim } from '../host/shim.ts'
import type { Keepalive, Runtime } from '../streams/runtime.ts'

/** Options of `attach`. */
export interface AttachOptions {
  /**
   * Share the node's memory, so that only descriptors are exchanged. The node must allow it (`--ipc-mapped`) and run as
   * the same user, because it trusts this process like its own thread. A client's connections share 2 MiB of send
   * blocks and 16 MiB of unfreed receive blocks; beyond that, data waits. Default: false, which sends the bytes through
   * the socket.
   *
   * One connection can use at most half of the send blocks. If stalled connections occupy most of them, the node falls
   * back to copying. A receive block counts at its full size, even if it is partly empty. The node disconnects a
   * program that sends an invalid descriptor, and reclaims the memory of one that exits.
   */
  readonly mapped?: boolean
  /**
   * Bytes of this process's own memory for packets, 32 MiB by default, 1 MiB to 2 GiB; irrelevant for a mapped client.
   * It holds data that was received and not yet read.
   */
  readonly arenaBytes?: number
  /** How long the node may take to answer, in milliseconds; 5,000 by default. */
  readonly timeoutMs?: number
  /**
   * Name of the program, if several processes run it. The node spreads them over its processors, and those that listen
   * on one port share its connections. Without it, the client is on the first processor and has its ports alone.
   */
  readonly share?: string
  /** With `share`: the client only gets a processor, and keeps its ports to itself. Default: false. */
  readonly exclusive?: boolean
  /** The native addon. Loaded automatically by default. */
  readonly shim?: Shim
}

/**
 * Traffic counters for this end of the port. Copied bytes are counted in `runtime.arena.copies` (`ipc`, `ipc-kernel`).
 */
export interface PortCounters {
  /** Number of write and read system calls. 0 for a mapped port. */
  readonly writes: number
  readonly reads: number
  /** Mapped ports only: number of times the other process was woken, at one system call each. */
  readonly wakes: number
  readonly 'frames-out': number
  readonly 'frames-in': number
  readonly 'bytes-out': number
  readonly 'bytes-in': number
  /** Connections aborted because views ran out, so that a message could not be split or sent. */
  readonly 'no-views': number
  /** Datagrams from the port that were dropped because no block was free. */
  readonly 'no-buffers': number
}

/**
 * A program's end of the port, usable as a `SocketHost`. It works with `netOn(client)`, `createServer(client, …)` and
 * `connect(client, …)` of `putnext/net`, and `createSocket(client, …)` of `putnext/dgram`. `TcpConnection.connect`,
 * `TcpListener.open` and `UdpEndpoint.open` accept `client.runtime`. All behave as on an in-process stack, except
 * that the node answers asynchronously:
 *
 * - A connection that fails to open reports to `onClosed`, and a listener to `onOpen(error)` and `isOpen`.
 * - A UDP endpoint that cannot bind reports to `stream.onDown`, rejects `bind()`, and fails later calls. A datagram
 *   that the node refuses is reported to `onError`, with its tag.
 * - `local` is set once the node has answered. `info()` returns null, so use `await stream.ioctl('tcp.info')`.
 * - In `putnext/dgram`, the callback of `send` waits for the node's answer, unless the node accepted a datagram for the
 *   same address within the last second. It also misses an error that arrives after `close`, or that a full link or
 *   unread datagrams delay.
 *
 * docs/guides/sockets.md has the buffer limits, and says what happens when the program or the node ends.
 */
export interface IpcClient extends AsyncDisposable {
  readonly runtime: Runtime
  readonly mapped: boolean
  /** The node's identity, as it reports it. */
  readonly node: { readonly name: string; readonly version: string; readonly pid: number }
  readonly counters: PortCounters
  /**
   * Resolves a name through the node's hosts table or DNS servers. Used by sockets and RPC clients.
   * @returns an empty list if the name does not exist; null if there is no answer
   */
  findName?(name: string, family?: 0 | 4 | 6): Promise<readonly string[] | null>
  /** Called once if the node exits or disconnects this client. The client's streams get `ERR_CONN_RESET`. */
  onDown: ((error: StackError) => void) | null
  /** Counts sockets that keep the program running. */
  readonly keepalive: Keepalive
  /** Keeps the program running even without a socket. By default the port does not. */
  ref(): void
  /**
   * Lets only sockets counted by {@link keepalive} keep the program running: `net` and `dgram` sockets, not lower-level
   * endpoints and connections.
   */
  unref(): void
  /**
   * Detaches from the node. Gracefully closed connections finish sending in the node; the others are reset. Idempotent.
   */
  close(): Promise<void>
}
