/**
 * Notices a module that assigns to the fields of a message after `putnext`. No call is involved, so the fields are
 * compared. Between the end of `putnext` and the module's next call or return, only the module can have changed them.
 */
import { StackError } from '../base/errors.ts'
import { sharedValue } from '../base/shared-table.ts'
import type { BlockOwner, Mblk } from '../streams/mblk/mblk.ts'

const FIELDS = ['rptr', 'wptr', 'cont', 'type'] as const

class LastPassed {
  /** The message that the running module has just passed on. Set it to null if other code may change the message. */
  mp: Mblk | null = null
  private rptr = 0
  private wptr = 0
  private cont: Mblk | null = null
  private type = 0

  note(mp: Mblk, giver: BlockOwner): void {
    // The message may have been freed, or have come back.
    if (!mp.live || mp.keeper === giver) return
    this.mp = mp
    this.rptr = mp.rptr
    this.wptr = mp.wptr
    this.cont = mp.cont
    this.type = mp.type
  }

  /** Undoes a change of the message, so that its new holder is unharmed, and makes that the module's violation. */
  check(giver: BlockOwner): void {
    const { mp } = this
    if (mp === null) return
    this.mp = null
    if (mp.rptr !== this.rptr || mp.wptr !== this.wptr || mp.cont !== this.cont || mp.type !== this.type)
      this.undo(mp, giver)
  }

  private undo(mp: Mblk, giver: BlockOwner): void {
    if (!mp.live || mp.keeper === giver) return
    const field = FIELDS.find(name => mp[name] !== this[name])
    for (const name of FIELDS) Reflect.set(mp, name, this[name])
    const text = `mp.${field} was changed after the message had been passed on. Change it before putnext, or pass on a dupmsg(mp)`
    const error = new StackError('ERR_MODULE_FAULT', text)
    // The stack trace would show only Putnext.
    error.stack = `${error.name}: ${text}`
    giver.violation ??= error
  }
}

/**
 * One record serves all stacks of a thread, since it is empty whenever no module is running. A module's `putnext` writes
 * it and the node's supervisor clears it, and the two may be of different copies of Putnext.
 */
export const lastPassed: LastPassed = sharedValue('lastPassed', () => new LastPassed())
