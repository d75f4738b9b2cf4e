/**
 * Lets a user's `.ts` and `.js` files use `import` in a project whose package.json does not have `"type": "module"`, as
 * after `npm init -y`. Files in CommonJS, and installed packages, load as before.
 */
import { existsSync, readFileSync } from 'node:fs'
import Module, { type ResolveFnOutput, type ResolveHookSync } from 'node:module'
import { dirname, join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { compileFunction } from 'node:vm'
import { CODE_URL } from '../../stack/host/package-path.ts'

/** V8's errors for a file that is read as CommonJS, and has the syntax of an ES module. */
const MODULE_SYNTAX_ERROR =
  /import statement outside a module|Unexpected token 'export'|'import\.meta' outside|await is only valid/
/** A statement that is left when the types are stripped. */
const TYPED_STATEMENT = /^(import(?! type\b)[\s{*'"]|export(?! (type|interface|declare)\b|\s*=)[\s{*])/m

export function hasModuleSyntax(path: string): boolean {
  const text = readFileSync(path, 'utf8')
  if (path.endsWith('.ts')) return TYPED_STATEMENT.test(text)
  try {
    compileFunction(text)
    return false
  } catch (error) {
    return MODULE_SYNTAX_ERROR.test(String(error))
  }
}

const isOwnSource = (path: string): boolean =>
  /\.[jt]s$/.test(path) && !path.includes(`${sep}node_modules${sep}`)

export function isInModulePackage(path: string): boolean {
  const folder = dirname(path)
  const manifest = join(folder, 'package.json')
  if (existsSync(manifest)) return /"type"\s*:\s*"module"/.test(readFileSync(manifest, 'utf8'))
  return folder !== path && isInModulePackage(folder)
}

function withFormat(resolved: ResolveFnOutput): ResolveFnOutput {
  if (!resolved.url.startsWith('file:') || resolved.format?.startsWith('module')) return resolved
  const path = fileURLToPath(resolved.url)
  if (!isOwnSource(path) || !existsSync(path) || !hasModuleSyntax(path)) return resolved
  return { ...resolved, format: path.endsWith('.ts') ? 'module-typescript' : 'module' }
}

const resolve: ResolveHookSync = (name, context, next) => {
  const resolved = next(name, context)
  return [...context.conditions].includes('import') ? withFormat(resolved) : resolved
}

let isAllowed = false

/** @param path - the real path of a user's file that is about to be imported */
export function allowModuleSyntax(path: string): void {
  // If this file runs as TypeScript, a test runner is loading the modules.
  if (isAllowed || CODE_URL.endsWith('.ts')) return
  if (!isOwnSource(path) || isInModulePackage(path) || !hasModuleSyntax(path)) return
  Module.registerHooks({ resolve })
  isAllowed = true
}
