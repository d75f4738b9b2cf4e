/** The one parser of stack traces, in the text that V8 and source maps write. */

/** A call in a stack trace. */
export interface TraceFrame {
  /** The function; empty for one without a name. */
  readonly name: string
  /** A path, or another name such as `node:fs`; empty for a built-in function. A URL becomes a path, without its query. */
  readonly file: string
  /** From 1; 0 if the frame has none. */
  readonly line: number
  readonly column: number
}

const FRAME = /^\s+at (?:async )?(\S.*?)(?: \{)?$/
/** A frame without a function starts with its file, whose path may have parentheses. */
const NAMED_FRAME = /^(?!\/|file:\/\/)(.*?) \((.*)\)$/
/** Evaluated code has no file, so it belongs to the line that evaluated it. */
const EVAL_FRAME = /^(?:eval at .*? \()+(.+?:\d+:\d+)\)+, /
const POSITION = /^(.*?):(\d+)(?::(\d+))?$/

export const isFrameLine = (text: string): boolean => FRAME.test(text)

function scriptPath(script: string): string {
  // In a path, a question mark is part of a name unless a loader's query follows.
  if (!script.startsWith('file://')) return script.replace(/\?\w+=[^/]*$/, '')
  const path = script.slice('file://'.length).replace(/[?#].*/, '')
  try {
    return decodeURIComponent(path)
  } catch {
    return path
  }
}

function parseFrame(call: string): TraceFrame {
  const [, name = '', location = call] = call.startsWith('eval at ') ? [] : (NAMED_FRAME.exec(call) ?? [])
  const [, script = '', line = 0, column = 0] =
    POSITION.exec(EVAL_FRAME.exec(location)?.[1] ?? location) ?? []
  return { name, file: scriptPath(script), line: Number(line), column: Number(column) }
}

/** @returns the empty text for a thrown value that is no error */
export const stackOf = (error: unknown): string => (error instanceof Error ? String(error.stack ?? '') : '')

/** @returns the calls, innermost first */
export const traceFrames = (stack: string): TraceFrame[] =>
  stack.split('\n').flatMap(text => {
    const call = FRAME.exec(text)?.[1]
    return call === undefined ? [] : parseFrame(call)
  })

/** The calls that are in files, and not in Node itself. */
export const fileFrames = (stack: string): TraceFrame[] =>
  traceFrames(stack).filter(({ file }) => file.startsWith('/'))

/** @returns `FILE:LINE` */
export const locationOfFrame = (frame: TraceFrame | undefined): string | null =>
  frame === undefined ? null : `${frame.file}:${frame.line}`

/** The innermost line of a file in a trace, or in the heading that Node gives to a syntax error. */
export function lineInFile(stack: string, path: string): number | null {
  const heading = parseFrame(stack.split('\n', 1)[0]!)
  return [heading, ...traceFrames(stack)].find(({ file }) => file === path)?.line ?? null
}

/** Divides a trace before its first call. The calls start with their line break. */
export function splitTrace(stack: string): [heading: string, calls: string] {
  const lines = stack.split('\n')
  const first = lines.findIndex((text, at) => at > 0 && isFrameLine(text))
  const heading = first < 0 ? stack : lines.slice(0, first).join('\n')
  return [heading, stack.slice(heading.length)]
}
