/** Finds the native libraries that Putnext loads into other programs with LD_PRELOAD. They exist only for glibc. */
import { existsSync } from 'node:fs'
import { StackError } from '../base/errors.ts'
import { PACKAGE_ROOT } from './package-path.ts'
import { shimHint } from './shim.ts'

/** @param errorPrefix - the start of the error's message, such as "real servers need" */
export function findPreloadLibrary(name: string, errorPrefix: string): string {
  const paths = [`build/${name}`, `prebuilds/linux-${process.arch}-glibc/${name}`]
  const found = paths.map(path => PACKAGE_ROOT + path).find(path => existsSync(path))
  if (found !== undefined) return found
  const hint = shimHint()
  throw new StackError('ERR_SHIM_MISSING', `${errorPrefix} ${name}; ${hint}`, { hint })
}
