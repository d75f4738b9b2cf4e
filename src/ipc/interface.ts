/** The interface of `putnext/ipc`: a stack that lives in another process, behind a Unix socket. */
import type { StackError } from '../base/errors.ts'
import type { Shim } from '../host/shim.ts'
import type { Keepalive, Runtime } from '../streams/runtime.ts'

export interface AttachOptions {
  /**
   * Share the node's memory: descriptors pass, no bytes. The node must allow it (`--ipc-mapped`), and run as the same user; it trusts
   * this process like a thread of its own. All connections of a client share 2 MiB of blocks to send from, and 16 MiB of blocks that came and
   * were not freed: beyond that, data waits. False by default: bytes pass through the socket.
   */
  readonly mapped?: boolean
  /**
   * Bytes of this process's own memory for packets, 32 MiB by default, 1 MiB to 2 GiB; irrelevant for a mapped client.
   * It holds data that was received and not yet read.
   */
  readonly arenaBytes?: number
  /** How long the node may take to answer, in milliseconds; 5,000 by default. */
  readonly timeoutMs?: number
  /** Loaded by default. */
  readonly shim?: Shim
}

/**
 * Traffic through the port so far, at this end. Bytes of copies are in `runtime.arena.copies` (`ipc`, `ipc-kernel`).
 */
export interface PortCounters {
  /** System calls that wrote, and that read; 0 of a mapped port. */
  readonly writes: number
  readonly reads: number
  /** How often the other process had to be woken, a system call each; for a mapped port. */
  readonly wakes: number
  readonly 'frames-out': number
  readonly 'frames-in': number
  readonly 'bytes-out': number
  readonly 'bytes-in': number
  /** Connections that were ended since a message could be neither cut nor sent: too many views of blocks were alive. */
  readonly 'no-views': number
  /** Datagrams that came through the port and were dropped: no block was left for them. */
  readonly 'no-buffers': number
}

/**
 * A program's end of the port. It is a `SocketHost`: `netOn(client)`, `createServer(client, …)`, `connect(client, …)` of `putnext/net`,
 * `createSocket(client, …)` of `putnext/dgram`, and `TcpConnection.connect`, `TcpListener.open` and `UdpEndpoint.open` with `client.runtime` work as on
 * a stack of its own, save what the guide on sockets names.
 */
export interface IpcClient extends AsyncDisposable {
  readonly runtime: Runtime
  readonly mapped: boolean
  /** The node's identity, as it reports it. */
  readonly node: { readonly name: string; readonly version: string; readonly pid: number }
  readonly counters: PortCounters
  /**
   * Finds the addresses of a name as the node does: in its table of hosts, or by its DNS servers. Sockets and clients
   * of RPC use it.
   * @returns none if there is no such name; null if there is no answer
   */
  findName?(name: string, family?: 0 | 4 | 6): Promise<readonly string[] | null>
  /** Called once if the port breaks off: the node ended, or ended this client. Its streams get `ERR_CONN_RESET`. */
  onDown: ((error: StackError) => void) | null
  /** Counts sockets that keep the program running. */
  readonly keepalive: Keepalive
  /** Keeps the program running although it has no socket: the port by itself does not. */
  ref(): void
  /** From now on only what {@link keepalive} counts does: `net` and `dgram` sockets, not endpoints and connections below them. */
  unref(): void
  /** Gives the port up: connections that were closed in order go on in the node until their data is out, the others are reset. Twice is harmless. */
  close(): Promise<void>
}
