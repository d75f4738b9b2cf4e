/** The parts of a keeper's work that depend on the lab's mode, and need more than a `LabHandle`. */
import type { StackError } from '../../stack/base/errors.ts'
import type { PlayedReports } from '../play/play.ts'
import type { LabEvent } from '../topology/topology.ts'

export interface HeldLab {
  play(events: readonly LabEvent[], signal: AbortSignal): Promise<PlayedReports>
  /** Notes a fault of the caller, which later plays count as a part of the experiment. */
  noteFault?(event: LabEvent): void
  /** @returns the error for a call of this name, or null if the lab accepts it */
  refusal(call: string): StackError | null
}

export interface HoldSteps {
  /** Aborts the start. */
  readonly signal: AbortSignal
  warn(text: string): void
  /** Called when the lab is up. The lab is removed when the promise settles. */
  use(lab: HeldLab): Promise<void>
}
