/**
 * Rewrites a file of dist/ as a script, since V8 offers saved bytecode only for scripts. No line moves, so stack traces and
 * source maps hold. This knows only what the build writes. A test compares it with a parser, for every file.
 */

export interface AsScript {
  /** The modules that it imports at its top, in their order. */
  readonly imports: readonly string[]
  /** Evaluates to a {@link ScriptCode}. */
  readonly script: string
}

/** @returns the exports */
export type ScriptCode = (
  imported: readonly unknown[],
  meta: { readonly url: string },
  importLater: (name: string, options?: ImportCallOptions) => Promise<unknown>,
  followBuiltin: (bind: () => void) => void,
) => Promise<unknown>

/** The bundler writes these first, one on each line. */
const LINKS = /^(?:#!.*\n)?(?:(?:import (?:.* from )?|export \{.*\} from )".*\n|\n)*/
const LINK = /^(import|export) (?:(.*?) from )?"(.*?)";/gm
/** The last statement of a file. */
const EXPORT = /export \{([^}]*)\};(?=\s*(?:\/\*![\s\S]*\*\/\s*)?(?:\/\/# sourceMappingURL=\S+\s*)?$)/
/** How scripts/project/build/bind.mjs ends a chunk. `$chunk` has all its exports, so a script needs no second list. */
const BOUND_EXPORT = /export const \{[^}\n]*\} = \$chunk; const \{[^}\n]*\} = \$chunk; export \{[^}\n]*\};/
/** Leaves out methods of that name, and the texts of messages and templates. */
const LAZY_IMPORT = /import\((?=["`\w$])(?<!(?:[\w$.`]|async )import\()/g
const ONLY_A_MAP = /^\s*(?:\/\/# sourceMappingURL=\S+\s*)?$/
/** scripts/project/build/bind.mjs puts the code of a chunk into a call of this function. */
export const RUN_ONCE = 'putnext.runOnce'

/** @param list - as `a, b as c` @returns the names before and after each `as` */
function pairsOf(list: string): [string, string][] {
  return (list.match(/[\w$]+(?: as [\w$]+)?/g) ?? []).map(item => {
    const [first = '', second = first] = item.split(' as ')
    return [first, second]
  })
}

/** @param clause - all between `import` and `from` @param source - an expression for the module */
function declarationOf(clause: string, source: string, isBuiltin: boolean): string {
  const [, main, whole, list = ''] = /^([\w$]+)?(?:, )?(?:\* as ([\w$]+)|\{(.*)\})?$/.exec(clause)!
  const values = pairsOf(list).map(([outer, inner]) => [inner, `${source}.${outer}`])
  if (main !== undefined) values.push([main, isBuiltin ? source : `${source}.default`])
  if (whole !== undefined) values.push([whole, source])
  if (values.length === 0) return ''
  const assignments = values.map(pair => pair.join('=')).join()
  if (!isBuiltin) return `const ${assignments};`
  return `var ${values.map(([name]) => name).join()}; $follow(() => { ${assignments} });`
}

/**
 * @param isProgram - nothing imports the file
 * @returns null if the file's code would run a second time when a user's module imports it
 */
export function asScript(code: string, isProgram: boolean): AsScript | null {
  const imports: string[] = []
  const exported: string[] = []
  const links = LINKS.exec(code)![0]
  const head = links.replace(/^#!.*/, '').replace(LINK, (_, kind: string, clause = '', name: string) => {
    const source = `$imported[${imports.push(name) - 1}]`
    if (kind === 'import') return declarationOf(clause, source, name.startsWith('node:'))
    exported.push(...pairsOf(clause).map(([inner, outer]) => `${outer}:${source}.${inner}`))
    return ''
  })
  // Each replacement is as long as the original, so that no column moves.
  const body = code
    .slice(links.length)
    .replace(LAZY_IMPORT, '$later(')
    .replaceAll('import.meta.url', '$importMeta.url')
    .replace(BOUND_EXPORT, () => 'return $chunk;')
    .replace(EXPORT, (_, list: string) => {
      exported.push(...pairsOf(list).map(([inner, outer]) => `${outer}:${inner}`))
      return ''
    })
  if (!isProgram && !body.includes(`"${RUN_ONCE}"`) && !ONLY_A_MAP.test(body)) return null
  const opening = `(async function ($imported, $importMeta, $later, $follow) { 'use strict'; `
  return { imports, script: `${opening}${head}${body}\nreturn { ${exported.join()} } })` }
}
