/**
 * Errors from a user's modules that were thrown outside their procedures, in timers and promises, and so reach only the
 * process. The module fails, like one that throws in its `put`, and every node keeps running.
 *
 * An uncaught error of a Node.js timer, promise or event emitter belongs to the module too, also if it comes from a
 * file or package that the module imports. All instances of the modules in that module file then fail. If there is
 * none, the failure is listed under the stream `no-stream`. Where the node runs inside a program of your own, it takes
 * only the errors whose stack trace lies in the module's files.
 */

import { StackError } from '../../stack/base/errors.ts'
import type { Instant } from '../../stack/base/time.ts'
import { thrownMessage } from '../../stack/base/user-code.ts'
import { formatTrace, listFailure, recordFailure } from '../../stack/checks/code-failure.ts'
import { kindOf } from '../../stack/checks/declaration.ts'
import { isOutdated } from '../../stack/checks/failed-instances.ts'
import { moduleFault } from '../../stack/checks/faults.ts'
import type { ModuleSupervisor } from '../../stack/checks/module-supervisor.ts'
import { locationOfError } from '../../stack/checks/open-error.ts'
import { MAIN_FILE } from '../../stack/host/package-path.ts'
import { claimUncaught, isListening } from '../../stack/host/process/uncaught.ts'
import type { AnyModule, AnyQueue } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { type InstalledProtocol, isProtocol, protocolHosts } from '../../stack/transport/custom.ts'
import {
  AsyncOrigins,
  type FileRun,
  fileRuns,
  hasFile,
  importedFiles,
  importUrlsOf,
  stackTraceFiles,
} from './error-origin.ts'
import type { FileVersion } from './file-versions.ts'

/** Minimum interval between events for errors that remove no module, in µs. */
const REPORT_INTERVAL_US = 60_000_000

/** The stream under which a failure is listed if the module has no instance left. */
const NO_STREAM = 'no-stream'

/** A version of a module file, with its exports. */
interface ModuleCode {
  readonly version: FileVersion
  readonly modules: readonly AnyModule[]
  readonly controls: readonly { name: string }[]
  readonly queues: readonly { name: string }[]
}

/** A module file of a node. */
interface LoadedCode extends ModuleCode {
  readonly runtime: Runtime
}

/** Files loaded by all nodes of this process: a stack trace names a file, not the node it ran for. */
const loaded = new Set<LoadedCode>()
/** The runtimes that have loaded a file, also after their end. */
const loaders = new WeakSet<Runtime>()
/** When each runtime last logged an error that removed no module. */
const reportedAt = new WeakMap<Runtime, Instant>()

let origins: AsyncOrigins<LoadedCode> | undefined
let isClaiming = false

/** Attributes a file's stray errors to its modules, until their node closes. */
export function attributeErrors(runtime: Runtime, code: ModuleCode & { readonly run?: FileRun }): void {
  const { version, modules, controls, queues, run } = code
  if (run?.failure) {
    const { error } = run.failure
    const text = `the module file ${version.real} does not load: ${thrownMessage(error)}`
    throw new StackError('ERR_BAD_CONFIG', text, { cause: error })
  }
  for (const one of loaded) if (one.runtime === runtime && one.version.url === version.url) return
  const file = { runtime, version, modules, controls, queues }
  loaded.add(file)
  loaders.add(runtime)
  runtime.ends.add(() => loaded.delete(file))
  if (!isClaiming) claimUncaught(blameInProgram)
  isClaiming = true
  trackAsyncOrigins()
}

export const hasLoadedModules = (runtime: Runtime): boolean => loaders.has(runtime)

/** Begins to follow the work of modules, once the thread has modules and more than one version or file of users. */
export function trackAsyncOrigins(): void {
  if (origins !== undefined || loaded.size === 0 || !isListening()) return
  const versions = new Set(loaded.values().map(({ version }) => version.url))
  if (importedFiles.size > 1 || versions.size > 1) origins = new AsyncOrigins(runningFile)
}

/** Work without a known starter began before any reload, so it is that of a file's first version. */
const firstVersions = (files: readonly LoadedCode[]): LoadedCode[] =>
  files.filter(
    file =>
      file === files.find(one => one.runtime === file.runtime && one.version.real === file.version.real),
  )

function runningFile(): LoadedCode | undefined {
  for (const file of loaded) {
    const info = (file.runtime.arena.running as ModuleSupervisor | null)?.queue?.info
    if (info !== undefined && file.modules.includes(info as AnyModule)) return file
  }
  return undefined
}

/** Leaves out the versions that import another version of the code that has thrown. */
function importersOf(urls: readonly unknown[], files: readonly LoadedCode[]): readonly LoadedCode[] {
  const exact = files.filter(({ version }) => version.imports.values().some(url => urls.includes(url)))
  return exact.length > 0 ? exact : files
}

/** The files that an error may come from. Each step is less certain than the one before. */
function findSuspects(
  error: unknown,
  isRejection: boolean,
  files: readonly LoadedCode[],
): readonly LoadedCode[] {
  const urls = importUrlsOf(error)
  const { userFiles, hasPutnextFiles } = stackTraceFiles(error)
  const starter = origins?.current
  const runUrl = fileRuns.getStore()?.url
  const hasStarted = (file: LoadedCode): boolean => (starter ? file === starter : file.version.url === runUrl)
  const narrowed = (named: readonly LoadedCode[]): LoadedCode[] =>
    named.some(hasStarted) ? named.filter(hasStarted) : firstVersions(named)
  const exact = files.filter(({ version }) => urls.includes(version.url))
  const own = exact.length > 0 ? exact : files.filter(({ version }) => userFiles.includes(version.real))
  if (own.length > 0) return own.some(hasStarted) ? own.filter(hasStarted) : own
  const importers = files.filter(({ version }) => userFiles.some(file => hasFile(version, file)))
  if (importers.length > 0) return narrowed(importersOf(urls, importers))
  // A bug of Putnext's, or of a service, is none of a module's.
  if (userFiles.length === 0 ? hasPutnextFiles : userFiles.some(file => importedFiles.has(file))) return []
  if (files.some(hasStarted)) return files.filter(hasStarted)
  const isAlone = importedFiles.values().every(real => loaded.values().some(one => one.version.real === real))
  // Putnext awaits its own calls, so a rejection without any caller is a module's more likely than not.
  return isAlone || (isRejection && userFiles.length === 0) ? firstVersions(files) : []
}

/**
 * Makes the modules fail that an error comes from, in a process that runs nothing but nodes.
 * @param error - the uncaught error
 * @param isRejection - it came from a promise
 * @param only - the node for which the code ran, if that is known
 * @returns whether it came from a module
 */
export function blameModules(error: unknown, isRejection: boolean, only?: Runtime): boolean {
  const run = fileRuns.getStore()
  if (run !== undefined && !loaded.values().some(({ version }) => version.url === run.url)) {
    run.failure ??= { error }
    return true
  }
  const files = [...loaded].filter(({ runtime }) => runtime === (only ?? runtime))
  return blame(findSuspects(error, isRejection, files), error)
}

/** A user's program keeps its own errors. A module gets only those whose whole stack trace lies in its files. */
function blameInProgram(error: unknown): boolean {
  const urls = importUrlsOf(error)
  const { userFiles } = stackTraceFiles(error)
  if (userFiles.length === 0 || userFiles.includes(MAIN_FILE ?? '')) return false
  const files = [...loaded].filter(({ version }) => userFiles.every(file => hasFile(version, file)))
  const exact = files.filter(({ version }) => urls.includes(version.url))
  return blame(exact.length > 0 ? exact : firstVersions(importersOf(urls, files)), error)
}

function blame(suspects: readonly LoadedCode[], error: unknown): boolean {
  const { userFiles } = stackTraceFiles(error)
  // Code that several modules share is the code of each. Without a stack trace, only one of them is at fault.
  const isSure =
    new Set(suspects.map(({ version }) => version.real)).size === 1 ||
    suspects.every(({ version }) => userFiles.some(file => hasFile(version, file)))
  for (const runtime of new Set(suspects.map(suspect => suspect.runtime))) {
    const own = suspects.filter(suspect => suspect.runtime === runtime)
    const running = isSure ? own.flatMap(instancesOf) : []
    runtime.refresh()
    const protocols = isSure ? own.flatMap(protocolsOf) : []
    for (const q of running) moduleFault(q, error)
    for (const protocol of protocols) protocol.fail!(error)
    const isIdle = running.length + protocols.length === 0
    if (isIdle) listFailures(own, error)
    if (isIdle) reportFault(runtime, own, error)
    else reportedAt.set(runtime, runtime.clock.now())
  }
  return suspects.length > 0
}

const codeOf = ({ modules, controls, queues }: LoadedCode): { name: string }[] => [
  ...modules,
  ...controls,
  ...queues,
]

function instancesOf({ runtime, modules }: LoadedCode): AnyQueue[] {
  const queues = [...runtime.streams].flatMap(stream => [
    ...stream.instances().map(({ queue }) => queue),
    ...(modules.includes(stream.driver) ? [stream.bottom] : []),
  ])
  return queues.filter(({ info }) => modules.includes(info as AnyModule))
}

/** The file's protocols that run, and that stop when they fail. */
function protocolsOf({ runtime, modules }: LoadedCode): InstalledProtocol[] {
  const installed = [...(protocolHosts.get(runtime)?.installed.values() ?? [])]
  return installed.filter(
    ({ fail, handlers, definition }) =>
      fail && handlers && modules.some(info => isProtocol(info) && info.definition === definition),
  )
}

/** Lists code that has no instance to stop. The error may have cost a closed one some data. */
function listFailures(files: readonly LoadedCode[], error: unknown): void {
  for (const file of files)
    for (const info of codeOf(file)) {
      const { runtime } = file
      const { failures } = runtime
      // Further errors usually follow from the fault that has removed the module.
      const isListed = failures.list().some(one => one.module === info.name && one.stream !== NO_STREAM)
      if (isListed || isOutdated(runtime, info as AnyModule)) continue
      const cause = { reason: thrownMessage(error), place: locationOfError(info, error) }
      listFailure(runtime, { kind: 'plain', module: info.name, stream: NO_STREAM, ...cause, source: info })
    }
}

/** Ends the listed errors of the versions that these congestion controls and queues have replaced. */
export function endStrayFailures({ failures }: Runtime, fresh: readonly { name: string }[]): void {
  failures.end(
    (source, { module, stream }) =>
      stream === NO_STREAM && fresh.some(one => one.name === module && kindOf(one) === kindOf(source)),
  )
}

/** Reports an error without removing a module: the module is already removed, or it could be any of several. */
function reportFault(runtime: Runtime, files: readonly LoadedCode[], error: unknown): void {
  const now = runtime.clock.now()
  const last = reportedAt.get(runtime)
  if (last !== undefined && now - last < REPORT_INTERVAL_US) return
  reportedAt.set(runtime, now)
  const names = [...new Set(files.flatMap(codeOf).map(({ name }) => name))]
  const subject = names.length === 1 ? names[0] : `one of the modules ${names.join(', ')}`
  const location = locationOfError(files[0]?.modules[0] ?? {}, error)
  const failure = {
    module: names.join(' or '),
    stream: NO_STREAM,
    reason: thrownMessage(error),
    place: location,
  }
  recordFailure(
    runtime,
    { ...failure, kind: 'plain', source: null },
    `${subject} did not catch an error: ${formatTrace(error)}`,
  )
}
