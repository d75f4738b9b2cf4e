/** A student's folder: one file for each exercise that was begun, and `progress.json`. */

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readTextOrEmpty, withImports } from '../../../../node/modules/imported-paths.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { readTextFile } from '../../../../stack/host/file/text-file.ts'
import { replaceFile, writeError } from '../../../../stack/host/file/write-file.ts'
import { type PartName, partFile } from './parts.ts'

export type PartState = 'not begun' | 'begun' | 'passed' | 'changed since'

const VERSION = 1

export class StudentFolder {
  readonly path: string
  private readonly progressPath: string

  constructor(path: string) {
    this.path = path
    this.progressPath = join(path, 'progress.json')
  }

  exercisePath(part: PartName): string {
    return join(this.path, `${part}.mjs`)
  }

  /** Copies the exercise into the folder. @returns false if the student has it already; it stays as it is then */
  begin(part: PartName): boolean {
    const path = this.exercisePath(part)
    if (existsSync(path)) return false
    if (existsSync(this.path) && !statSync(this.path).isDirectory())
      throw new StackError('ERR_ALREADY', `${this.path} is a file`, { hint: 'name a folder with --folder' })
    // Not `copyFile`: an installed package may be read-only, and the copy would be too.
    const text = readFileSync(partFile(part, 'exercise.mjs'))
    try {
      mkdirSync(this.path, { recursive: true })
      writeFileSync(path, text, { flag: 'wx' })
    } catch (error) {
      throw writeError(path, error)
    }
    return true
  }

  stateOf(part: PartName): PartState {
    if (!existsSync(this.exercisePath(part))) return 'not begun'
    const passed = this.readPassed()[part]
    if (passed === undefined) return 'begun'
    return passed === this.fingerprint(part) ? 'passed' : 'changed since'
  }

  /** A hash of the student's text and of the files that it imports, which does not depend on their line ends. */
  fingerprint(part: PartName): string {
    const path = this.exercisePath(part)
    const texts = [readTextFile(path), ...withImports([path]).slice(1).map(readTextOrEmpty)]
    return createHash('sha256').update(texts.join('\0').replaceAll('\r\n', '\n')).digest('hex')
  }

  /** @param fingerprint - taken before the checks ran, since the student may save the file meanwhile */
  recordPass(part: PartName, fingerprint: string): void {
    const progress = { version: VERSION, passed: { ...this.readPassed(), [part]: fingerprint } }
    replaceFile(this.progressPath, `${JSON.stringify(progress, null, 2)}\n`)
  }

  /** The fingerprints of the files that passed, by part. */
  private readPassed(): Readonly<Record<string, unknown>> {
    if (!existsSync(this.progressPath)) return {}
    const passed = parseProgress(readTextFile(this.progressPath))
    if (passed !== null) return passed
    throw new StackError('ERR_BAD_CONFIG', `${this.progressPath} is damaged, or from a later Putnext`, {
      hint: 'remove it, and run "putnext course check": your exercises are in the other files',
    })
  }
}

/** @returns null unless the text is a progress file of this version */
function parseProgress(text: string): Record<string, unknown> | null {
  try {
    const { version, passed } = JSON.parse(text)
    return version === VERSION && typeof passed === 'object' ? passed : null
  } catch {
    return null
  }
}
