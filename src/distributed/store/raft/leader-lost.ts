import { StackError } from '../../../stack/base/errors.ts'

/** This member does not lead, or stopped leading before it knew whether an entry is committed. */
export class LeaderLost extends StackError {
  constructor() {
    super('ERR_BUSY', 'another member of this log leads, or none does')
  }
}
