/** The program that a lab starts its nodes with. */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { compiledFile } from './compiled-file.ts'

const BUNDLE = 'bundle'

let found: string | undefined

/** Path of `putnext`. Prefers the bundle from `scripts/setup` if it is up to date, which halves a node's start time. */
export function nodeProgram(): string {
  found ??= newestProgram(join(compiledFile('cli/main.js'), '../..'))
  return found
}

/** @param dist - the folder of compiled files */
export function newestProgram(dist: string): string {
  const bundled = join(dist, BUNDLE, 'main.js')
  const made = statSync(bundled, { throwIfNoEntry: false })?.mtimeMs
  return made !== undefined && !isNewer(dist, made) ? bundled : join(dist, 'cli/main.js')
}

/** Whether something was compiled after the bundle was made. */
function isNewer(folder: string, made: number): boolean {
  return readdirSync(folder, { withFileTypes: true }).some(entry => {
    if (entry.name === BUNDLE) return false
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return isNewer(path, made)
    return entry.name.endsWith('.js') && statSync(path).mtimeMs > made
  })
}
