/** Logs what happens to a member's state machine, each thing once. */
import type { Applier } from '../applier.ts'
import { failureText } from '../calls.ts'
import { messageWithHint } from '../refusal.ts'
import type { MachineSupervisor } from './service.ts'

const describeHeld = (names: readonly string[]): string | null =>
  names.length === 0
    ? null
    : `the scheduled runs of ${names.join(', ')} wait until all members have the command; to discard them, give it an empty body`

export class MemberEvents {
  private readonly supervisor: MachineSupervisor
  /** The last text of each event. */
  private readonly logged = new Map<string, string | null>()

  constructor(supervisor: MachineSupervisor) {
    this.supervisor = supervisor
  }

  logChanges(applier: Applier): void {
    const { fault, unsaveable, failedUpgrade } = applier
    if (fault === null && this.logged.get('fault'))
      this.supervisor.report('info', 'agrees', 'this member serves again')
    this.logOnce('error', 'fault', fault && messageWithHint(fault.error))
    this.logOnce('error', 'upgrade-failed', failedUpgrade && messageWithHint(failedUpgrade))
    this.logOnce('error', 'unsaveable', unsaveable && messageWithHint(unsaveable))
    this.logOnce('warn', 'scheduled-held', describeHeld(applier.schedule.heldNames))
  }

  /** Once a tick, so that many failures cannot flood the log. */
  logFailures(applier: Applier): void {
    if (!applier.failures) return
    const { first, count } = applier.failures
    const more = count > 1 ? `; ${count - 1} more failed after it` : ''
    const text = `the scheduled command ${first.name} failed at entry ${first.index}: ${failureText(first.reply)}${more}`
    applier.failures = null
    this.supervisor.report('error', 'scheduled-failed', text)
  }

  logOnce(level: 'warn' | 'error', event: string, text: string | null): void {
    if (text === this.logged.get(event)) return
    this.logged.set(event, text)
    if (text !== null) this.supervisor.report(level, event, text)
  }
}
