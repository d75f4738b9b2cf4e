/** The errors for a lab or node that is not there. The command line adds what it knows of labs that have ended. */
import { StackError, type StackErrorOptions } from '../../stack/base/errors.ts'

export class NoSuchLab extends StackError {
  constructor(message: string, options?: StackErrorOptions) {
    super('ERR_NOT_FOUND', message, options)
  }
}

export class NoSuchNode extends StackError {
  constructor(message: string, options?: StackErrorOptions) {
    super('ERR_NOT_FOUND', message, options)
  }
}
