/**
 * Resolves a module's import of `putnext/streams` to the running Putnext if the module's project has none. So a module
 * installed by npm works with a `putnext` command installed elsewhere.
 */
import { existsSync } from 'node:fs'
import Module, { createRequire, type ResolveHookSync } from 'node:module'
import { join } from 'node:path'
import { IS_BUNDLED } from '../../stack/host/package-path.ts'
import { isTypeScript } from './module-path.ts'

/** Matches import specifiers of this package, such as `putnext/streams`. */
const PUTNEXT_SPECIFIER = /^putnext(?:\/|$)/

/** @param file - path or URL of the file that would import the package */
export function findsPutnext(file: string): boolean {
  const directories = createRequire(file).resolve.paths('putnext') ?? []
  return directories.some(directory => existsSync(join(directory, 'putnext', 'package.json')))
}

const resolve: ResolveHookSync = (name, context, next) => {
  const { parentURL } = context
  const isMissing =
    PUTNEXT_SPECIFIER.test(name) && parentURL?.startsWith('file:') === true && !findsPutnext(parentURL)
  // Resolve from this file instead: a package can import itself by name.
  return next(name, isMissing ? { ...context, parentURL: import.meta.url } : context)
}

let isProvided = false

/** @param file - the path of a module that is about to be loaded */
export function providePutnext(file: string): void {
  // A bundle has no package to offer.
  if (IS_BUNDLED) return
  // If this file runs as TypeScript, a test runner is loading the modules.
  if (isProvided || isTypeScript(import.meta.url) || findsPutnext(file)) return
  Module.registerHooks({ resolve })
  isProvided = true
}
