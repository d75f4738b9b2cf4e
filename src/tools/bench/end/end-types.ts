/** The options of the measuring process, the questions that it takes, and its answers. */

import type { CopyMode } from '../copies/copy-module.ts'
import type { LoadSeconds } from '../harness/loads.ts'
import type { CallKind } from '../http/calls.ts'
import type { SendMode } from './message-program.ts'
import type { ResourceUsage, Window } from './meter.ts'
import type { StackOptions } from './stack.ts'
import type { WorkOptions } from './work-program.ts'

export interface EndOptions {
  /** Options for the process's own stack. If unset, the process uses kernel sockets or attaches to a port. */
  readonly stack?: StackOptions
  /** Path of a user's arm, whose modules are pushed. */
  readonly arm?: string
  /** IPC port. With `stack`, this process serves it; otherwise it attaches to another process's port. */
  readonly port?: { readonly path: string; readonly isMapped: boolean }
  /** The kind of calls to serve or make. @param address - listen address on kernel sockets; null for a client */
  readonly calls?: { readonly kind: CallKind; readonly address: string | null }
  /** A program that sends. */
  readonly program?: {
    readonly by: 'messages' | 'sockets' | 'datagrams'
    /** Address of the other end. */
    readonly peer: string
    /** Maps each service's usual port to its actual port on the peer. */
    readonly ports?: Readonly<Record<string, number>>
    /** Mode of a "copy" module pushed on each connection. Default: no module. */
    readonly head?: CopyMode
    /** Resend the same buffer, to measure the data path instead of the CPU caches. */
    readonly isRepeated?: boolean
    /** Also receive data from other senders. */
    readonly isServer?: boolean
  }
}

export type EndRequest =
  | ({
      readonly ask: 'send'
      /** The window is extended until this many bytes have arrived; 1 by default. */
      readonly leastBytes?: number
      readonly bytes: number
      readonly way?: SendMode
      readonly connections?: number
      /** Wait for the buffered bytes after the window. On a slow link, that takes longer than the load. */
      readonly drains?: boolean
    } & Window)
  | ({ readonly ask: 'pingpong' } & LoadSeconds)
  | ({ readonly ask: 'work' } & WorkOptions & LoadSeconds)
  /** A short part of a workload that is not timed. The answer is the number of bytes. */
  | ({ readonly ask: 'move' } & WorkOptions)
  | { readonly ask: 'check' }
  /** Resources that the process uses during the window, whatever it is doing. */
  | ({ readonly ask: 'watch' } & Window)
  /** Bytes that were copied in user space, by place. */
  | { readonly ask: 'copies' }
  | ({
      readonly ask: 'flight'
      readonly address: string
      readonly inFlight: number
    } & LoadSeconds)

/** Result of a `send` and of a `watch`. */
export interface EndUsage extends ResourceUsage {
  /** Number of packets the device read and wrote. Null if there is no device. */
  readonly packets: number | null
  /** Byte count per connection. */
  readonly each: readonly number[]
}
