/** The surroundings of a call that runs in a lab's keeper. */
import type { Duplex } from 'node:stream'
import type { LabCaller, LabHandle } from '../kinds/lab-handle.ts'
import type { HeldLab } from './held-lab.ts'

export interface KeeperContext {
  /** The keeper is in the lab's user namespace already, so there is no need for `enter`. */
  readonly lab: LabHandle
  readonly held: HeldLab
  /** For the methods of {@link lab}. It has {@link signal}, and discards all output. */
  readonly caller: LabCaller
  /** Aborted if the caller aborts or stops the call, if it dies, and before the lab ends. */
  readonly signal: AbortSignal
  /** Claims the other end of a stream from `KeeperClient.openStream`. The call has to end or destroy it. */
  stream(id: number): Duplex
  /** Sends a JSON value to the caller's `onNews`. */
  notify(news: unknown): void
}
