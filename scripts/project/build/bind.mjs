// Makes the names that a chunk imports and exports constants of that chunk. V8 treats an imported or exported name as a
// variable: before each call it loads the value and checks it, even if it has inlined the function. A constant costs nothing.
// The chunk's code becomes a function, which runs once even if a process also loads the chunk from the code cache.
// This needs chunks without circular imports. No line moves, so source maps hold.

import { basename } from 'node:path'

/**
 * The names that a chunk has to export beside `$chunk`, by the name of its file. A chunk that is not listed exports all.
 * @typedef {ReadonlyMap<string, ReadonlySet<string>>} Linked
 */

/** The bundler writes all imports first, one on each line, and all exports on the last line of code. */
const IMPORTS = /^(?:import [^\n]*";\n)*/
const IMPORT = /^import \{ ([^}]+) \} from "(\.[^"]+)";$/gm
const LINK = /^(import|export) (.+) from "(\.[^"]+)";$/gm
const LAZY_IMPORT = /import\("(\.[^"]+)"/g
const EXPORT = /^export \{(?: ([^}\n]+) )?\};(?=\s*(?:\/\/# sourceMappingURL=\S+\s*)?(?![\s\S]))/m
/** Compiled enums and decorated classes have `let` too, but keep the value that they have once the chunk has run. */
const VARIABLE = /^let ([\w$]+)(?![\w$]| = (?:[\w$]+ = )?class | = (?:\/\* @__PURE__ \*\/ )?\(?function\()/gm
/** Statements that cannot stand in a function. */
const ONLY_IN_MODULES = /^(?:const [^=\n]+ = await [\w$]+\([\w$]*\)|export \{.*\} from ".*");$/m

/** src/entry/start/start.ts defines this function. */
export const RUN_ONCE = '(globalThis[Symbol.for("putnext.runOnce")] ?? (run => run()))'

/** @param {string} list as `a, b as c` @returns {[string, string][]} the names before and after each `as` */
const pairsOf = list =>
  list.split(', ').map(item => {
    const [first = '', second = first] = item.split(' as ')
    return [first, second]
  })

/** @param {string} code of a chunk */
const canBind = code => EXPORT.test(code) && !ONLY_IN_MODULES.test(code)

/**
 * Chunks take each other's names from `$chunk`, so most names need not be exports of the module as well.
 * @param {readonly { fileName: string, code: string, isEntry: boolean }[]} files as the bundler wrote them
 * @returns {Linked}
 */
export function linkedNames(files) {
  const bound = new Set(files.filter(({ isEntry, code }) => !isEntry && canBind(code)))
  /** @type {Map<string, Set<string>>} */
  const linked = new Map([...bound].map(({ fileName }) => [basename(fileName), new Set()]))
  for (const file of files) {
    for (const [, path = ''] of file.code.matchAll(LAZY_IMPORT)) linked.delete(basename(path))
    for (const [, kind, clause = '', path = ''] of file.code.matchAll(LINK)) {
      if (!clause.startsWith('{ ')) linked.delete(basename(path))
      else if (!bound.has(file) || kind === 'export')
        for (const [name] of pairsOf(clause.slice(2, -2))) linked.get(basename(path))?.add(name)
    }
  }
  return linked
}

/**
 * Each name stands only once, because a node loads thousands of them at its start.
 * @param {string} lines @param {Linked} linked
 */
function bindImports(lines, linked) {
  let count = 0
  return lines.replace(IMPORT, (_, list, path) => {
    const alias = `$_${(count++).toString(36)}`
    const names = pairsOf(list).map(([outer, inner]) => (outer === inner ? inner : `${outer}:${inner}`))
    // In a script from the code cache, the imported value is `$chunk` itself.
    const values = linked.has(basename(path)) ? `${alias}.$chunk??${alias}` : alias
    return `import * as ${alias} from "${path}"; const {${names.join()}}=${values};`
  })
}

/** @param {string} code @param {string | undefined} list @param {ReadonlySet<string> | undefined} needed all by default */
function bindExport(code, list, needed) {
  if (list === undefined) return 'return {}; }), import.meta.url); export {};'
  const pairs = pairsOf(list)
  const variables = new Set(Array.from(code.matchAll(VARIABLE), ([, name]) => name))
  const [variable] = pairs.find(([inner]) => variables.has(inner)) ?? []
  if (variable !== undefined)
    throw new Error(`no importer would see the variable ${variable} change: export a function that reads it`)
  const values = pairs.map(([inner, outer]) => (inner === outer ? inner : `${outer}: ${inner}`)).join(', ')
  const exported = pairs.filter(([, outer]) => needed?.has(outer) ?? true)
  // A name that the function declares is free outside it. Any other needs an alias.
  const imported = new Set(IMPORTS.exec(code)?.[0].match(/[\w$]+/g))
  const free = exported.flatMap(([inner, outer]) => (inner === outer && !imported.has(inner) ? outer : []))
  const taken = exported.flatMap(([, outer]) => (free.includes(outer) ? [] : outer))
  const constants = taken.map((name, at) => `${name}: $out${at}`).join(', ')
  const others = [...taken.map((name, at) => `$out${at} as ${name}`), ...(needed ? ['$chunk'] : [])].join(
    ', ',
  )
  const exports = `export const { ${free.join(', ')} } = $chunk; const { ${constants} } = $chunk; export { ${others} };`
  // Without a prototype, V8 makes a hash table at once. Otherwise it makes a new shape for each of hundreds of names.
  return `return { __proto__: null, ${values} }; }), import.meta.url); ${exports}`
}

/**
 * @param {string} code of a chunk, as the bundler wrote it
 * @param {string} fileName
 * @param {Linked} linked
 * @returns {string}
 */
export function bindNames(code, fileName = '', linked = new Map()) {
  if (!canBind(code)) return code
  // The parentheses make V8 compile the function at once, and so read it only once.
  return code
    .replace(EXPORT, (_, list) => bindExport(code, list, linked.get(basename(fileName))))
    .replace(IMPORTS, lines => `${bindImports(lines, linked)}const $chunk = ${RUN_ONCE}((function () { `)
}
