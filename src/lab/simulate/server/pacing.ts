/** The virtual time that a server takes, if the work of its processes overlaps. Other servers take none. */
import { after, microseconds } from '../../../stack/base/time.ts'
import { endingOf } from '../ending.ts'
import type { ProgramIncarnation } from '../incarnation.ts'
import type { ServerDescription } from './description.ts'
import type { ServerPace } from './server-table.ts'

/** A `workTime` that suits slow files must not make a database miss its clients' timeouts. */
const WORK_US_MAX = 10_000
const RESTART_US = { shortest: 50_000, longest: 250_000 }

export class Pacing {
  private readonly incarnation: ProgramIncarnation
  private readonly description: ServerDescription
  private readonly wake: () => void
  private readonly workUs: number
  private isBatching = false

  /** @param wake - passes all waiting input to the server */
  constructor(incarnation: ProgramIncarnation, description: ServerDescription, wake: () => void) {
    this.incarnation = incarnation
    this.description = description
    this.wake = wake
    this.workUs = description.overlaps ? Math.min(incarnation.owner.workUs ?? 0, WORK_US_MAX) : 0
  }

  /** @param previous - the server's incarnation before this one */
  forStart(previous: ProgramIncarnation | undefined): ServerPace | undefined {
    const { overlaps, startMs } = this.description
    if (!overlaps) return undefined
    const { machine, random } = this.incarnation
    const { shortest, longest } = RESTART_US
    // Tests without `workTime` may rely on the instant of a restart after a crash.
    const isSlow = previous !== undefined && (this.workUs > 0 || endingOf(previous).isStopping)
    const baseUs = isSlow ? shortest + random.below(longest - shortest) : 0
    if (baseUs > 0 && startMs === undefined) this.incarnation.owner.noteWork?.()
    const startUs = startMs === undefined ? baseUs : startMs * 1_000
    return { commitUs: this.workUs, startedUs: Math.floor(machine.clock.now() + startUs) }
  }

  /** Under `workTime` input waits, so that statements which arrive close together begin together. */
  readonly onInput = (): void => {
    const { incarnation, workUs } = this
    if (workUs === 0) return this.wake()
    if (this.isBatching) return
    this.isBatching = true
    incarnation.owner.noteWork?.()
    const at = after(incarnation.machine.clock.now(), microseconds(1 + incarnation.random.below(workUs)))
    incarnation.machine.setAlarm(at, () => {
      this.isBatching = false
      incarnation.guard(this.wake)
    })
  }
}
