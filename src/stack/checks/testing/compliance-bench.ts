/** The fixture of a compliance case, and the options that say what to expect of the module. */

import type { Duration } from '../../base/time.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { AnyModule } from '../../streams/module.ts'
import type { Queue } from '../../streams/queue.ts'
import type { Rig } from './probe.ts'

/** Describes how the compliance suite opens a module, and which behaviour it should expect. */
export interface ComplianceOptions {
  /** Options passed to `open` in every case. Omit them if the module needs none. */
  readonly open?: unknown
  /** Options that `open` (and `configure`, if there is one) must refuse with `ERR_BAD_CONFIG`. */
  readonly bad?: readonly unknown[]
  /** An ordinary message that the module passes on, distinguished by `index`; an IPv4 UDP packet by default. */
  readonly message?: (arena: Arena, index: number) => Mblk
  /** False for a module that changes, holds or drops ordinary messages: then only order, bounds and leaks are checked. */
  readonly transparent?: boolean
  /**
   * For a connection module, describes the other end of the connection. Pass true if it runs the same module, its
   * options if they differ, or false if it runs something else. By default the suite detects whether `up` is meant to
   * undo `down`.
   */
  readonly peer?: unknown
  /** False to check a connection module as the server. Its peer has the other role. Default: true. */
  readonly isClient?: boolean
  /** How far to advance the clock for messages that the module delays. Default: 0. */
  readonly patience?: Duration
  /** Addresses on which the module acts, in addition to those found in its options, its state and `source`. */
  readonly addresses?: readonly string[]
  /** Ports on which the module acts, in addition to those found in its options, its state and `source`. */
  readonly ports?: readonly number[]
  /** The module's source text, which is searched for addresses and ports. */
  readonly source?: string
}

/** The fixture of a case: the rig with the module in it, plus helpers. @sealed */
export interface Bench extends Rig {
  readonly info: AnyModule
  /** The read queue of the module under test. */
  readonly queue: Queue<unknown>
  readonly options: ComplianceOptions
  readonly transparent: boolean
  /** A fresh ordinary message. */
  message(index: number): Mblk
  /** Runs everything, and moves the clock as far as the module needs. */
  settle(): void
}

/** Both directions, as a case sees them. */
export const DIRECTIONS = ['down', 'up'] as const

/** The direction in which a test sends messages through a module. */
export type Direction = (typeof DIRECTIONS)[number]

export const opposite = (direction: Direction): Direction => (direction === 'down' ? 'up' : 'down')

/** The check of one rule. */
export type Check = (bench: Bench) => void
