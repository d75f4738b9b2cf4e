/** The texts and the recording that explain a failing seed. */
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { inspect, types } from 'node:util'
import { constants, gunzipSync, gzipSync } from 'node:zlib'
import { vitestState } from './internals.ts'

/** The recordings of this process. Tests that a loop makes may have one name. */
const written = new Set<string>()

const quoted = (word: string): string =>
  /^[\w./=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
const shown = (path: string): string => quoted(relative('.', path))

/** Describes the test that is calling. Vitest's own record of it is not reliable among concurrent tests. */
export function callingTest(body: unknown): { id: string; command: string; signal: AbortSignal | undefined } {
  const vitest = vitestState()
  const test = vitest?.current?.type === 'test' && !vitest.current.concurrent ? vitest.current : undefined
  const file = shown(vitest?.filepath ?? process.argv[1] ?? '.')
  const runner = vitest ? 'npx vitest run' : process.env['NODE_TEST_CONTEXT'] ? 'node --test' : 'node'
  const filter = test ? ` -t ${quoted(test.name.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'))}` : ''
  const hash = createHash('sha256').update(`${file} ${test?.id ?? body}`)
  const id = `test-${hash.digest('hex').slice(0, 8)}`
  return { id, command: `${runner} ${file}${filter}`, signal: test?.context?.signal }
}

/** Replaces only a file of the same test, whose `id` is in the header. @returns a sentence for the report */
export function saveRecording(directory: string, seed: number, id: string, text: string): string {
  const bytes = gzipSync(text)
  for (let number = 1; ; number++) {
    const path = join(directory, '.putnext', `seed-${seed}${number > 1 ? `-${number}` : ''}.jsonl.gz`)
    try {
      mkdirSync(join(path, '..'), { recursive: true })
      writeFileSync(path, bytes, { flag: !written.has(path) && headOf(path).includes(id) ? 'w' : 'wx' })
      written.add(path)
      return `See it: npx putnext view ${shown(path)}`
    } catch (error) {
      const { code, syscall, message } = error as NodeJS.ErrnoException
      if (code !== 'EEXIST' || syscall !== 'open') return `No recording: ${message}`
    }
  }
}

function headOf(path: string): string {
  try {
    return `${gunzipSync(readFileSync(path).subarray(0, 1_024), { finishFlush: constants.Z_SYNC_FLUSH })}`
  } catch {
    return ''
  }
}

export const asError = (thrown: unknown): Error =>
  thrown instanceof Error || types.isNativeError(thrown) ? thrown : new Error(inspect(thrown))

/** Two failures count as the same if they have one kind, and one place in the user's code. */
export function signatureOf(error: Error | undefined): string | undefined {
  const place = error?.stack?.split('\n').find(line => /^\s+at (?!.*(node_modules|node:)).*:\d/.test(line))
  return error && `${error.name} ${place ?? error.message.replace(/\d+|\n.*/gs, '')}`
}

/** Keeps the error itself, since runners make their diff from its fields. */
export function withMessage(error: Error, message: string): Error {
  const { message: before, stack = '' } = error
  const frames = /\n\s+at .*/s.exec(stack.replace(before, ''))?.[0] ?? ''
  const target = Object.isExtensible(error) ? error : new Error(message, { cause: error })
  // A DOMException has no setter for its message.
  for (const [key, value] of Object.entries({ message, stack: `${error.name}: ${message}${frames}` }))
    Object.defineProperty(target, key, { value, writable: true, configurable: true })
  return target
}
