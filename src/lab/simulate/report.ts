/** The texts and the recording that explain a failing seed. */

import { mkdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { inspect } from 'node:util'
import { constants, gunzipSync, gzipSync } from 'node:zlib'
import { attempt } from '../../node/base/attempt.ts'
import { isFrameLine, splitTrace, traceFrames } from '../../stack/base/stack-trace.ts'
import { quoteIfNeeded } from '../../stack/base/text/shell.ts'
import { writePrivateFile } from '../../stack/host/file/write-file.ts'

/** The recordings of this process. Tests that a loop makes may have one name. */
const written = new Set<string>()

export const shown = (path: string): string => quoteIfNeeded(relative('.', path))

/** Replaces only a file of the same test, whose `id` is in the header. @returns a sentence for the report */
export function saveRecording(directory: string, seed: number, id: string, text: string): string {
  const bytes = gzipSync(text)
  for (let number = 1; ; number++) {
    const path = join(directory, '.putnext', `seed-${seed}${number > 1 ? `-${number}` : ''}.jsonl.gz`)
    try {
      mkdirSync(join(path, '..'), { recursive: true })
      writePrivateFile(path, bytes, !written.has(path) && readHeader(path).includes(id) ? 'w' : 'wx')
      written.add(path)
      return `See it: npx putnext view ${shown(path)}`
    } catch (error) {
      const { code, syscall, message } = error as NodeJS.ErrnoException
      if (code !== 'EEXIST' || syscall !== 'open') return `No recording: ${message}`
    }
  }
}

function readHeader(path: string): string {
  const options = { finishFlush: constants.Z_SYNC_FLUSH }
  return attempt(() => gunzipSync(readFileSync(path).subarray(0, 1_024), options).toString()) ?? ''
}

/** Returns the last three lines of a log. A stack keeps only its first frame, so that its message shows. */
export function logTail(log: readonly string[]): string[] {
  return log.filter((line, at) => !(isFrameLine(line) && isFrameLine(log[at - 1] ?? ''))).slice(-3)
}

export const asError = (thrown: unknown): Error =>
  thrown instanceof Error || Error.isError(thrown) ? thrown : new Error(inspect(thrown))

/** A connection that fails for each address of a name gives an AggregateError without a message. */
export const messageOf = (error: Error & { errors?: unknown }): string =>
  error.message ||
  (Array.isArray(error.errors) ? error.errors.map(one => asError(one).message).join('; ') : '')

/** Two failures count as the same if they have one kind, and one place in the user's code. */
export function signatureOf(error: Error | undefined): string | undefined {
  const frame = traceFrames(error?.stack ?? '').find(({ file }) => !/node_modules|^node:|^$/.test(file))
  const location = frame && `${frame.file}:${frame.line}:${frame.column}`
  return error && `${error.name} ${location ?? error.message.replace(/\d+|\n.*/gs, '')}`
}

/** Keeps the error itself, since runners make their diff from its fields. */
export function withMessage(error: Error, message: string): Error {
  const { message: before, stack = '' } = error
  const [, frames] = splitTrace(stack.replace(before, ''))
  const target = Object.isExtensible(error) ? error : new Error(message, { cause: error })
  // A DOMException has no setter for its message.
  for (const [key, value] of Object.entries({ message, stack: `${error.name}: ${message}${frames}` }))
    Object.defineProperty(target, key, { value, writable: true, configurable: true })
  // Jest leaves out a message that node:assert has generated.
  if ('generatedMessage' in target) target.generatedMessage = false
  return target
}
