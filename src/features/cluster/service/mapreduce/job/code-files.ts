/** Finds the files of a job's code without running it: modules, their imports, and the scripts that commands name. */

import { readFileSync, statSync } from 'node:fs'
import { dirname, isAbsolute, resolve } from 'node:path'
import { importedNames } from '../../../../../node/modules/imported-paths.ts'
import { isExecutable } from '../../../../../stack/host/privilege.ts'
import { versionOf } from '../host/file-version.ts'
import { CODE_FILES, type JobCode, type Step, StepKind } from '../mapreduce-types.ts'
import { splitArguments } from '../steps/functions.ts'

const JAVASCRIPT = /\.[cm]?[jt]s$/
/** Endings that `require` tries. */
const SUFFIXES = ['', '.js', '.json', '/index.js']
const SCRIPT = /\.(?:[cm]?[jt]s|sh|bash|py|awk|sed|jq|pl|rb|php|lua|tcl|r|jl|jar)$/i
/** The end of a command whose next word is a script, whatever its name. */
const BEFORE_SCRIPT =
  /(?:^|[ /])(?:(?:(?:ba|da|k|z)?sh|python[\d.]*|node|perl|ruby|php|lua|Rscript|source)(?: -\S+)*|(?:[gmn]?awk|sed|jq)(?: .*)? -f)$/
/** Folders of the system's programs, which may differ between machines. */
const SYSTEM = /^\/(?:usr|s?bin|lib\w*|nix|dev|proc|sys)\//

/** @param folder - working directory of programs */
export function collectCode(steps: readonly Step[], folder: string): JobCode {
  const paths = new Set(
    steps.flatMap(({ kind, what: label }) =>
      kind === StepKind.MODULE ? [label] : kind === StepKind.PROGRAM ? scriptsOf(label, folder) : [],
    ),
  )
  for (const path of paths)
    if (paths.size < CODE_FILES && JAVASCRIPT.test(path))
      for (const found of importsOf(path)) paths.add(found)
  const files = [...paths].slice(0, CODE_FILES).map(path => {
    const { size } = statSync(path)
    return { path, size, recorded: versionOf(path, size) }
  })
  return { submittedMs: Date.now(), files }
}

/** The program and the scripts that a command names, also inside `sh -c '...'`. Other files may be its outputs. */
function scriptsOf(command: string, folder: string): string[] {
  const words = splitArguments(command).flatMap(word =>
    isFile(resolve(folder, word)) ? [word] : splitArguments(word.replace(/[;|&()]/g, ' ')),
  )
  return words.flatMap((word, at) => {
    const path = resolve(folder, word)
    const before = words.slice(0, at).join(' ')
    if (!isFile(path) || before.endsWith('>')) return []
    if (SCRIPT.test(word) || BEFORE_SCRIPT.test(before)) return [path]
    return isExecutable(path) && !SYSTEM.test(path) ? [path] : []
  })
}

/** Files that a module imports by a literal path. Workers judge packages and computed paths by their times. */
function importsOf(path: string): string[] {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch {
    return []
  }
  return importedNames(text).flatMap(name => {
    if (!name.startsWith('.') && !isAbsolute(name)) return []
    const plain = resolve(dirname(path), name)
    return SUFFIXES.map(suffix => plain + suffix).find(isFile) ?? []
  })
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile()
  } catch {
    // A word of a command need not be a valid path.
    return false
  }
}
