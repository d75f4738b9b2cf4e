/** Counts calls of JavaScript that copy, by their stack trace. Runs in each thread of the program. */
import { runInNewContext } from 'node:vm'
import { type CopySize, runsProgramCode } from './copying-calls.ts'
import type { CountingLibrary } from './library.ts'

const FRAME_COUNT = 16
/** Number of traces whose row a thread remembers. */
const TRACES_MAX = 20_000

type AnyFunction = (...args: unknown[]) => unknown

/** The `Error` of another context gives a cheap identity of a trace, whatever the program does to its own. */
const TRACE_IDENTITY = `
  Error.stackTraceLimit = ${FRAME_COUNT}
  Error.prepareStackTrace = (_, frames) => frames.map(frame => frame.getFileName() + ':' + frame.getPosition()).join()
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

export class CallCounter {
  private readonly native: CountingLibrary
  private readonly shortestBytes: number
  private readonly identify: (below: AnyFunction) => string = runInNewContext(TRACE_IDENTITY)
  private readonly rows = new Map<string, number>()
  /** A counted call is running. The calls that it makes belong to it. */
  private isInCall = false

  constructor(native: CountingLibrary, shortestBytes: number) {
    this.native = native
    this.shortestBytes = shortestBytes
  }

  /** Replaces methods of an object by ones that count. */
  wrap(owner: object, label: string, methods: Readonly<Record<string, CopySize>>): void {
    for (const [name, size] of Object.entries(methods))
      Reflect.set(owner, name, this.counting(Reflect.get(owner, name), label + name, size))
  }

  private counting(original: AnyFunction, call: string, size: CopySize): AnyFunction {
    const counter = this
    const { native, shortestBytes } = this
    const withinRow = native.rowOf(`within\n${call}`)
    function counted(this: unknown, ...args: unknown[]): unknown {
      if (counter.isInCall || runsProgramCode(call, args)) return Reflect.apply(original, this, args)
      counter.isInCall = true
      native.divert()
      try {
        const result = Reflect.apply(original, this, args)
        const seen = native.resume()
        // The copies of the counting itself are left out.
        native.divert()
        const bytes = Math.max(0, size(result, this, args) ?? seen)
        if (bytes >= shortestBytes) native.add(counter.rowOf(call, counted), bytes)
        if (seen > bytes) native.add(withinRow, seen - bytes)
        return result
      } finally {
        counter.isInCall = false
        native.resume()
      }
    }
    return Object.defineProperties(counted, {
      name: { value: original.name },
      length: { value: original.length },
    })
  }

  private rowOf(call: string, below: AnyFunction): number {
    const identity = call + this.identify(below)
    let row = this.rows.get(identity)
    if (row === undefined) {
      if (this.rows.size === TRACES_MAX) this.rows.clear()
      row = this.native.rowOf(`script\n${call}\n${printedTrace(below)}`)
      this.rows.set(identity, row)
    }
    return row
  }
}
