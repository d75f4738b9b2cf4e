/**
 * Lets a user's `.ts` and `.js` files use `import` in a project whose package.json does not have `"type": "module"`, as
 * after `npm init -y`. Files in CommonJS, and installed packages, load as before. Node 20 also loads this file in its
 * loader thread.
 */
import { existsSync, readFileSync } from 'node:fs'
import * as nodeModule from 'node:module'
import { dirname, join, sep } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { compileFunction } from 'node:vm'
import { CODE_URL, distFile, IS_BUNDLED } from '../../stack/host/package-path.ts'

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

function isInModulePackage(path: string): boolean {
  const folder = dirname(path)
  const manifest = join(folder, 'package.json')
  if (existsSync(manifest)) return /"type"\s*:\s*"module"/.test(readFileSync(manifest, 'utf8'))
  return folder !== path && isInModulePackage(folder)
}

interface Resolved {
  readonly url: string
  readonly format?: string | null | undefined
}

function withFormat(resolved: Resolved): Resolved {
  if (!resolved.url.startsWith('file:') || resolved.format?.startsWith('module')) return resolved
  const path = fileURLToPath(resolved.url)
  if (!isOwnSource(path) || !existsSync(path) || !hasModuleSyntax(path)) return resolved
  // If Node cannot strip types, typescript-hooks.ts loads the file.
  const isStripped = path.endsWith('.ts') && (process.features as { typescript?: unknown }).typescript
  return { ...resolved, format: isStripped ? 'module-typescript' : 'module' }
}

/** Node's resolve hook. Works as both a synchronous and an asynchronous hook. */
export function resolve<Context extends { readonly conditions: Iterable<string> }>(
  name: string,
  context: Context,
  next: (name: string, context: Context) => Resolved | Promise<Resolved>,
): Resolved | Promise<Resolved> {
  const resolved = next(name, context)
  if (![...context.conditions].includes('import')) return resolved
  return 'then' in resolved ? resolved.then(withFormat) : withFormat(resolved)
}

/** Exists in Node 22.15 and later; our type definitions are for an earlier version. */
const { registerHooks } = nodeModule as { registerHooks?: (hooks: { resolve: typeof resolve }) => void }

let isAllowed = false

/** @param path - the real path of a user's file that is about to be imported */
export function allowModuleSyntax(path: string): void {
  // If this file runs as TypeScript, a test runner is loading the modules.
  if (isAllowed || CODE_URL.endsWith('.ts')) return
  if (!isOwnSource(path) || isInModulePackage(path) || !hasModuleSyntax(path)) return
  if (registerHooks !== undefined) registerHooks({ resolve })
  else if (!IS_BUNDLED) nodeModule.register(pathToFileURL(distFile('node/module-syntax.js')))
  isAllowed = true
}
