/** Finds the line of a user's module in a stack trace. */
import { fileFrames, locationOfFrame } from '../base/stack-trace.ts'

/** Putnext's files, compiled or not. The module may import another copy of Putnext than the suite's. */
const OWN_FILE =
  /\/dist\/(chunks\/|streams\/|packet\/|connection\.js|testing\.js)|\/src\/stack\/(base|streams|checks|inet|packet|module|transport)\/(?!.*\.test\.ts)/
/** The callers of a module's code. Frames beyond them belong to the test. */
const CALLER = /^(ModuleSupervisor\.run|runAttempt)/

interface Frame {
  readonly name: string
  /** File and line; null for Putnext's own code. */
  readonly place: string | null
}

export function parseFrames(stack: string): Frame[] {
  const frames = fileFrames(stack).map(frame => ({
    name: frame.name,
    place: OWN_FILE.test(frame.file) ? null : locationOfFrame(frame),
  }))
  const end = frames.findIndex(({ name }) => CALLER.test(name))
  return end < 0 ? frames : frames.slice(0, end)
}

/** @returns the file and line of the innermost call in the user's code */
export const locationInStack = (stack = ''): string | null =>
  parseFrames(stack).find(({ place }) => place !== null)?.place ?? null
