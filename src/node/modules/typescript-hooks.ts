/** Strips types from module files. Runs in Node's loader thread, on versions of Node that cannot read TypeScript. */
import { readFileSync } from 'node:fs'
import type { LoadHook } from 'node:module'
import { fileURLToPath } from 'node:url'
import type { Transpiler } from '../base/code-source.ts'
import { reportLoad, withScriptName } from './script-name.ts'
import { transpilers } from './transpilers.ts'

let strip: Transpiler | null = null

/** @param found - name of the transpiler package, and the URL of its file */
export async function initialize(found: { readonly name: string; readonly url: string }): Promise<void> {
  const exported = (await import(found.url)) as Record<string, unknown>
  strip = transpilers[found.name]!((exported['default'] ?? exported) as never)
}

export const load: LoadHook = (url, context, nextLoad) => {
  // Signed code has its own hooks, and must not be read from the disk again.
  if (strip === null || !/^file:[^?]*\.m?ts(?:\?(?!signed=)|$)/.test(url)) return nextLoad(url, context)
  reportLoad(url)
  const path = fileURLToPath(url)
  const source = withScriptName(strip(readFileSync(path, 'utf8'), path), url)
  return { format: 'module', shortCircuit: true, source }
}
