/** Finds and compiles the files of programs. All starts of all hosts share the results. */
import { readFileSync, realpathSync, statSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { dirname, isAbsolute, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { compileFunction } from 'node:vm'
import { manifestIn, resolveIn } from '../../../node/modules/memory-resolve.ts'
import { isTypeScript } from '../../../node/modules/module-path.ts'
import { stripTypes } from '../../../node/modules/typescript.ts'
import { coded } from '../../../stack/socket/index.ts'
import { outsideLives } from '../life.ts'
import type { Untyped } from '../patches.ts'
import { type ModuleLink, rewrite } from './rewrite.ts'

/** Only an ES module has `links`. */
type Compiled = { readonly make: Untyped; readonly links?: readonly ModuleLink[] | undefined }

const compiled = new Map<string, Compiled & { readonly changedMs: number }>()
const resolved = new Map<string, string>()

/** TypeScript names its files by the ending of their output. `resolveIn` drops the root from paths. */
const fileAt = (path: string): string | undefined =>
  [path, path.replace(/js$/, 'ts')]
    .map(one => (isAbsolute(one) ? one : `/${one}`))
    .find(one => statSync(one, { throwIfNoEntry: false })?.isFile())
const has = (path: string): boolean => fileAt(path) !== undefined
const disk = { has, get: (path: string) => (has(path) ? readFileSync(fileAt(path)!) : undefined) }

function find(name: string, from: string, how: 'import' | 'require'): string {
  if (how === 'require') return outsideLives(() => createRequire(from).resolve(name))
  if (name.startsWith('file:')) return find(fileURLToPath(name), from, how)
  const found = isAbsolute(name) ? name : resolveIn(disk, name, from.replaceAll(sep, '/'), how)
  if (found?.startsWith('node:')) return found
  if (found && has(found)) return realpathSync(fileAt(found)!)
  throw coded(Error, 'ERR_MODULE_NOT_FOUND', `Cannot find module '${name}' imported from ${from}`)
}

export function resolve(name: string, from: string, how: 'import' | 'require'): string {
  if (isBuiltin(name)) return name.replace(/^(?:node:)?/, 'node:')
  const key = `${how}\0${from}\0${name}`
  if (!resolved.has(key)) resolved.set(key, find(name, from, how))
  return resolved.get(key)!
}

const typeIn = (folder: string): unknown =>
  (manifestIn(disk, folder) ?? { type: folder !== dirname(folder) && typeIn(dirname(folder)) })['type']

/** @param isModule - if false, the text is an ES module only if it is no valid CommonJS, as in Node */
function compile(source: string, filename: string, isModule = false): Compiled {
  try {
    const text = isTypeScript(filename) ? outsideLives(() => stripTypes(source, filename)) : source
    const mayImport = isModule || /\bimport\s*\(/.test(text)
    const { code, links } = mayImport ? rewrite(text, isModule) : { code: text }
    const common = `return function (exports, require, module, __filename, __dirname) {\n${code}\n}`
    const names = ['globalThis', 'global', '$$load', '$$self']
    return { make: compileFunction(links ? code : common, names, { filename, lineOffset: -1 }), links }
  } catch (error) {
    if (isModule) throw Object.assign(error as Error, { message: `${filename}: ${(error as Error).message}` })
    return compile(source, filename, true)
  }
}

export function sourceOf(file: string): Compiled {
  const changedMs = outsideLives(() => statSync(file)).ctimeMs
  if (compiled.get(file)?.changedMs === changedMs) return compiled.get(file)!
  let text = new TextDecoder().decode(readFileSync(file)).replace(/^#!/, '//')
  if (file.endsWith('.json')) text = `module.exports = JSON.parse(${JSON.stringify(text)})`
  const isModule = /\.m[jt]s$/.test(file) || (/\.[jt]s$/.test(file) && typeIn(dirname(file)) === 'module')
  return compiled.set(file, { ...compile(text, file, isModule), changedMs }).get(file)!
}
