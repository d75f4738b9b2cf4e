/** Checks a time that a program in JavaScript gives to a virtual clock, which would never reach a text or NaN. */
import { StackError } from './errors.ts'

const EXAMPLES = {
  ms: 'a number of milliseconds, such as 20',
  duration: 'a duration such as milliseconds(20)',
}

/** @param method - the name that the caller has called */
export function requireTime(method: string, value: unknown, unit: keyof typeof EXAMPLES): void {
  if (typeof value === 'number' && (unit === 'ms' ? !Number.isNaN(value) : Number.isFinite(value))) return
  const given = typeof value === 'string' ? JSON.stringify(value) : String(value)
  throw new StackError('ERR_BAD_ARGUMENT', `${method}: ${given} is not a time`, {
    hint: `pass ${EXAMPLES[unit]}`,
  })
}
