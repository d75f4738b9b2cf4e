/** Reads the traces that a user's own file or command names. Never call this for a request from a port or the page. */
import { existsSync, realpathSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { readTextFile, TEXT_BYTES_MAX } from '../../stack/host/file/text-file.ts'
import { SOCKET_SAFE } from '../../stack/host/socket-file.ts'
import { packTrace, TRACE_STEPS_MAX } from '../../stack/module/impair/impair-options.ts'
import { ExpansionBudget, overBudget, VALUE_CHARACTERS } from './budget.ts'
import { type ImpairDiagnostic, impairEntries } from './impair-entries.ts'

const FILE_BYTES_MAX = 32 * 1024 * 1024
/** Bytes of a trace file that count as one value of the budget. */
const VALUE_BYTES = 256
/** Most long files with a mistake that are read. */
const BAD_FILES_MAX = 4
/** A comment that gives the times a unit other than ms: "# time (s)", "# time_us", "# in seconds". */
const OTHER_UNIT =
  /(?:^#\s*|\b(?:time(?:stamp)?s?|t|units?)[\s_:=([]+(?:are |is )?(?:in )?|^#\s*in )([uµμn]?s|secs?|(?:micro|nano)?seconds)[)\].\s]*$/i
const FORMAT = 'each line is a time in whole ms at which 1500 bytes may pass'

const ZERO = 48
const isDigit = (code: number): boolean => code >= ZERO && code <= ZERO + 9

/** @returns 0 if the file cannot be read; its reader says why */
export const fileBytes = (path: string): number =>
  existsSync(path) ? Number(statSync(path, SOCKET_SAFE).size) : 0

/** @returns the trace, packed. @throws StackError with the line and column of the first mistake */
export function readTrace(file: string, directory: string): string {
  const path = resolve(directory, file)
  // A pipe without a writer would block for ever, and a command without root reads the file twice.
  if (existsSync(path) && statSync(path, SOCKET_SAFE).isFIFO())
    throw new StackError('ERR_BAD_CONFIG', `${file} is a pipe; save the trace in a file`)
  const text = readTextFile(path, { maxBytes: FILE_BYTES_MAX }).trimEnd()
  const times: number[] = []
  let [number, start, end] = [0, 0, -1]
  const formatError = (message: string, at = /\S|$/): StackError =>
    new StackError('ERR_BAD_CONFIG', `${file}:${number}:${text.slice(start, end).search(at) + 1}: ${message}`)
  while (end < text.length) {
    number++
    start = end + 1
    // Nearly all of millions of lines are plain digits, and need no string of their own.
    let ms = 0
    for (end = start; isDigit(text.charCodeAt(end)); end++) ms = 10 * ms + text.charCodeAt(end) - ZERO
    if (end === start || text[end] !== '\n') {
      end = text.indexOf('\n', end)
      if (end < 0) end = text.length
      const line = text.slice(start, end).trim()
      const unit = times.length === 0 && line.startsWith('#') && OTHER_UNIT.exec(line.slice(0, 200))?.[1]
      if (unit) throw formatError(`the header says "${unit}", but ${FORMAT}: convert the times`)
      if (line === '' || line.startsWith('#')) continue
      if (!/^\d+$/.test(line)) throw formatError(`not a time: ${FORMAT}`, /[^\s\d]|(?<=\d)\s/)
      ms = Number(line)
    }
    if (ms < times.at(-1)!)
      throw formatError(`the trace goes back in time, from ${times.at(-1)} to ${ms} ms; sort its lines`)
    if (times.push(ms) + ms > TRACE_STEPS_MAX)
      throw formatError(
        `lines and milliseconds add up to more than ${TRACE_STEPS_MAX}; end the trace earlier`,
      )
  }
  if (times.length === 0) throw new StackError('ERR_BAD_CONFIG', `${file}:1:1: the trace is empty: ${FORMAT}`)
  if (times.at(-1) === 0) throw formatError('the trace takes no time; end it at 1 ms or later')
  return packTrace(times)
}

/** Adds `traceData` to the values of an impairment that names a trace. @throws as {@link readTrace} */
export function withTrace<T extends Readonly<Record<string, unknown>>>(values: T, directory: string): T {
  const { trace, traceData } = values
  if (typeof trace !== 'string' || traceData !== undefined) return values
  return { ...values, traceData: readTrace(trace, directory) }
}

/** A place that names a trace. */
interface TraceUse {
  readonly path: ImpairDiagnostic['path']
  readonly file: string
  setData(packed: string): void
}

function traceUses(content: unknown): TraceUse[] {
  const uses: TraceUse[] = []
  for (const [path, values] of impairEntries(content)) {
    const { trace: file, traceData } = values
    if (typeof file === 'string' && traceData === undefined)
      uses.push({ path: [...path, 'trace'], file, setData: packed => (values['traceData'] = packed) })
  }
  for (const [i, event] of (content as { events?: Record<string, string>[] }).events?.entries() ?? [])
    for (const [when, text] of Object.entries(event)) {
      const file = /^\s*impair\s.*\strace=(\S+)/.exec(text)?.[1]
      const give = (packed: string): string => (event[when] = `${text} traceData=${packed}`)
      if (file !== undefined) uses.push({ path: ['events', i, when], file, setData: give })
    }
  return uses
}

/** The traces that one file names. Each is read once. */
export class TraceFiles {
  private readonly directory: string
  private readonly budget: ExpansionBudget
  /** By their real paths. */
  private readonly cache = new Map<string, string | StackError>()

  constructor(directory: string, budget: ExpansionBudget) {
    this.directory = directory
    this.budget = budget
  }

  /**
   * As {@link loadTraces}.
   * @param copies - the number of places to which the impairment at a path goes
   */
  load(content: unknown, copies: (path: ImpairDiagnostic['path']) => number = () => 1): ImpairDiagnostic[] {
    const uses = traceUses(content).map(use => ({ ...use, key: this.keyOf(use.file) }))
    const message = overBudget('the traces up to here', 'shorten them, or use them in fewer places')
    const unread = new Map(uses.flatMap(use => (this.cache.has(use.key) ? [] : [[use.key, use.path]])))
    for (const [key, path] of unread)
      if (!this.budget.spend(Math.min(fileBytes(key), FILE_BYTES_MAX) / VALUE_BYTES))
        return [{ path, message }]
    const problems: ImpairDiagnostic[] = []
    const bad = new Set<string>()
    for (const { path, file, key, setData: give } of uses) {
      if (bad.size >= BAD_FILES_MAX) break
      const packed = this.cache.get(key) ?? this.read(file)
      this.cache.set(key, packed)
      if (typeof packed !== 'string') {
        problems.push({ path, message: packed.message })
        if (fileBytes(key) > TEXT_BYTES_MAX) bad.add(key)
      } else if (this.budget.spend((copies(path) * packed.length) / VALUE_CHARACTERS)) give(packed)
      else return [...problems, { path, message }]
    }
    return problems
  }

  private keyOf(file: string): string {
    const path = resolve(this.directory, file)
    return existsSync(path) && statSync(path, SOCKET_SAFE).isFile() ? realpathSync.native(path) : path
  }

  private read(file: string): string | StackError {
    try {
      return readTrace(file, this.directory)
    } catch (error) {
      if (error instanceof StackError) return error
      throw error
    }
  }
}

/** Adds `traceData`, in place, to the impairments and events in a file's checked content. @returns the mistakes */
export function loadTraces(content: unknown, directory: string): ImpairDiagnostic[] {
  return new TraceFiles(directory, new ExpansionBudget()).load(content)
}
