/** A case of the compliance suite: what it gets, and what it may expect of the module. */

import type { Duration } from '../../base/time.ts'
import type { Arena } from '../mblk/arena.ts'
import type { Mblk } from '../mblk/mblk.ts'
import type { AnyModule } from '../module.ts'
import type { Queue } from '../queue.ts'
import type { Rig } from './probe.ts'

export interface ComplianceOptions {
  /** Options of `open` in every case; a module that needs none is opened without. */
  readonly open?: unknown
  /** Options that `open` (and `configure`, if there is one) must refuse with `ERR_BAD_CONFIG`. */
  readonly bad?: readonly unknown[]
  /** An ordinary message that the module passes on, distinguished by `index`; an IPv4 UDP packet by default. */
  readonly message?: (arena: Arena, index: number) => Mblk
  /** False for a module that changes, holds or drops ordinary messages: then only order, bounds and leaks are checked. */
  readonly transparent?: boolean
  /** How far the clock moves for what the module holds back; nothing by default. */
  readonly patience?: Duration
}

/** A case's surroundings: the rig with the module in it, and how to use it. */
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

export type Direction = (typeof DIRECTIONS)[number]

/** The check of one rule. */
export type Check = (bench: Bench) => void
