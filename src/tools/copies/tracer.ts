/** Takes the stack traces of the program's calls. */
import { existsSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { isFrameLine, traceFrames } from '../../stack/base/stack-trace.ts'
import type { AnyFunction } from './replace.ts'

export const FRAME_COUNT = 16

/** The `Error` of another context gives V8's own frames, whatever the program does to its own. */
const PLAIN_FRAMES = `
  Error.stackTraceLimit = ${FRAME_COUNT}
  Error.prepareStackTrace = (_, frames) => frames
  below => {
    const holder = {}
    Error.captureStackTrace(holder, below)
    return holder.stack
  }`

/** The trace as the program would print it, so that the source maps of its loader apply. */
function printedTrace(below: AnyFunction): string {
  const limit = Error.stackTraceLimit
  const holder: { stack?: unknown } = new Error()
  Reflect.set(Error, 'stackTraceLimit', FRAME_COUNT)
  try {
    Error.captureStackTrace(holder, below)
    return Array.isArray(holder.stack)
      ? holder.stack.map(frame => ` at ${frame}`).join('\n')
      : `${holder.stack}`
  } catch {
    return ''
  } finally {
    Reflect.set(Error, 'stackTraceLimit', limit)
  }
}

/** A package may ship source maps without their sources. */
function namesMissingFile(line: string): boolean {
  const file = traceFrames(line)[0]?.file
  return !!file && !file.startsWith('node:') && !existsSync(file)
}

export class Tracer {
  private readonly frames: (below: AnyFunction) => NodeJS.CallSite[] = runInNewContext(PLAIN_FRAMES)

  /** Cheaper than {@link text}. */
  identity(below: AnyFunction): string {
    return this.frames(below)
      .map(frame => `${frame.getFileName()}:${frame.getPosition()}`)
      .join()
  }

  /** One line for each frame. It follows the program's source maps where they lead to a file. */
  text(below: AnyFunction): string {
    const printed = printedTrace(below)
    const lines = printed.split('\n').filter(isFrameLine)
    const plain = this.frames(below).map(frame => `    at ${frame}`)
    if (lines.length !== plain.length) return printed
    return lines
      .map((line, at) => (line !== plain[at] && namesMissingFile(line) ? plain[at] : line))
      .join('\n')
  }
}
