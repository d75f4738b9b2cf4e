/** Paths of files shipped with the package, in a form that works from the user's directory. Used in hints. */

import { existsSync } from 'node:fs'
import { isAbsolute, join, relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { StackError } from '../base/errors.ts'

/** URL of the file that holds this code. A bundle in CommonJS has no `import.meta`. */
export const CODE_URL: string = import.meta.url ?? pathToFileURL(__filename).href

const IS_SOURCE = CODE_URL.includes('/stack/host/package-path.')

/**
 * True if a user's bundler has copied this code out of the package. The package's other files are then out of reach.
 * The build replaces the mark with the name of the chunk.
 */
export const IS_BUNDLED: boolean = !IS_SOURCE && !CODE_URL.includes('%OWN_CHUNK%')

export const BUNDLE_HINT =
  'keep putnext out of the bundle (esbuild: --packages=external), and install it beside the bundle'

/**
 * The package's directory, ending in a slash. This code lies in src/stack/host, or compiled in dist/chunks. Other modules
 * find files from here, since the build moves their code. In a bundle, this is a path below the bundle's file, where
 * nothing exists, so that no file of another project is mistaken for ours.
 */
export const PACKAGE_ROOT: string = IS_BUNDLED
  ? `${fileURLToPath(CODE_URL)}/`
  : fileURLToPath(new URL(IS_SOURCE ? '../../../' : '../../', CODE_URL))

/**
 * @param path - a file that a thread, a process or Node's loader will load, relative to dist/
 * @returns its absolute path
 * @throws StackError `ERR_NOT_SUPPORTED` in a bundle
 */
export function distFile(path: string): string {
  if (!IS_BUNDLED) return `${PACKAGE_ROOT}dist/${path}`
  throw new StackError('ERR_NOT_SUPPORTED', `a bundle lacks the file putnext/dist/${path}; ${BUNDLE_HINT}`, {
    hint: BUNDLE_HINT,
  })
}

/**
 * @param path - file path relative to the package's directory
 * @param cwd - the user's working directory
 * @returns a relative path if the file is under `cwd`, otherwise an absolute one
 */
export function packagePath(path: string, cwd: string = process.cwd()): string {
  const absolute = join(PACKAGE_ROOT, path)
  const near = relative(cwd, absolute)
  return near.startsWith('..') || isAbsolute(near) ? absolute : near
}

const PACKAGE_PATH_PATTERN = /(?<![\w./-])(?:docs|scripts)\/[\w./-]*\w/g

/** Rewrites package paths in a text, such as `docs/examples`, so that they work from the user's directory. */
export function withPackagePaths(text: string, cwd?: string): string {
  return text.replace(PACKAGE_PATH_PATTERN, path => packagePath(path, cwd))
}

/** The file that this thread was started with. `services.app` later puts its own in `process.argv`. */
export const MAIN_FILE: string | undefined = process.argv[1]

/** When this thread began, in ms since 1970. */
export const startedMs = (): number => performance.timeOrigin

/** Path of a compiled file. A test runner may run this code as TypeScript, but a child process needs JavaScript. */
export function compiledFile(path: string): string {
  const file = distFile(path)
  if (!existsSync(file)) {
    throw new StackError('ERR_NOT_FOUND', `${file} is not there`, {
      hint: `compile it with: ${PACKAGE_ROOT}scripts/setup`,
    })
  }
  return file
}
