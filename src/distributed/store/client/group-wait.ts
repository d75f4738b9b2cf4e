/** The wait of one operation on a store's members: it reports what it waits for, and ends. */
import { StackError } from '../../../stack/base/errors.ts'
import type { GroupWording } from '../protocol/group-wording.ts'

/** Time without progress after which an operation fails, in ms. A call that is under way then may still finish. */
const TIMEOUT_MS = 30_000
/** Time before the first report of a wait, and between reports, in ms. */
const REPORT_MS = 5_000

/** What keeps an operation from finishing, and what to do about it. */
export type Blocker = Pick<StackError, 'code' | 'message' | 'hint'>

interface GroupWaitOptions {
  /** Completes "waiting for". */
  readonly goal: string
  /** Whether the operation has changed the store before this wait. */
  readonly hasChanged: boolean
  readonly wording: GroupWording
  readonly nowMs: () => number
  readonly log: ((text: string) => void) | undefined
}

export class GroupWait {
  private readonly options: GroupWaitOptions
  private readonly startMs: number
  private progressMs: number
  private reportedMs: number

  constructor(options: GroupWaitOptions) {
    this.options = options
    this.startMs = this.progressMs = this.reportedMs = options.nowMs()
  }

  progressed(): void {
    this.progressMs = this.options.nowMs()
  }

  /** @throws StackError with the obstacle's code and hint, once the wait is over */
  check({ code, message, hint }: Blocker): void {
    const { goal, hasChanged, log, wording } = this.options
    const nowMs = this.options.nowMs()
    if (nowMs - this.progressMs >= TIMEOUT_MS) {
      const seconds = Math.round((nowMs - this.startMs) / 1_000)
      throw new StackError(code, `waited ${seconds} s for ${goal}: ${message}`, {
        mayHaveRun: hasChanged,
        hint: hint ?? `${wording.command('members')} shows the state of each member`,
      })
    }
    if (nowMs - this.reportedMs < REPORT_MS) return
    this.reportedMs = nowMs
    log?.(`waiting for ${goal}: ${message}`)
  }
}
