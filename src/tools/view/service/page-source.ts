/** The interface between the page's server and the lab, recording or node that it shows. */
import type { Abilities, CodeStatus, Lesson, LoadStatus, Opening } from '../../timeline/api-types.ts'
import type { Timeline } from '../../timeline/timeline.ts'

/** A joint of the plumbing: right below the instance `module` of a stream. */
export interface PageJoint {
  readonly node: string
  readonly stream: string
  readonly module: string
}

/** A change of a stream. The page cannot load files. */
export type PlumbingChange =
  | { readonly op: 'insert'; readonly at: PageJoint; readonly module: string; readonly options?: unknown }
  | { readonly op: 'remove'; readonly at: PageJoint }

/** Acts on a lab that runs. Each method throws a StackError if it cannot be done. */
export interface LabControls {
  abilities(): Abilities
  /**
   * @param what - an event in the words of a lab file: `cut n1--n2`
   * @returns the warnings that `putnext lab fault` would print
   */
  happen(what: string): Promise<readonly string[]>
  /** @param secondsPerSecond - 0 stops virtual time */
  setPace(secondsPerSecond: number): void
  /** Adds the node's plumbing to the timeline, now or soon. */
  lookAtPlumbing(node: string): void
  /** @returns the warnings that `putnext plumb` would print */
  plumb(change: PlumbingChange): Promise<readonly string[]>
  /** Yields a pcapng file of the packets that pass a joint, until the signal aborts. */
  capture(at: PageJoint, signal: AbortSignal): AsyncIterable<Uint8Array>
}

export interface PageSource {
  /** @internal */
  readonly timeline: Timeline
  /** Null for a recording, and once a lab has ended. */
  readonly controls: LabControls | null
  readonly origin: string
  readonly opening?: Opening
  readonly lesson?: Lesson
  readonly code?: CodeStatus | undefined
  readonly load?: LoadStatus | undefined
}

export interface SelfViewOptions {
  /** The page's port, whose packets are left out. */
  readonly port: number
  readonly mayPlumb: boolean
}

/** A node that watches itself, until `close`. */
export interface SelfView extends PageSource {
  close(): void
}
