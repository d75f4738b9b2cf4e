/** Finds the files that a thread loads as code or as data. */
import fs from 'node:fs'
import { createRequire, syncBuiltinESMExports } from 'node:module'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CODE_URL } from '../package-path.ts'

/** Returns the CommonJS and JSON modules that this thread has loaded. */
export const requiredFiles = (): string[] => Object.keys(createRequire(CODE_URL).cache)

type FileCalls = Record<string, (path: unknown, ...rest: unknown[]) => unknown>

/**
 * Notes the files that are opened for reading. Node's module loaders use these calls too. The calls stay wrapped,
 * so this is for a thread that ends with its work.
 * @returns a function that stops it
 */
export function noteReads(paths: Set<string>): () => void {
  let isNoting = true
  const wrap = (calls: FileCalls, name: string): void => {
    const call = calls[name]!
    calls[name] = (path, ...rest) => {
      const [flags = 'r'] = rest
      const isRead = name.startsWith('read') || flags === 'r' || flags === fs.constants.O_RDONLY
      if (isNoting && isRead && typeof path === 'string') paths.add(resolve(path))
      if (isNoting && isRead && path instanceof URL) paths.add(fileURLToPath(path))
      return call(path, ...rest)
    }
    // `util.promisify` and others look at the properties of these functions.
    Object.setPrototypeOf(calls[name], call)
  }
  for (const name of ['readFileSync', 'readFile', 'openSync', 'open']) wrap(fs as unknown as FileCalls, name)
  for (const name of ['readFile', 'open']) wrap(fs.promises as unknown as FileCalls, name)
  syncBuiltinESMExports()
  return () => {
    isNoting = false
  }
}
