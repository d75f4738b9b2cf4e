// Finds out whether a test can reach dist/ or the native addon. In doubt the answer is yes.

import { readFileSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/** Signs that a file runs code other than its relative imports, or names a product of the build. */
const SIGNS = [
  /['"](?:node:)?(?:child_process|cluster|module|worker_threads)['"]/,
  /['"`]putnext(?:\/[\w/]+)?['"`]/,
  /\bimport\(\s*[^\s'"]|import\.meta\.glob/,
  /\bdist\b|\bdlopen\b/,
]

const TYPE_IMPORT = /^(?:import|export) type (?:\{[^}]*\}|\* as \w+) from .*/gm
const RELATIVE_IMPORT = /\b(?:from|import)[\s(]*['"](\.[^'"]+)['"]/g

/** @param {string} path of a module @param {string} text @returns {string[]} absolute paths */
export const relativeImports = (path, text) =>
  [...text.matchAll(RELATIVE_IMPORT)].map(([, to = '']) => resolve(dirname(path), to))

/** @type {Map<string, { changed: number, hasSign: boolean, imports: string[] }>} */
const known = new Map()

/** @param {string} path */
function read(path) {
  const stats = statSync(path, { throwIfNoEntry: false })
  // Programs that a test has as text import files that it writes.
  if (!stats?.isFile()) return { hasSign: false, imports: [] }
  const before = known.get(path)
  if (before?.changed === stats.ctimeMs) return before
  const text = readFileSync(path, 'utf8').replace(TYPE_IMPORT, '')
  const file = {
    changed: stats.ctimeMs,
    hasSign: SIGNS.some(sign => sign.test(text)),
    imports: relativeImports(path, text),
  }
  known.set(path, file)
  return file
}

/** @param {string} test the absolute path of a test file */
export function mayUseBuild(test) {
  const reached = new Set([test])
  // A set also gives what is added during the loop.
  for (const path of reached) {
    const { hasSign, imports } = read(path)
    if (hasSign) return true
    for (const to of imports) reached.add(to)
  }
  return false
}
