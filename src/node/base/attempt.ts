/** Calls that are expected to fail at times, such as those on a file or a device that may have gone. */
import type { ErrorCode } from '../../stack/base/errors.ts'

/** A code of `StackError`, or the name of an errno. */
type Code = ErrorCode | 'EACCES' | 'EEXIST' | 'ENOENT' | 'EPERM' | 'ESRCH'

/** @returns the result of `act`, or undefined if it throws any error */
export function attempt<T>(act: () => T): T | undefined {
  try {
    return act()
  } catch {
    return undefined
  }
}

/** @returns the result of `act`, or undefined if it throws an error with one of these codes */
export function unless<T>(codes: Code | readonly Code[], act: () => T): T | undefined {
  try {
    return act()
  } catch (error) {
    if ([codes].flat().some(code => code === (error as NodeJS.ErrnoException | null)?.code)) return undefined
    throw error
  }
}
