/** Errors of script calls: an errno name, as from the system call, or a misuse of the command. */
import { StackError } from '../../../stack/base/errors.ts'

/** The error with which the system call of the same name would fail. */
export class Errno extends Error {
  override readonly name = 'Errno'
  readonly errno: string

  constructor(errno: string, message: string) {
    super(message)
    this.errno = errno
  }
}

/** Why a line is not a valid command. */
export type MisuseCode =
  | 'bad-json'
  | 'line-too-long'
  | 'unknown-command'
  | 'bad-argument'
  | 'bad-packet'
  | 'too-late'
  | 'too-many'
  | 'end-of-input'
  | 'internal'

/** The script is at fault, not the socket. */
export class Misuse extends Error {
  override readonly name = 'Misuse'
  readonly code: MisuseCode

  constructor(code: MisuseCode, message: string) {
    super(message)
    this.code = code
  }
}

/** Linux's errno names, where they differ from ours. */
const LINUX_NAMES: Readonly<Record<string, string>> = { ENOTSUP: 'EOPNOTSUPP' }

/** The errno that a program would see for an error of the stack. */
export function scriptErrno(error: StackError): Errno {
  const name = error.errnoName
  return new Errno(LINUX_NAMES[name] ?? name, error.message)
}

/** Runs a call of the stack's interface. @throws Errno in place of a StackError */
export function asErrno<T>(call: () => T): T {
  try {
    return call()
  } catch (error) {
    if (error instanceof StackError) throw scriptErrno(error)
    throw error
  }
}
