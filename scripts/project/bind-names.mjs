// Makes the functions, classes and objects that the compiled files in dist/ (or in the folder that is given) import and export constants of
// their file. V8 treats an imported or exported name as a variable: before each call it loads the value and checks it twice, even if it has
// inlined the function. A constant of the file costs nothing. This needs files without circular imports, which check-layers.mjs ensures.
// Numbers are left to fold-constants.mjs. Lines stay where they are, so source maps hold. It runs after bundle.mjs: a bundle needs none of it.

import { readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseAst } from 'rolldown/parseAst'

/** @typedef {any} Syntax - a node of ESTree */
/** @typedef {{ start: number, end: number, text: string }} Edit */

const folder = resolve(process.argv[2] ?? fileURLToPath(new URL('../../dist', import.meta.url)))

/** Ends the name under which a value crosses the border of its file. */
const MARK = '$'
/** Names of numbers and tables are in capitals. */
const isBound = (/** @type {string} */ name) => /[a-z]/.test(name) && !name.endsWith(MARK)

/** `import { f } from` becomes `import { f as f$ } from …; const f = f$;`. @param {Syntax} statement @returns {Edit[]} */
function ofImport({ source, specifiers, end }) {
  if (!/^\..*\.js$/.test(source.value)) return []
  /** @type {Syntax[]} */
  const bound = specifiers.filter(
    (/** @type {Syntax} */ { type, local }) => type === 'ImportSpecifier' && isBound(local.name),
  )
  if (bound.length === 0) return []
  const constants = bound.map(({ local }) => `${local.name} = ${local.name}${MARK}`)
  return [
    ...bound.map(({ imported, local, start, end }) => ({
      start,
      end,
      text: `${imported.name} as ${local.name}${MARK}`,
    })),
    { start: end, end, text: ` const ${constants.join(', ')};` },
  ]
}

/** `export function f` becomes `function f…; const f$ = f; export { f$ as f };`. @param {Syntax} statement @param {string} path @returns {Edit[]} */
function ofExport({ declaration, start, end }, path) {
  if (declaration === null) return []
  if (declaration.kind === 'let' || declaration.kind === 'var')
    throw new Error(
      `${path} exports a variable, whose changes no importer would see: export a function that reads it`,
    )
  const [first, ...more] = declaration.declarations ?? [declaration]
  const { name } = first.id
  if (more.length > 0 || name === undefined || !isBound(name)) return []
  return [
    { start, end: declaration.start, text: ' '.repeat(declaration.start - start) },
    { start: end, end, text: ` const ${name}${MARK} = ${name}; export { ${name}${MARK} as ${name} };` },
  ]
}

/** @param {string} text @param {string} path @returns {string} */
function bound(text, path) {
  let [result, from] = ['', 0]
  for (const statement of parseAst(text).body) {
    const { type } = statement
    const edits =
      type === 'ImportDeclaration'
        ? ofImport(statement)
        : type === 'ExportNamedDeclaration'
          ? ofExport(statement, path)
          : []
    for (const edit of edits) {
      result += text.slice(from, edit.start) + edit.text
      from = edit.end
    }
  }
  return result + text.slice(from)
}

for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
  if (!name.endsWith('.js') || name.startsWith('bundle/')) continue
  const path = join(folder, name)
  const text = readFileSync(path, 'utf8')
  const result = bound(text, path)
  if (result === text) continue
  const { atime, mtimeMs } = statSync(path)
  writeFileSync(path, result)
  // The bundle counts as stale if a file is newer.
  utimesSync(path, atime, Math.floor(mtimeMs) / 1_000)
}
