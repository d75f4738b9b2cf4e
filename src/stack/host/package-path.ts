/** Paths of files shipped with the package, in a form that works from the user's directory. Used in hints. */
import { isAbsolute, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

/**
 * The package's directory, ending in a slash. This code lies in src/stack/host, or compiled in dist/chunks. Other modules
 * find files from here, since the build moves their code.
 */
export const PACKAGE_ROOT = fileURLToPath(
  new URL(import.meta.url.includes('/stack/host/package-path.') ? '../../../' : '../../', import.meta.url),
)

/**
 * @param path - file path relative to the package's directory
 * @param cwd - the user's working directory
 * @returns a relative path if the file is under `cwd`, otherwise an absolute one
 */
export function packagePath(path: string, cwd: string = process.cwd()): string {
  const whole = join(PACKAGE_ROOT, path)
  const near = relative(cwd, whole)
  return near.startsWith('..') || isAbsolute(near) ? whole : near
}

const NAMED = /(?<![\w./-])(?:docs|scripts)\/[\w./-]*\w/g

/** Rewrites package paths in a text, such as `docs/examples`, so that they work from the user's directory. */
export function withPackagePaths(text: string, cwd?: string): string {
  return text.replace(NAMED, path => packagePath(path, cwd))
}
