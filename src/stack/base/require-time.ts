/** Checks a time that a program in JavaScript gives. No clock ever reaches a text or NaN, so a wait would not end. */
import { StackError } from './errors.ts'

const EXAMPLES = {
  ms: 'a number of milliseconds, such as 20',
  seconds: 'a number of seconds, such as 60',
  duration: 'a duration such as milliseconds(20)',
  instant: 'a number of microseconds, such as 0',
  date: 'milliseconds since 1970, such as Date.now()',
}

/** @param name - the function that the caller has called, or the option that it has set */
export function requireTime(name: string, value: unknown, unit: keyof typeof EXAMPLES): void {
  if (typeof value === 'number' && (unit === 'ms' ? !Number.isNaN(value) : Number.isFinite(value))) return
  const given = typeof value === 'string' ? JSON.stringify(value) : String(value)
  throw new StackError('ERR_BAD_ARGUMENT', `${name}: ${given} is not a time`, {
    hint: `pass ${EXAMPLES[unit]}`,
  })
}
