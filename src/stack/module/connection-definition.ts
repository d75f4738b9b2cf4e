/// <reference types="node" preserve="true" />
/** The functions that the author of a connection module writes. Each may throw a `StackError` to reset the connection. */
import type { PacketModuleOptions } from '../base/module-options.ts'
import type { SocketName } from '../transport/names.ts'

/** The connection on which a connection module runs. @sealed */
export interface ModuleConnection {
  /** True if this end made the connection, and false if it accepted it. */
  readonly isClient: boolean
  /** This end. On kernel sockets and in attached programs, both ends are complete only once it is established. */
  readonly local: SocketName
  readonly remote: SocketName
  /** The node's monotonic time, in ms. Unlike `Date.now()`, it follows a simulation. */
  readonly nowMs: number
  /**
   * Sends a copy of the bytes to the peer, without passing them through `down`. While 64 KiB of replies wait to be
   * sent, `up` is not called.
   * @returns false if this side's data has already ended, or the module has failed
   */
  reply(bytes: Uint8Array): boolean
}

/**
 * Converts data in one direction. It consumes bytes from the start of `bytes`, which is never empty, and passes its
 * output to `send`. `isLast` is true if no more input will follow. It stays true until all those bytes are consumed.
 *
 * `send` copies its argument, which may also be text. A wrong call of it does not throw, but resets the connection.
 * `bytes` may be kept, but may be a part of Node's shared pool, so do not pass `bytes.buffer` on.
 * @returns the number of bytes consumed; 0 to wait for more input
 */
export type ByteConverter<S> = (
  bytes: Buffer,
  send: (bytes: Uint8Array) => void,
  state: S,
  isLast: boolean,
  connection: ModuleConnection,
) => number

/** Called at the start or the end of the data, when there are no bytes to convert. */
export type ByteSender<S> = (
  send: (bytes: Uint8Array) => void,
  state: S,
  connection: ModuleConnection,
) => void

/** The argument of `defineConnectionModule`. `S` is the state that the module keeps for each connection. */
export interface ConnectionModuleDefinition<S> {
  readonly name: string
  /**
   * Reads the options, and returns the state for one connection.
   * @param former - after a reload, the state of the old version. If you use it, declare its type, or write
   * `defineConnectionModule<State>`
   */
  open(options: PacketModuleOptions, former?: S): S
  /** Sends the first bytes to the peer, once the connection is established. */
  readonly greet?: ByteSender<S>
  /**
   * Returns false while the module's handshake is in progress. The program's data and its FIN are held back until then.
   * It is called again after each `up`. Once 64 KiB are held back, the program's writes wait. A pop or a close while
   * data is held back resets the connection.
   */
  readonly isReady?: (state: S, connection: ModuleConnection) => boolean
  /** Converts the data that the program sends to the peer. */
  readonly down?: ByteConverter<S>
  /** Converts the data that the peer sends to the program. */
  readonly up?: ByteConverter<S>
  /** Called at the end of the program's data, unless `down` got `isLast`. */
  readonly downEnd?: ByteSender<S>
  /** Called at the end of the peer's data, unless `up` got `isLast`. */
  readonly upEnd?: ByteSender<S>
}
