/** Finds the files that a thread loads as code or as data. */
import fs from 'node:fs'
import { createRequire, syncBuiltinESMExports } from 'node:module'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CODE_URL } from '../../../../../stack/host/package-path.ts'

/** Returns the CommonJS and JSON modules that this thread has loaded. */
export const requiredFiles = (): string[] => Object.keys(createRequire(CODE_URL).cache)

type FileCalls = Record<string, (...args: unknown[]) => unknown>

/**
 * Notes the files that are opened for reading, except those that this thread writes. Node's module loaders use these
 * calls too. The calls stay wrapped, so this is for a thread that ends with its work.
 * @returns a function that stops it
 */
export function trackReads(paths: Set<string>): () => void {
  let isNoting = true
  const written = new Set<string>()
  const wrap = (name: string, note: (args: readonly unknown[]) => void): void => {
    for (const [calls, key] of [
      [fs, name],
      [fs, `${name}Sync`],
      [fs.promises, name],
    ] as unknown as [FileCalls, string][]) {
      const call = calls[key]!
      calls[key] = (...args) => {
        if (isNoting) note(args)
        return call(...args)
      }
      // `util.promisify` and others look at the properties of these functions.
      Object.setPrototypeOf(calls[key], call)
    }
  }
  const add = (to: Set<string>, given: unknown): void => {
    const path =
      given instanceof URL ? fileURLToPath(given) : typeof given === 'string' ? resolve(given) : null
    if (path !== null && !written.has(path)) to.add(path)
    if (path !== null && to === written) paths.delete(path)
  }
  const isRead = (flags: unknown = 'r'): boolean => flags === 'r' || flags === fs.constants.O_RDONLY
  wrap('readFile', ([path]) => add(paths, path))
  wrap('open', ([path, flags]) => add(isRead(flags) || typeof flags === 'function' ? paths : written, path))
  for (const name of ['writeFile', 'appendFile']) wrap(name, ([path]) => add(written, path))
  for (const name of ['rename', 'copyFile']) wrap(name, ([, path]) => add(written, path))
  syncBuiltinESMExports()
  return () => {
    isNoting = false
  }
}
