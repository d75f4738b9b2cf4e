/**
 * Says where a node runs old code of a user's file, or two copies of it.
 *
 * A node loads each file once, so a service or another module that imports your module's file shares the variables at
 * its top. So do all nodes in one thread of a process.
 *
 * A reload loads the module's file again, with each edited file that it imports and the files in between. All other
 * files stay loaded. So to keep shared variables across reloads, put them in a file of their own that imports none of
 * your code.
 *
 * Other modules keep the versions that they have imported until you reload them too. Services, and installed packages
 * that a module imports, keep theirs until the node's process restarts. For a shared process, that takes `lab down` and
 * `lab up`. `plumb reload` warns of each case, and the node logs `module.old-version`.
 *
 * A reload follows up to 1,024 files that are imported by a literal name. It misses an ES module that is loaded with
 * `require`, and an edit made before any node knew of a file that your own program had imported.
 *
 * Each signed file has its own copy of all that it imports, and the node logs the same warning if two of them have a
 * file in common. To share variables, export the module and the service from one signed file.
 */
import { basename } from 'node:path'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { restartAdvice } from './code-owner.ts'
import { editedImports, type FileVersion, importedByProgram, plainUrl } from './file-versions.ts'

/** A file that a node runs as a service, or for its modules. One file may be both. */
interface UsedFile extends FileVersion {
  readonly role: 'service' | 'module'
}

interface Warning {
  readonly problem: string
  readonly advice: string
}

const remedy = (): string => `${restartAdvice()} to load that file again`

/** The latest version of each file that a node was given. */
const used = new WeakMap<Runtime, Map<string, UsedFile>>()

const titleOf = ({ role, real }: UsedFile): string => `the ${role} ${basename(real)}`
const isSigned = ({ url }: FileVersion): boolean => url.includes('?signed=')

const oldImport = (holder: UsedFile, real: string, advice = remedy()): Warning => ({
  problem: `${titleOf(holder)} keeps the old version of ${real}, which it imports`,
  advice,
})
const oldFile = (file: UsedFile, advice: string): Warning => ({
  problem: `${titleOf(file)} keeps the old version of ${file.real}`,
  advice,
})

const RELOAD_TOO = 'reload that module too'

const urlsOf = ({ real, url, imports }: FileVersion): Map<string, string> => new Map(imports).set(real, url)

/** @param file - was loaded last, so it has the newer code */
function conflicts(file: UsedFile, other: UsedFile): Warning[] {
  if (file.url === other.url) return []
  if (file.real === other.real) return [oldFile(other, remedy())]
  if (isSigned(file)) {
    const shared = [file.real, ...file.imports.keys()].filter(
      real => real === other.real || other.imports.has(real),
    )
    if (shared.length === 0) return []
    const problem = `${titleOf(file)} and ${titleOf(other)} are signed apart, so each has its own copy of ${shared.join(', ')}`
    return [{ problem, advice: 'to share variables, export both from one signed file' }]
  }
  const advice = other.role === 'module' ? RELOAD_TOO : remedy()
  const urls = urlsOf(file)
  return [...urlsOf(other)]
    .filter(([real, url]) => (urls.get(real) ?? url) !== url)
    .map(([real]) => (real === other.real ? oldFile(other, advice) : oldImport(other, real, advice)))
}

/**
 * Notes that a node now runs this version, and logs what keeps another one.
 * @returns the warnings, each with what to do
 */
export function useVersion(runtime: Runtime, role: UsedFile['role'], version: FileVersion): string[] {
  const files = used.get(runtime) ?? new Map<string, UsedFile>()
  const file = { ...version, role }
  used.set(runtime, files.set(`${role} ${file.real}`, file))
  const found = [
    ...editedImports(file).map(real => oldImport(file, real)),
    ...[...files.values()].flatMap(other => conflicts(file, other)),
  ]
  if (importedByProgram.has(file.real) && file.url !== plainUrl(file.real))
    found.push({
      problem: `the program keeps another copy of ${file.real}, which is its main file or was written while it ran`,
      advice: 'to share variables, put them in a file that both import',
    })
  const warnings = new Map(found.map(one => [`${one.problem}: ${one.advice}`, one]))
  if ((runtime.siblings?.index ?? 0) === 0) report(runtime, file, warnings)
  return [...warnings.keys()]
}

/** Old code is a deviation. A second copy of the same code is none, since it may have no variables. */
function report(runtime: Runtime, { real }: UsedFile, warnings: ReadonlyMap<string, Warning>): void {
  for (const text of warnings.keys()) runtime.event('warn', 'module.old-version', text)
  for (const advice of [remedy(), RELOAD_TOO]) {
    const old = [...warnings.values()].filter(one => one.advice === advice).map(one => one.problem)
    if (old.length === 0) continue
    const text = `with only a part of its effect: ${old.join('; ')}`
    runtime.deviations.note({
      kind: 'skipped',
      place: basename(real),
      count: 1,
      unit: 'load',
      text,
      remedy: advice,
    })
  }
}
