/** The compile cache of an ordinary user. Without it, each command of that user needs twice the CPU time. */
import { chownSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'

/**
 * The clone's cache is root's alone, so a user gets a folder in the cache of this run of scripts/test.
 * @returns the value for `NODE_COMPILE_CACHE`; empty, which is as good as unset, under plain vitest
 */
export function cacheOfUser(id: number): string {
  const ofRun = process.env['PUTNEXT_TEST_BYTECODE']
  if (ofRun === undefined) return ''
  const folder = join(ofRun, `user-${id}`)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  chownSync(folder, id, id)
  return folder
}
