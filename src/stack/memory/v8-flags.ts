/** Sets flags of V8 while the process runs. A flag that the user has given to Node stays as it is. */
import { setFlagsFromString } from 'node:v8'

const fixed = new Set<string>()

const isUsers = (name: string): boolean =>
  process.execArgv.some(option => option.replaceAll('_', '-').split('=')[0] === `--${name}`)

/** Sets a flag until the next call. After a change of flags, V8 rejects cached code. */
export function changeV8Flag(name: string, value: number): void {
  if (!fixed.has(name) && !isUsers(name)) setFlagsFromString(`--${name}=${value}`)
}

/** Sets a flag for the rest of the process's life. */
export function fixV8Flag(name: string, value: number): void {
  changeV8Flag(name, value)
  fixed.add(name)
}
