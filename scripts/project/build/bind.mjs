// Makes the names that a chunk imports and exports constants of that chunk. V8 treats an imported or exported name as a
// variable: before each call it loads the value and checks it, even if it has inlined the function. A constant costs nothing.
// The chunk's code becomes a function, which runs once even if a process also loads the chunk from the code cache.
// This needs chunks without circular imports. No line moves, so source maps hold.

/** The bundler writes all imports first, one on each line, and all exports on the last line of code. */
const IMPORTS = /^(?:import [^\n]*";\n)*/
const IMPORT = /^import \{ ([^}]+) \} (from "\.[^"]+";)$/gm
const EXPORT = /^export \{(?: ([^}\n]+) )?\};(?=\s*(?:\/\/# sourceMappingURL=\S+\s*)?(?![\s\S]))/m
/** Compiled enums and decorated classes have `let` too, but keep the value that they have once the chunk has run. */
const VARIABLE = /^let ([\w$]+)(?![\w$]| = (?:[\w$]+ = )?class | = (?:\/\* @__PURE__ \*\/ )?\(?function\()/gm
/** Statements that cannot stand in a function. */
const ONLY_IN_MODULES = /^(?:const [^=\n]+ = await [\w$]+\(\)|export \{.*\} from ".*");$/m

/** src/entry/start/start.ts defines this function. */
export const RUN_ONCE = '(globalThis[Symbol.for("putnext.runOnce")] ?? (run => run()))'

/** @param {string} list as `a, b as c` @returns {[string, string][]} the names before and after each `as` */
const pairsOf = list =>
  list.split(', ').map(item => {
    const [first = '', second = first] = item.split(' as ')
    return [first, second]
  })

/** Each name stands only once, because a node loads thousands of them at its start. @param {string} lines */
function bindImports(lines) {
  let count = 0
  return lines.replace(IMPORT, (_, list, source) => {
    const alias = `$_${(count++).toString(36)}`
    const names = pairsOf(list).map(([outer, inner]) => (outer === inner ? inner : `${outer}:${inner}`))
    return `import * as ${alias} ${source} const {${names.join()}}=${alias};`
  })
}

/** @param {string} code @param {string | undefined} list */
function bindExport(code, list) {
  if (list === undefined) return 'return {}; }), import.meta.url); export {};'
  const pairs = pairsOf(list)
  const variables = new Set(Array.from(code.matchAll(VARIABLE), ([, name]) => name))
  const [variable] = pairs.find(([inner]) => variables.has(inner)) ?? []
  if (variable !== undefined)
    throw new Error(`no importer would see the variable ${variable} change: export a function that reads it`)
  const values = pairs.map(([inner, outer]) => (inner === outer ? inner : `${outer}: ${inner}`)).join(', ')
  // A name that the function declares is free outside it. Any other needs an alias.
  const imported = new Set(IMPORTS.exec(code)?.[0].match(/[\w$]+/g))
  const isFree = pairs.map(([inner, outer]) => inner === outer && !imported.has(inner))
  const constants = pairs.map(([, outer], at) => (isFree[at] ? outer : `${outer}: $out${at}`)).join(', ')
  const names = pairs.map(([, outer], at) => (isFree[at] ? outer : `$out${at} as ${outer}`)).join(', ')
  // Without a prototype, V8 makes a hash table at once. Otherwise it makes a new shape for each of hundreds of names.
  return `return { __proto__: null, ${values} }; }), import.meta.url); const { ${constants} } = $chunk; export { ${names} };`
}

/** @param {string} code of a chunk, as the bundler wrote it @returns {string} */
export function bindNames(code) {
  if (!EXPORT.test(code) || ONLY_IN_MODULES.test(code)) return code
  // The parentheses make V8 compile the function at once, and so read it only once.
  return code
    .replace(EXPORT, (_, list) => bindExport(code, list))
    .replace(IMPORTS, lines => `${bindImports(lines)}const $chunk = ${RUN_ONCE}((function () { `)
}
