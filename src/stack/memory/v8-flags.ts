/** Sets flags of V8 while the process runs. A flag that the user has given to Node stays as it is. */
import { setFlagsFromString } from 'node:v8'

const fixed = new Set<string>()

const isSetByUser = (name: string): boolean =>
  process.execArgv.some(option => option.replaceAll('_', '-').split('=')[0] === `--${name}`)

/** Sets a flag until the next call. After a change of flags, V8 rejects cached code. */
export function changeV8Flag(name: string, value: number): void {
  if (!fixed.has(name) && !isSetByUser(name)) setFlagsFromString(`--${name}=${value}`)
}

type Collector = (options?: { readonly type: 'minor' | 'major' }) => void

/** V8's `gc`, from a context of its own, so that no program gets a new global. @returns undefined if V8 has none */
export function findCollector(): Collector | undefined {
  // Few processes get here, and an import would cost all of them time at their start.
  const { runInNewContext } = process.getBuiltinModule('node:vm')
  const find = (): Collector | undefined => runInNewContext('globalThis.gc')
  const exposed = find()
  if (exposed !== undefined) return exposed
  setFlagsFromString('--expose-gc')
  const collector = find()
  setFlagsFromString('--no-expose-gc')
  return collector
}

/** Sets a flag for the rest of the process's lifetime. */
export function fixV8Flag(name: string, value: number): void {
  changeV8Flag(name, value)
  fixed.add(name)
}
