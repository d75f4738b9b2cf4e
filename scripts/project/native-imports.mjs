// Lets Node itself import our TypeScript in tests; vitest transforms only the test files. Its transformation turns each use of an
// import into a call of a getter, which takes half of the time of a simulation.
// This file is a set-up file of vitest, and the module of hooks that it registers.

import { readFileSync } from 'node:fs'
import { findSourceMap, register } from 'node:module'
import { fileURLToPath } from 'node:url'
import { isMainThread } from 'node:worker_threads'

const OPTIONS = { target: 'es2023', typescript: { onlyRemoveTypeImports: true } }

if (isMainThread) {
  process.setSourceMapsEnabled(true)
  register(import.meta.url)
  // Vitest formats stack traces itself, and knows the source maps of the test files only.
  const format = Error.prepareStackTrace
  Error.prepareStackTrace = (error, frames) =>
    format(error, frames).replace(/(file:\S+\.ts):(\d+):(\d+)/g, inSource)
}

/** @param {string} position @param {string} url @param {string} line @param {string} column */
function inSource(position, url, line, column) {
  const entry = findSourceMap(url)?.findEntry(Number(line) - 1, Number(column) - 1)
  return entry && 'originalLine' in entry
    ? `${url}:${entry.originalLine + 1}:${entry.originalColumn + 1}`
    : position
}

/** @type {import('node:module').LoadHook} */
export async function load(url, context, next) {
  if (!new URL(url).pathname.endsWith('.ts')) return next(url, context)
  const { code, map } = await compile(fileURLToPath(url))
  const source = `${code}\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(map)).toString('base64')}`
  return { format: 'module', source, shortCircuit: true }
}

/** @param {string} path @returns {Promise<{ code: string, map?: unknown }>} */
async function compile(path) {
  const { transformSync } = await import('rolldown/utils')
  const compiled = transformSync(path, readFileSync(path, 'utf8'), {
    ...OPTIONS,
    tsconfig: false,
    sourcemap: true,
  })
  if (compiled.errors.length > 0) throw compiled.errors[0]
  if (Object.keys(compiled.helpersUsed).length === 0) return compiled
  // `using` needs a helper function, which only the bundler has.
  const { build } = await import('rolldown')
  const external = (/** @type {string} */ id) => id !== path && !id.startsWith('@oxc-project/')
  const options = {
    input: path,
    platform: /** @type {const} */ ('node'),
    external,
    makeAbsoluteExternalsRelative: false,
    tsconfig: /** @type {const} */ (false),
    treeshake: false,
    transform: OPTIONS,
  }
  return (await build({ ...options, write: false, output: { sourcemap: 'hidden' } })).output[0]
}
