/** The stdout and stderr of a daemon. A line that cannot be written is counted, and does not end the process. */
import { writeSync } from 'node:fs'
import { Socket } from 'node:net'
import { StringDecoder } from 'node:string_decoder'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import { LineSplitter } from '../../base/text/lines.ts'

/** Most bytes that wait for a slow reader. Further lines are lost. */
const BACKLOG_BYTES = 16 * 1024 * 1024
/** Longest wait of a thread for room in a full pipe, in ms. */
const FULL_PIPE_WAIT_MS = 1_000
/** Length at which text without a line feed becomes a line of JSON. */
const LINE_MAX = 65_536
/** Key of the {@link LogState} that threads inherit. */
const STATE_KEY = 'putnext.log.1'

type LogState = { readonly isJson: boolean; readonly lost: Int32Array }
export type LogLevel = 'info' | 'warn' | 'error'
/** Writes bytes, and calls back in a later tick. @returns false if the writer should wait for `drain` */
type LogSink = (bytes: Buffer, done: (failure: Error | null) => void) => boolean

const sharedNumber = (): Int32Array => new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
const inherited = () => getEnvironmentData(STATE_KEY) as LogState | undefined

/** Lines that all threads of this process could not write. */
export const lostLogLines = (): number => inherited()?.lost[0] ?? 0

export function logLine(level: LogLevel, name: string, text: string, isJson = true): string {
  const time = new Date().toISOString()
  return `${isJson ? JSON.stringify({ time, level, name, text }) : `${time} ${level} ${name}: ${text}`}\n`
}

/**
 * Takes over `process.stdout` and `process.stderr` of this thread.
 * @param isJson - send all that is written to either to stderr, as lines of JSON
 * @param onLost - called if a write to the returned stdout fails. It carries a command's results, which are no log
 * @returns streams that write their text unchanged
 */
export function installProcessLog(
  isJson = inherited()?.isJson ?? false,
  onLost?: (failure: Error) => void,
): Pick<typeof process, 'stdout' | 'stderr'> {
  const state = { isJson, lost: inherited()?.lost ?? sharedNumber() }
  setEnvironmentData(STATE_KEY, state)
  const { stdout, stderr } = process
  const [out, err] = [stdout, stderr].map((stream, at) => {
    const sink = stream instanceof Socket ? socketSink(stream) : descriptorSink(at + 1)
    return countingSink(sink, state, stream === stderr)
  }) as [LogSink, LogSink]
  stdout.write = makeWrite(isJson ? jsonSink(err, 'info', 'stdout') : out)
  stderr.write = makeWrite(isJson ? jsonSink(err, 'warn', 'stderr') : err)
  const unchanged = (stream: object, sink: LogSink) =>
    Object.create(stream, { write: { value: makeWrite(sink) } })
  const results: LogSink = (bytes, done) =>
    out(bytes, failure => {
      if (failure !== null) onLost?.(failure)
      done(failure)
    })
  return { stdout: unchanged(stdout, results), stderr: unchanged(stderr, err) }
}

/** A log in a file, for a process that has several. */
export const fileLog = (fd: number): ((text: string | Uint8Array) => void) =>
  makeWrite(
    countingSink(descriptorSink(fd), { isJson: false, lost: inherited()?.lost ?? sharedNumber() }, true),
  )

const makeWrite =
  (sink: LogSink) =>
  (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const encoding = typeof rest[0] === 'string' ? (rest[0] as BufferEncoding) : 'utf8'
    const done = rest.find(one => typeof one === 'function') as (() => void) | undefined
    return sink(Buffer.from(chunk as string, encoding), () => done?.())
  }

function socketSink(stream: Socket): LogSink {
  const write = stream.on('error', () => {}).write.bind(stream)
  return (bytes, done) => {
    if (stream.writableLength > BACKLOG_BYTES) process.nextTick(done, new Error('its reader is too slow'))
    else
      write(bytes, error => {
        done(error ?? null)
        if (error) stream.emit('drain')
      })
    return !stream.writableNeedDrain
  }
}

/** For files, and for threads, whose output Node would pass to the first thread and lose at an exit. */
function descriptorSink(fd: number): LogSink {
  /** The end of a write that filled the disk. It goes first, so that its line becomes whole. */
  let rest: Buffer = Buffer.alloc(0)
  let isLost = false
  let failure: Error | null = null
  /** Writes as much as it can. @returns the remainder */
  const tryWrite = (bytes: Buffer, waitMs: number): Buffer => {
    let at = 0
    for (let waitedMs = 0; at < bytes.length;)
      try {
        at += writeSync(fd, bytes, at)
      } catch (error) {
        failure = error as Error
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || waitedMs++ >= waitMs) break
        Atomics.wait(sharedNumber(), 0, 0, 1)
      }
    return bytes.subarray(at)
  }
  return (bytes, done) => {
    const waitMs = isLost ? 0 : FULL_PIPE_WAIT_MS
    rest = tryWrite(rest, waitMs)
    const left = rest.length > 0 ? bytes : tryWrite(bytes, waitMs)
    isLost = left.length > 0 && left.length === bytes.length
    if (!isLost && left.length > 0) rest = left
    process.nextTick(done, isLost ? failure : null)
    return true
  }
}

/** @param reports - put the number of lost lines in front of the next line */
function countingSink(sink: LogSink, { isJson, lost }: LogState, reports: boolean): LogSink {
  let unreported = 0
  return (bytes, done) => {
    const missed = reports ? unreported : 0
    const notice = missed === 0 ? '' : logLine('warn', 'log.lost', `lines not written: ${missed}`, isJson)
    unreported = 0
    return sink(Buffer.concat([Buffer.from(notice), bytes]), failure => {
      const isLost = failure !== null
      const lines = isLost ? bytes.toString('latin1').split('\n').length - 1 : 0
      Atomics.add(lost, 0, lines)
      if (isLost) unreported += missed + lines
      done(failure)
    })
  }
}

/** Makes an event of each line, unless it is a JSON object already. */
function jsonSink(sink: LogSink, level: LogLevel, name: string): LogSink {
  const decoder = new StringDecoder()
  const formatEvent = (line: string): string =>
    isJsonObject(line) ? `${line}\n` : logLine(level, name, line)
  const splitter = new LineSplitter(LINE_MAX)
  const write: LogSink = (bytes, done) => {
    const lines = splitter.fragments(decoder.write(bytes))
    sink(Buffer.from(lines.map(formatEvent).join('')), done)
    return true
  }
  process.on('exit', () => {
    splitter.lengthMax = 0
    write(Buffer.alloc(0), () => {})
  })
  return write
}

function isJsonObject(line: string): boolean {
  try {
    return line.startsWith('{') && JSON.parse(line) !== null
  } catch {
    return false
  }
}
