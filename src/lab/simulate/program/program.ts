/** Starts a file in an incarnation, as `node FILE` starts it in a process. */
import fs from 'node:fs'
import Module from 'node:module'
import os from 'node:os'
import { fileURLToPath } from 'node:url'
import { getHeapStatistics } from 'node:v8'
import { findCollector } from '../../../stack/memory/v8-flags.ts'
import { outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import { freeParsersAtEnd, keepIncarnationAfterUpgrade } from '../internals.ts'
import { patchHooks } from '../isolation/hooks.ts'
import { patchRegistries } from '../isolation/registries.ts'
import { patchSettings } from '../isolation/settings.ts'
import { patchTimeline } from '../isolation/timeline.ts'
import type { LoaderHooks } from '../options.ts'
import type { Patches, Untyped } from '../patches.ts'
import { preserveBuiltIns } from './built-ins.ts'
import { correctCoverageAtExit } from './coverage.ts'
import { isolate, patchGlobals } from './globals.ts'
import { IncarnationModules } from './modules.ts'
import { type IncarnationOptions, makeConsole, makeProcess } from './process.ts'
import { patchProxies } from './proxies.ts'
import { resolveFile } from './resolve.ts'
import { patchRunnerCoverage } from './runner-coverage.ts'
import { ProgramSources } from './sources.ts'
import { patchStacks } from './stacks.ts'

const programs = new WeakMap<
  ProgramIncarnation,
  { readonly process: Untyped; readonly modules: IncarnationModules }
>()
let globalOf: (incarnation: ProgramIncarnation) => Untyped
let useEnvProxies: (incarnation: ProgramIncarnation) => void

/** Resolves to the file's exports, after its top-level `await`. Never settles if the incarnation ends before that. */
export function loadProgram(
  incarnation: ProgramIncarnation,
  path: string,
  options: IncarnationOptions & { hooks: LoaderHooks },
): Promise<Untyped> {
  const loading = incarnation.run(async () => {
    outsideIncarnations(checkHeap)
    const shared = ['TZ', 'NODE_OPTIONS', 'NODE_EXTRA_CA_CERTS'].find(name => options.env?.[name])
    if (shared) throw new Error(`all hosts share ${shared}: set it for the test runner`)
    const file = outsideIncarnations(() => resolveFile(path, incarnation.name, 'import'))
    const sources = ProgramSources.forProgram(file, options.hooks)
    const process = makeProcess(incarnation, file, options)
    const console = makeConsole(process)
    const modules = new IncarnationModules(
      Object.assign(globalOf(incarnation), { process, console }),
      file,
      sources,
    )
    process.getBuiltinModule = (name: string) =>
      Module.isBuiltin(name) ? modules.require(name.replace(/^(?:node:)?/, 'node:')) : undefined
    programs.set(incarnation, { process, modules })
    useEnvProxies(incarnation)
    return sources.scriptOf(file).links ? modules.import(file) : modules.require(file)
  })
  return new Promise((done, fail) => loading.then(done, error => incarnation.isDead || fail(error)))
}

export const exitCodeOf = (incarnation: ProgramIncarnation): number =>
  Number(programs.get(incarnation)?.process.exitCode ?? 0)

/** Comes after all other patches. */
export function patchPrograms(patches: Patches): void {
  freeParsersAtEnd(patches)
  keepIncarnationAfterUpgrade(patches)
  // Node's own code reads these from the real process.
  for (const key of ['env', 'argv'])
    isolate(patches, process, key, incarnation => programs.get(incarnation)?.process)
  patches.swap(os, 'hostname', (incarnation, _, original) =>
    incarnation.node ? incarnation.name : original(),
  )
  patches.swap(Module, 'createRequire', (incarnation, [from], original) => {
    const path = String(from).startsWith('file:') ? fileURLToPath(from) : from
    return programs.get(incarnation)?.modules.requireFrom(path) ?? original(from)
  })
  patches.swap(process, 'emit', function (incarnation, args, original) {
    const [event, error] = args
    if (event === 'warning' && programs.has(incarnation))
      return incarnation.guard(() => programs.get(incarnation)!.process.emit(...args))
    if (event !== 'uncaughtException' && event !== 'unhandledRejection') return original.apply(this, args)
    const isHandled = () => event === 'unhandledRejection' && programs.get(incarnation)?.process.emit(...args)
    incarnation.guard(() => isHandled() || Reflect.apply(incarnation.onUncaught, incarnation, [error, event]))
    return true
  })
  // An error that leaves a microtask has lost its incarnation.
  patches.swap(globalThis, 'queueMicrotask', (incarnation, [task]) => {
    const report = (error: unknown): void => incarnation.guard(() => incarnation.onUncaught(error))
    void Promise.resolve().then(task).catch(report)
  })
  for (const name of ['write', 'writeSync', 'writev', 'writevSync', 'writeFileSync'])
    patches.swap(fs, name, (incarnation, args, original) => {
      const [fd, data, offset, length] = args
      const stream =
        (fd === 1 || fd === 2) && programs.get(incarnation)?.process[fd === 1 ? 'stdout' : 'stderr']
      if (!stream) return original(...args)
      let bytes = Array.isArray(data) ? Buffer.concat(data) : Buffer.from(data)
      if (ArrayBuffer.isView(data) && typeof offset === 'number')
        bytes = bytes.subarray(offset, typeof length === 'number' ? offset + length : undefined)
      stream.write(bytes)
      return name.endsWith('Sync') ? bytes.length : process.nextTick(args.at(-1), null, bytes.length, data)
    })
  const globals = patchGlobals(patches)
  globalOf = globals.globalOf
  useEnvProxies = patchProxies(patches, globals.undiciOf)
  patchStacks(patches)
  correctCoverageAtExit()
  patchRunnerCoverage(patches)
  patchOwnState(patches)
  preserveBuiltIns(patches)
}

/** State that Node keeps once for a process, and that each host must have for itself. */
function patchOwnState(patches: Patches): void {
  patchHooks(patches)
  patchRegistries(patches)
  patchSettings(patches)
  patchTimeline(patches)
}

function isHeapFull(): boolean {
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics()
  return used > limit * 0.75
}

/**
 * Stops a run whose programs are never freed, while there is still room for an error.
 * @throws Error if live objects fill 75% of the heap
 */
function checkHeap(): void {
  if (!isHeapFull()) return
  // V8 counts garbage as used, and may let it grow almost to the limit.
  findCollector()?.({ type: 'major' })
  if (isHeapFull()) throw new Error('the heap is 75% full: use fewer seeds, or --max-old-space-size')
}
