/** Loads a user's protocol modules: ES modules that export one or more ModuleInfo objects. */

import { existsSync, realpathSync } from 'node:fs'
import { resolve } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { fileFrames, lineInFile, locationOfFrame, stackOf } from '../../stack/base/stack-trace.ts'
import { admit, exportsOfKind, isModuleInfo } from '../../stack/checks/declaration.ts'
import { errorLocators } from '../../stack/checks/open-error.ts'
import { monitorStalls } from '../../stack/host/process/own-process.ts'
import type { AnyDiscipline } from '../../stack/module/impair/discipline.ts'
import { checkedQueue } from '../../stack/module/impair/disciplines.ts'
import { type AnyModule, moduleFiles } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { CongestionControl } from '../../stack/transport/congestion/control.ts'
import { findCongestion } from '../../stack/transport/congestion/controls.ts'
import { checkedControl } from '../../stack/transport/congestion/define.ts'
import type { CodeGate, CodeSource, PreparedImport, SigningConfig } from '../base/code-source.ts'
import type { Features } from '../features.ts'
import { signatures } from '../security.ts'
import type { ImportedFile } from '../services/declaration.ts'
import { atTopLevel } from './code-owner.ts'
import { type FileRun, fileRuns, importedFiles, stackTraceFiles } from './error-origin.ts'
import { editedImports, type FileVersion, importCurrent, versionAt } from './file-versions.ts'
import { findModuleFile, isModulePath, isTypeScript, mounted, sourceHint } from './module-path.ts'
import { useVersion } from './old-versions.ts'
import { providePutnext } from './own-package.ts'
import { trackAsyncOrigins } from './stray-faults.ts'

/** By the URL of the import. */
const firstRuns = new Map<string, FileRun>()

/** The result of loading a module file. */
interface ModuleFile {
  /** Modules that the file exports; at least one, unless it has a congestion control or a queue. */
  readonly modules: readonly AnyModule[]
  readonly controls: readonly CongestionControl[]
  readonly queues: readonly AnyDiscipline[]
  readonly version: FileVersion
  readonly run: FileRun
  /** All exports of the file. */
  readonly exported: Readonly<Record<string, unknown>>
}

type LoadedFile = ImportedFile & Pick<ModuleFile, 'version'>

/**
 * Loads a user's file, or reloads it if it was edited since the last load.
 * @param file - path relative to `directory`, or the name of a package installed there
 * @param code - loads it in place of Node, on a node that runs only signed code
 * @param onImport - called just before the import itself
 * @throws StackError `ERR_NOT_FOUND` if there is no such file or package, `ERR_BAD_CONFIG` if it fails to load,
 * `ERR_ACCESS` if its signature is refused
 */
export async function importFile(
  file: string,
  directory: string,
  code: CodeSource | null = null,
  onImport?: () => void,
): Promise<LoadedFile> {
  const { path, run } = await prepareFile(file, directory, code)
  let version: FileVersion | undefined
  onImport?.()
  importedFiles.add(realPathOf(path))
  trackAsyncOrigins()
  try {
    const exported = await atTopLevel(() =>
      run(found => {
        version = found
      }),
    )
    const real = realPathOf(path)
    const inits = exportsOfKind<AnyDiscipline>('queue', exported)
      .map(({ init }) => init)
      .filter(init => typeof init === 'function')
    for (const code of [...modulesOf(exported), ...inits])
      errorLocators.set(code, error => errorLocation(error, path, real))
    for (const info of modulesOf(exported)) {
      admit(info)
      moduleFiles.set(info, real)
    }
    return {
      path,
      version: version!,
      exported,
      whereThrown: error => whereThrown(error, path),
    }
  } catch (cause) {
    const text = cause instanceof Error ? cause.message : String(cause)
    const line = cause instanceof Error ? await findErrorLine(cause, path) : null
    const where = line === null ? path : `${path}:${line}`
    const hint = (await import('./load-errors.ts')).loadHint(text, version ? editedImports(version) : [])
    throw new StackError('ERR_BAD_CONFIG', `the module file ${where} does not load: ${text}`, {
      cause,
      ...hint,
    })
  }
}

/** As {@link importFile}, for a service of a node, which logs if the service has old code. */
export async function importService(
  runtime: Runtime,
  file: string,
  directory: string,
  code: CodeSource | null,
): Promise<ImportedFile> {
  const imported = await importFile(file, directory, code)
  useVersion(runtime, 'service', imported.version)
  return imported
}

/** Finds a file and verifies its signature, but does not run it. @throws StackError as {@link importFile} */
export async function prepareFile(file: string, directory: string, code: CodeSource | null) {
  const path = findModuleFile(file, directory)
  if (path === null) throw noModuleFile(file, directory)
  return { path, run: await prepare(path, code) }
}

const realPathOf = (path: string): string => (mounted.has(path) ? path : realpathSync(path))

type Import = (onVersion: (version: FileVersion) => void) => Promise<Record<string, unknown>>

async function prepare(path: string, code: CodeSource | null): Promise<Import> {
  const verified =
    ({ url, run }: PreparedImport): Import =>
    onVersion => {
      onVersion(versionAt(realPathOf(path), url))
      return run()
    }
  const fromPackage = mounted.get(path)
  if (fromPackage !== undefined) return verified(fromPackage())
  const real = realpathSync(path)
  if (code !== null) return verified(await code.prepare(path))
  if (isTypeScript(path)) (await import('./typescript.ts')).refuseInPackage(real)
  if (/\.[jt]s$/.test(real)) (await import('./module-syntax.ts')).allowModuleSyntax(real)
  providePutnext(path)
  return onVersion => importCurrent(real, onVersion)
}

/**
 * The gate for checks that load a node's code before the node starts.
 * @returns null if the node runs unsigned code
 */
export async function trialCode(
  features: Features,
  signing: SigningConfig | undefined,
  directory: string,
): Promise<CodeGate | null> {
  return signing === undefined ? null : signatures(features).openGate(signing, directory, null)
}

export const modulesOf = (exported: Readonly<Record<string, unknown>>): AnyModule[] => [
  ...new Set(Object.values(exported).filter(isModuleInfo)),
]

export const controlsOf = (exported: Readonly<Record<string, unknown>>): CongestionControl[] =>
  exportsOfKind<CongestionControl>('congestion', exported).map(checkedControl)

export const queuesOf = (exported: Readonly<Record<string, unknown>>): AnyDiscipline[] =>
  exportsOfKind<AnyDiscipline>('queue', exported).map(checkedQueue)

/**
 * Loads protocol modules, congestion controls and queues as {@link importFile} does.
 * @throws StackError also `ERR_BAD_CONFIG` if it exports none
 */
export async function loadModuleFile(
  file: string,
  directory = process.cwd(),
  code: CodeSource | null = null,
): Promise<ModuleFile> {
  await monitorStalls()
  const run: FileRun = { url: null, failure: null }
  const { path, version, exported } = await fileRuns.run(run, () => importFile(file, directory, code))
  run.url = version.url
  // Node runs a version only once.
  const firstRun = firstRuns.getOrInsert(version.url, run)
  const modules = modulesOf(exported)
  const controls = controlsOf(exported)
  const queues = queuesOf(exported)
  for (const { name } of controls)
    if (findCongestion(name) !== undefined)
      throw new StackError('ERR_BAD_CONFIG', `${path}: ${name} is built in; give your control another name`)
  if (modules.length + controls.length + queues.length === 0)
    throw (await import('./load-errors.ts')).noModuleExported(path, exported)
  return { modules, controls, queues, version, exported, run: firstRun }
}

export function noModuleFile(name: string, directory: string): StackError {
  const path = resolve(directory, name)
  const hint =
    sourceHint(name, directory) ??
    (existsSync(`${path}/`) ? `${name} is a folder: name the module's file in it` : null)
  if (hint !== null) return new StackError('ERR_NOT_FOUND', `there is no module file ${path}`, { hint })
  if (isModulePath(name) && !name.startsWith('@'))
    return new StackError('ERR_NOT_FOUND', `there is no module file ${path}`)
  return new StackError(
    'ERR_NOT_FOUND',
    `there is no module file ${path}, and no package "${name}" is installed`,
    {
      hint: `install it there: npm install ${name}`,
    },
  )
}

/** The line of a file that an error refers to; null if it refers to another file, or the line is unknown. */
async function findErrorLine(error: Error, path: string): Promise<number | null> {
  const named = lineInFile(stackOf(error), realPathOf(path))
  if (named !== null || !(error instanceof SyntaxError) || isTypeScript(path) || mounted.has(path))
    return named
  return lineInFile((await import('./load-errors.ts')).syntaxReport(realPathOf(path)), realPathOf(path))
}

/** Returns the position in a module's file at which `error` was thrown, as precisely as it is known. */
export function whereThrown(error: unknown, path: string): string {
  const line = lineInFile(stackOf(error), realPathOf(path))
  return line === null ? path : `${path}:${line}`
}

/** As {@link whereThrown}, but the module may be written in a file that `path` only imports. */
function errorLocation(error: unknown, path: string, real: string): string {
  const line = lineInFile(stackOf(error), real)
  if (line !== null) return `${path}:${line}`
  const [inner] = stackTraceFiles(error).userFiles
  return locationOfFrame(fileFrames(stackOf(error)).find(({ file }) => file === inner)) ?? path
}
