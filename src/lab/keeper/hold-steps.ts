import type { LabHandle } from '../kinds/lab-handle.ts'

/** The keeper's signal and callbacks for the function that starts and holds its lab. */
export interface HoldSteps {
  /** Aborts the start. */
  readonly signal: AbortSignal
  warn(text: string): void
  /** Called when the lab is up. The lab is removed when the promise settles. */
  use(lab: LabHandle): Promise<void>
}
