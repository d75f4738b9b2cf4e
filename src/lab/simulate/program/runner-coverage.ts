/** Lets Jest's coverage count the code of hosts, and warns where a runner's coverage cannot. Jest documents none of it. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { compileFunction } from 'node:vm'
import { CODE_URL } from '../../../stack/host/package-path.ts'
import { vitestState } from '../internals.ts'
import type { TransformedCode } from '../options.ts'
import type { Patches, Untyped } from '../patches.ts'
import { testGlobal } from '../runner/context.ts'
import { isInPackage } from './resolve.ts'

type Instrumenter = (text: string, file: string) => TransformedCode | undefined

/** Key under which the package's entry files leave the `jest` object. */
const JEST_OBJECT = Symbol.for('putnext.jest')
const JEST_RUNTIME = /[/\\]jest-runtime[/\\]build[/\\]index\.js$/
/** With these, Babel leaves the format of a module as it is. */
const SYNTAX = {
  isInternalModule: false,
  supportsDynamicImport: true,
  supportsExportNamespaceFrom: true,
  supportsStaticESM: true,
  supportsTopLevelAwait: true,
}

const instrumenters = new WeakMap<object, Instrumenter | undefined>()
const warned = new Set<string>()

export const isCompiledToCommon = (code: string): boolean => /\(exports, "__esModule"/.test(code)

function warnOnce(text: string): undefined {
  if (!warned.has(text)) process.emitWarning(text, { code: 'PUTNEXT_NOT_COUNTED' })
  warned.add(text)
}

/** Jest hides the runtime of a test file. It shows as `this` in a method that the `jest` object calls. */
function findJestRuntime(jest: Untyped, { prototype }: Untyped): Untyped {
  const { clearAllMocks } = prototype
  let runtime: Untyped
  prototype.clearAllMocks = function (this: Untyped): void {
    runtime = this
  }
  try {
    jest.clearAllMocks()
  } finally {
    prototype.clearAllMocks = clearAllMocks
  }
  return runtime
}

/** The counters of a file can be added to those of the tests' own imports only if Jest compiles both. */
function instrument(runtime: Untyped, file: string): TransformedCode | undefined {
  try {
    const code = runtime.transformCache?.transform(file, SYNTAX) ?? runtime.transformFile(file, SYNTAX)
    // CommonJS has no `import.meta` and no top-level `await`.
    if (isCompiledToCommon(code)) compileFunction(code)
    const mapFile = runtime.getSourceMaps().get(file)
    return mapFile ? { code, map: readFileSync(mapFile, 'utf8') } : { code }
  } catch (error) {
    const reason = (error as Error).message.split('\n')[0]
    return warnOnce(`Jest cannot compile ${file}, so its coverage does not count that file: ${reason}`)
  }
}

function findInstrumenter(global: Untyped): Instrumenter | undefined {
  if (vitestState()?.config?.coverage?.enabled)
    return warnOnce("vitest's coverage does not count the code of hosts. For that, run: npx c8 vitest run")
  const { cache } = createRequire(CODE_URL)
  const path = global[JEST_OBJECT] && Object.keys(cache).find(one => JEST_RUNTIME.test(one))
  const runtime = path && findJestRuntime(global[JEST_OBJECT], cache[path]!.exports.default)
  const options = runtime?._coverageOptions
  if (!options?.collectCoverage) return undefined
  if (options.coverageProvider === 'v8')
    return warnOnce("Jest's v8 coverage does not count the code of hosts. Use --coverageProvider=babel")
  const { shouldInstrument } = createRequire(path)('@jest/transform')
  return (_, file) =>
    !isInPackage(file) && shouldInstrument(file, options, runtime._config)
      ? instrument(runtime, file)
      : undefined
}

/** @returns a function that compiles a file with Jest's counters, if the running test file collects coverage */
export const instrumenter = (): Instrumenter | undefined => instrumenters.get(testGlobal())

export function patchRunnerCoverage(patches: Patches): void {
  const global = testGlobal()
  if (!instrumenters.has(global)) instrumenters.set(global, findInstrumenter(global))
  if (!instrumenter()) return
  global.__coverage__ ??= {}
  patches.define(globalThis, '__coverage__', { value: global.__coverage__ })
}
