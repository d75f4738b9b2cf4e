/** Today's build, as the tests of this folder run it. record.mjs says how a release is added. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

export const ROOT = fileURLToPath(new URL('../../', import.meta.url))
export const MAIN = join(ROOT, 'dist/cli/main.js')
/** Why the tests cannot run; empty if they can. */
export const NOT_BUILT = existsSync(MAIN) ? '' : 'dist is not built'

/** A folder within the package, so that programs in it import `putnext` by its name. */
export const scratchFolder = (name: string): string => join(ROOT, 'build/tests/released', name)

/** Runs Node. @returns its output */
export async function run(...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT, maxBuffer: 2 ** 26 })
  return stdout
}
