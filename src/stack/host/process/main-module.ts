/** Makes a file believe that it was started by `node FILE`. */
import cluster from 'node:cluster'
import { realpathSync } from 'node:fs'
import Module, { syncBuiltinESMExports } from 'node:module'

function realPathOf(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    return path
  }
}

interface CompilableModule {
  _compile(this: NodeJS.Module, ...args: [source: string, file: string]): unknown
}

/** Sets `process.argv`, and `require.main`: many CommonJS programs listen only if that is their own module. */
export async function loadAsMain(
  file: string,
  args: readonly string[],
  load: () => Promise<unknown>,
): Promise<void> {
  const path = realPathOf(file)
  process.argv.splice(1, Number.POSITIVE_INFINITY, path, ...args)
  const modules = Module.prototype as unknown as CompilableModule
  const { _compile } = modules
  const compile: CompilableModule['_compile'] = function (...given) {
    if (given[1] === path) Reflect.set(process, 'mainModule', this)
    return _compile.apply(this, given)
  }
  modules._compile = compile
  try {
    await load()
  } finally {
    if (modules._compile === compile) modules._compile = _compile
  }
}

/** Workers of `node:cluster` would be processes on the machine's network. @returns a function that allows them again */
export function refuseWorkers(): () => void {
  const { fork } = cluster
  const setFork = (next: typeof fork): void => {
    cluster.fork = next
    syncBuiltinESMExports()
  }
  setFork(() => {
    throw new Error('services.app cannot run node:cluster; use "putnext run NODE -- node FILE" instead')
  })
  return () => setFork(fork)
}
