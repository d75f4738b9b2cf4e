/**
 * Finds what a JavaScript or TypeScript file imports, without running it. A node does that as it starts, for each module
 * of its user. A tokenizer would add 2 ms (`js-tokens`) to 4 ms (`acorn`), and `es-module-lexer` does not see `require`.
 * A name too many is harmless: at worst, one more file is checked for changes.
 */
import { readFileSync } from 'node:fs'
import { dirname, resolve, sep } from 'node:path'
import { attempt } from '../base/attempt.ts'

/** Comments at the start of a line, and imports of types: neither loads a file. */
const INERT = /^[ \t]*(?:\/\/.*|\/\*[\s\S]*?\*\/|(?:import|export) type\s[\w$\s,*{}]*from\s*['"].*?['"])/gm
const IMPORT = /\b(?:from|import|require)\s*\(?\s*(['"`])([^'"`\n]+)\1/g

/** @returns the names that the text imports or requires literally. It may also name text that only looks so. */
export const importedNames = (text: string): string[] =>
  Array.from(text.replace(INERT, '').matchAll(IMPORT), match => match[2]!)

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
