import { writeSync } from 'node:fs'

const STDERR = 2

/** Prints a line for the user at once, from any thread. */
export function log(text: string): void {
  try {
    writeSync(STDERR, `putnext: ${text}\n`)
  } catch {
    // Standard error is closed.
  }
}

export function warn(text: string): void {
  if (process.env['NODE_NO_WARNINGS'] !== '1') log(`warning: ${text}`)
}
