/**
 * The declaration of a module, a driver or a multiplexor: module_info(9S), qinit(9S) and streamtab(9S) in one value.
 *
 * Putnext departs from the STREAMS manual pages in these ways:
 *
 * - datab(9S). In Putnext, the message type belongs to `Mblk`, not to the data block. A duplicate may have a different
 *   type. Read and set the type on the block.
 * - allocb(9F). In Putnext, the function also accepts the arena and the headroom. Each stack has its own memory.
 *   Headroom lets a module prepend headers without copying. Code from C needs the extra arguments.
 * - pullupmsg(9F). In Putnext, the function consumes a message and returns a message. This makes ownership explicit.
 *   Use the result, and never the argument again.
 * - getmsg(2). In Putnext, the function returns the message itself, with control blocks first. This avoids a copy. You
 *   must free the message or send it on.
 * - iocblk(9S). In Putnext, the command is a name, and the argument is JSON. Users and scripts write these requests.
 *   Binary arguments need an encoding.
 * - M_ERROR. In Putnext, the message carries a code and a text. Programs can learn what failed. Readers and writers get
 *   the same error.
 * - I_PUSH. In Putnext, modules can be inserted and removed anywhere, even below a multiplexor. The stack is designed
 *   to change while it runs. A module's neighbours can change between two messages.
 * - put(9E). In Putnext, call chains deeper than `DEPTH_MAX` continue from the run queue. The JavaScript call stack is
 *   finite. `putnext` may return before the next module has run.
 * - put(9E). In Putnext, a module that throws, or uses a message that it does not hold, fails. The node must keep
 *   running. No data passes the module's position until it is replaced.
 * - I_POP. In Putnext, `service` runs once more. Any remaining messages are then freed and counted. A connection is
 *   drained or reset. There is no process that could block until the queue drains. Messages that a module still holds
 *   are lost.
 * - M_CTL at the head. In Putnext, the message is freed, unless the program has asked for such messages. The manual
 *   leaves this case undefined. A program that has not asked sees nothing.
 */
import type { Counters } from '../base/counters.ts'
import type { OwnTraffic } from '../base/own-traffic.ts'
import type { BorrowedMblk, Mblk } from './mblk/mblk.ts'
import type { Queue } from './queue.ts'
import type { StreamKind } from './stream-kinds.ts'

/** Handles one message: passes it on, queues it, or frees it. Never blocks. @see put(9E) */
export type PutProcedure<S> = (q: Queue<S>, mp: Mblk) => void

/** Processes queued messages until the queue is empty or the next one is full. @see srv(9E) */
export type ServiceProcedure<S> = (q: Queue<S>) => void

/** See {@link ModuleInfo.onFault}. */
export type FaultPolicy = 'remove' | 'stop'

/** The procedures of one direction. */
export interface Side<S> {
  readonly put: PutProcedure<S>
  readonly service?: ServiceProcedure<S>
}

/**
 * The declaration of a module. Once pushed between a stream head and a driver, the module sees the messages of both
 * directions. `S` is the state of each instance, and `Former` is the state that it hands over in a reload.
 */
export interface ModuleInfo<S = unknown, Former = unknown> {
  /** Lower-case name, at most 32 characters; unique in a registry. */
  readonly name: string
  /** High-water mark: queued bytes at which the preceding queue must wait. */
  readonly hiwat: number
  /** Low-water mark: queued bytes below which the preceding queue may resume. */
  readonly lowat: number
  /**
   * Declares the content of the module's M_DATA messages, for `putnext module check` and `verify: true`.
   * - `ip`: IP packets or frames, which must be valid.
   * - `spoils`: packets that the module damages on purpose.
   * - `none`: no packets, as on a connection.
   */
  readonly packets?: 'ip' | 'spoils' | 'none'
  /**
   * What happens to the stream if the module fails. With `stop`, the default, no data passes until the module is
   * replaced or removed. With `remove`, messages pass without it, which suits a counter or a tracer.
   */
  readonly onFault?: FaultPolicy
  /**
   * True if the module handles or creates UDP GSO packets. Other modules get the datagrams one by one. On a socket,
   * their size is the `gsoSize` of the control block.
   */
  readonly superDatagrams?: boolean
  /**
   * Called with the driver's name before `open`, and when a node reads its `autopush`.
   * @throws StackError `ERR_BAD_CONFIG` if the module cannot work on that driver's streams
   */
  checkDriver?(driver: string): void
  /**
   * Called before the first message, with the read queue.
   * @param options - from the configuration or the command line, unchecked
   * @param former - when replacing a running version: the result of that version's `handOver`
   * @returns the state of this instance, `q.state` of both queues
   * @throws StackError `ERR_BAD_CONFIG` to refuse the options; the stream is left unchanged
   */
  open(q: Queue<S>, options?: unknown, former?: Former): S
  /**
   * Returns the state that a new version of the module needs from this instance, such as counters, keys and sequence
   * numbers. Must leave the instance's own state intact, since the instance continues if the new version fails to open.
   * Return plain values. On a node with several threads, each thread first opens and closes the new version as a trial,
   * so `open` and `handOver` are called twice.
   */
  handOver?(q: Queue<S>): Former
  /** Called after the last message, with the read queue: frees what the state holds. */
  close(q: Queue<S>): void
  /** The procedures for messages that travel upstream, from the driver to the program. */
  readonly read: Side<S>
  /** The procedures for messages that travel downstream, from the program to the driver. */
  readonly write: Side<S>
  /**
   * Returns counters by name, for display and metrics. A node with several threads adds up each counter, unless its
   * name ends in `-max` or `-peak`.
   */
  counters?(state: S): Readonly<Counters>
  /** Changes settings of a live instance. Throws `ERR_BAD_CONFIG` and changes nothing if they are wrong. */
  configure?(q: Queue<S>, options: unknown): void
  /** Returns settings and state as a JSON value, for display. */
  describe?(state: S): unknown
  /** Declares the traffic that the instance sends and receives itself, unseen by all above it. @internal */
  ownTraffic?(state: S): OwnTraffic
}

/** The settings of a node's link that concern its driver. @sealed */
export interface DriverLinkSettings {
  /** The link's `mtu` in bytes, if its entry has one. */
  readonly mtu: number | undefined
  /** True if the link has `ethernet: true`, and so carries frames. */
  readonly hasFrames: boolean
  /** The lower links. After `open`, each is linked below the driver with the options `{ name }`. */
  readonly lower: readonly { readonly name: string; readonly hasFrames: boolean }[]
}

/**
 * The bottom end of a stream: its write side receives downstream messages, and its read side originates upstream ones.
 *
 * Unlike a driver from `defineDriver`, it must handle all messages itself:
 *
 * - It transmits the messages that reach its `write.put`.
 * - It answers each link query with its MTU, capabilities and carrier, and sends a new `makeLinkInfo` up when they
 *   change. `driverControl(q, mp, info)` from `putnext/driver` handles all messages but packets.
 * - Input from outside the stack goes to its read queue with `putq`, which wakes the node. Its read service procedure
 *   passes that on.
 * - A multiplexor has the member `lower`, whose procedures replace the head of each lower link.
 * - Its lower links pass up GSO packets and partial checksums as they are. Only the message's `offload` fields say so,
 *   and a copy of its bytes loses them.
 */
export interface DriverInfo<S = unknown> extends ModuleInfo<S> {
  readonly driver: true
  /** As {@link ModuleInfo.open}, but a driver gets no `former`. @param link - present if a node opens the driver for a link */
  open(q: Queue<S>, options?: unknown, former?: unknown, link?: DriverLinkSettings): S
  /** Refuses a link's options as `open` would, but opens nothing. Dry runs and reloads call it. */
  checkOptions?(options: unknown): void
  /** True if it sends through its node's IP, and has neither a device nor lower links. @internal */
  readonly isTunnel?: boolean
  /** True if its streams are sockets, whose data counts as payload. @internal */
  readonly isSocket?: boolean
  /** True if none of its streams is a connection, so that autopush cannot select them by port. @internal */
  readonly isConnectionless?: boolean
  /** Declares the kind of a stream. Default: `link`. @internal */
  streamKind?(state: S): StreamKind
  /** The name of a stream that was opened without one; called on demand. */
  streamName?(state: S): string
  /**
   * Splits a super-datagram for a module on this driver's stream, if its messages are no packets or frames.
   * @param mp - consumed; any message
   * @returns messages linked by `next`
   */
  readonly splitDatagrams?: (mp: Mblk) => Mblk | null
  /** Present in a multiplexor: the procedures of the streams that are linked below it. */
  // biome-ignore lint/suspicious/noExplicitAny: each multiplexor knows the state of its own lower side
  readonly lower?: LowerInfo<any>
}

/** The lower half of a multiplexor: it takes the place of the stream head of each stream linked below. */
export interface LowerInfo<L> {
  readonly hiwat: number
  readonly lowat: number
  readonly read: Side<L>
  readonly write: Side<L>
  /**
   * A stream was linked below.
   * @param upper - the read queue of the multiplexor's upper stream on which the link was asked for
   * @param q - the lower read queue; `putnext(q.other, mp)` sends down the linked stream
   * @returns the state of the lower queue pair
   */
  link(upper: AnyQueue, q: Queue<L>, options?: unknown): L
  /** The stream is about to be unlinked; frees what the state holds. */
  unlink(q: Queue<L>): void
  /**
   * Called when the link is complete, or a module was pushed on or popped off the linked stream. Request its link info
   * here.
   */
  changed?(q: Queue<L>): void
  /** With `keyOf`, lets a node's links share lower links. Returns the key of the link with these options. */
  key?(options: unknown): number
  /** Returns the key of the link to which a packet from a shared lower link belongs, or null for none. */
  keyOf?(mp: BorrowedMblk): number | null
}

// The plumbing handles modules of every kind of state; only a module itself knows its own.
/** A module declaration with any type of state. */
// biome-ignore lint/suspicious/noExplicitAny: see above
export type AnyModule = ModuleInfo<any>
/** A driver declaration with any type of state. */
// biome-ignore lint/suspicious/noExplicitAny: see above
export type AnyDriver = DriverInfo<any>
/** A queue with any type of module state. */
// biome-ignore lint/suspicious/noExplicitAny: see above
export type AnyQueue = Queue<any>

/** Returns true if the declaration is that of a driver, and false for a module that can be pushed. */
export function isDriver(info: AnyModule): info is DriverInfo {
  return (info as DriverInfo).driver === true
}

/** Marks Putnext's own modules, whose calls are not checked. A module may come from another copy than the node's. */
const BUILT_IN = Symbol.for('putnext.builtIn')
const DERIVED = Symbol.for('putnext.builtInCode')
const KEYS = Symbol.for('putnext.builtInKeys')

/**
 * Declares a module or driver as built in. It must then use the unchecked calls, and not those that users get. A
 * copy of the declaration is not built in, so a user's module that is derived from one of ours is still checked.
 */
export function builtIn<Info extends object>(info: Info): Info {
  return Object.defineProperties(info, {
    [BUILT_IN]: { value: true },
    [DERIVED]: { value: true, enumerable: true },
    [KEYS]: { value: Object.keys(info), enumerable: true },
  })
}

/** Returns true for a built-in module, and for a copy of one. Both may use the unchecked calls. */
export const hasBuiltInCode = (info: object): boolean => DERIVED in info

/** The members that a module has copied from a built-in one. Some of them are not offered to users. */
export const builtInKeysOf = (info: { [KEYS]?: readonly string[] } & object): readonly string[] | undefined =>
  info[KEYS]

export const isBuiltIn = (info: object): boolean => Object.hasOwn(info, BUILT_IN)

/** The files from which users' modules were loaded. */
export const moduleFiles = new WeakMap<object, string>()
