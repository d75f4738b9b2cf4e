// Decides which files plain vitest leaves to Node's own loader: dist/, packages, and the programs and modules in
// JavaScript that tests run. These then behave as they do for users.

import { readFileSync, statSync } from 'node:fs'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { relativeImports } from './uses-build.mjs'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url)).replaceAll('\\', '/')
const SOURCE = [`${ROOT}src/`, `${pathToFileURL(ROOT)}src/`]

/**
 * Node would load a second copy of the source for such a file, and coverage would mix the two up.
 * @param {string} first
 */
function importsSource(first) {
  const reached = new Set([first])
  for (const path of reached) {
    if (!statSync(path, { throwIfNoEntry: false })?.isFile()) continue
    const text = readFileSync(path, 'utf8')
    if (SOURCE.some(folder => text.includes(folder))) return true
    for (const imported of relativeImports(path, text)) reached.add(imported)
  }
  return false
}

/** Vitest takes only patterns, and this one has to read the files that tests write. */
class LeftToNode extends RegExp {
  /** @override @param {string} id a path, perhaps with a query; or the name of a helper that the compiler has added */
  test(id) {
    const path = id.replace(/\?.*/, '')
    if (id.includes('@oxc-project')) return false
    if (path.includes('/node_modules/') || path.startsWith(`${ROOT}dist/`)) return true
    return !(/\.tsx?$/.test(path) || path.startsWith(`${ROOT}scripts/`) || importsSource(path))
  }
}

export const LEFT_TO_NODE = new LeftToNode('')
