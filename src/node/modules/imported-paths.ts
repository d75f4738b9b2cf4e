/** Finds the files to watch for a module, also those that do not exist yet. */
import { readFileSync } from 'node:fs'
import { dirname, resolve, sep } from 'node:path'
import { importedNames } from '../../stack/base/text/imports.ts'
import { attempt } from '../base/attempt.ts'

/** Empty for a file that cannot be read, which the load reports. */
export const readTextOrEmpty = (file: string): string => attempt(() => readFileSync(file, 'utf8')) ?? ''

function findImports(file: string): string[] {
  if (!/\.[cm]?[jt]s$/.test(file) || file.includes(`${sep}node_modules${sep}`)) return []
  return importedNames(readTextOrEmpty(file)).flatMap(name =>
    /^\.{0,2}\//.test(name) ? resolve(dirname(file), name) : [],
  )
}

/** The files, and all that they import by a path. A missing file is listed too, since it may be written next. */
export function withImports(files: readonly string[]): string[] {
  const all = new Set(files)
  for (const file of all) for (const imported of findImports(file)) all.add(imported)
  return [...all]
}
