/** Reads the traces that a user's own file or command names. Never call this for a request from a port or the page. */
import { resolve } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { readTextFile } from '../../stack/host/text-file.ts'
import { packTrace, TRACE_STEPS_MAX } from '../../stack/module/impair/rate-trace.ts'
import type { ConfigPath } from './yaml-reader.ts'

const FILE_BYTES_MAX = 32 * 1024 * 1024
const FORMAT = 'each line is a time in whole ms at which 1500 bytes may pass'

/** @returns the trace, packed. @throws StackError with the line and column of the first mistake */
export function readTrace(file: string, directory: string): string {
  const times: number[] = []
  const lines = readTextFile(resolve(directory, file), { maxBytes: FILE_BYTES_MAX }).trimEnd().split('\n')
  const mistake = (i: number, message: string, at = /\S|$/): StackError =>
    new StackError('ERR_BAD_CONFIG', `${file}:${i + 1}:${lines[i]!.search(at) + 1}: ${message}`)
  for (const [i, line] of lines.entries()) {
    const text = line.trim()
    if (text === '' || text.startsWith('#')) continue
    if (!/^\d+$/.test(text)) throw mistake(i, `not a time: ${FORMAT}`, /[^\s\d]|(?<=\d)\s/)
    const ms = Number(text)
    if (ms < times.at(-1)!)
      throw mistake(i, `the trace goes back in time, from ${times.at(-1)} to ${ms} ms; sort its lines`)
    if (times.push(ms) + ms > TRACE_STEPS_MAX)
      throw mistake(i, `lines and milliseconds add up to more than ${TRACE_STEPS_MAX}; end the trace earlier`)
  }
  if (times.length === 0) throw mistake(0, `the trace is empty: ${FORMAT}`)
  if (times.at(-1) === 0) throw mistake(lines.length - 1, 'the trace takes no time; end it at 1 ms or later')
  return packTrace(times)
}

/** Adds `traceData` to the values of an impairment that names a trace. @throws as {@link readTrace} */
export function withTrace<T extends Readonly<Record<string, unknown>>>(values: T, directory: string): T {
  const { trace, traceData } = values
  if (typeof trace !== 'string' || traceData !== undefined) return values
  return { ...values, traceData: readTrace(trace, directory) }
}

export interface TraceMistake {
  readonly path: ConfigPath
  readonly message: string
}

/** Adds `traceData`, in place, to every impairment in the checked content of a lab's or a node's file. */
export function loadTraces(value: unknown, directory: string, path: ConfigPath = []): TraceMistake[] {
  if (typeof value !== 'object' || value === null) return []
  const record = value as Record<string, unknown>
  // A node's schema turns `{impair: OPTIONS}` into this form.
  if (record['module'] === 'impair') return loadTraces(record['options'], directory, [...path, 'impair'])
  try {
    if (path.slice(-2).includes('impair')) Object.assign(record, withTrace(record, directory))
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    return [{ path: [...path, 'trace'], message: error.message }]
  }
  const entries = Array.isArray(value) ? [...value.entries()] : Object.entries(value)
  return entries.flatMap(([key, inner]) => loadTraces(inner, directory, [...path, key]))
}
