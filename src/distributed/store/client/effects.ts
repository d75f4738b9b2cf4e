/** The outcome of an operation that makes several calls, of which only some change the store. */
import { StackError } from '../../../stack/base/errors.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import { asMayHaveRun, asNotRun } from './unanswered.ts'

export class EffectTracker {
  /** Whether a change was accepted, or may have been. */
  mayHaveRun = false

  /** Records the answer to a change. @returns its refusal; empty for none */
  async record(reply: Promise<string>): Promise<string> {
    try {
      const refusal = await reply
      this.mayHaveRun ||= refusal === '' || new StoreRefusal(refusal).mayHaveRun
      return refusal
    } catch (error) {
      this.mayHaveRun ||= !(error instanceof StackError) || error.mayHaveRun
      throw error
    }
  }

  /** Runs an operation of several calls, whose error says whether any of them may have changed the store. */
  static async track(operation: (effects: EffectTracker) => Promise<void>): Promise<void> {
    const effects = new EffectTracker()
    try {
      await operation(effects)
    } catch (error) {
      throw effects.mayHaveRun ? asMayHaveRun(error) : asNotRun(error)
    }
  }
}
