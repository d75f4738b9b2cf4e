/** The file `inputs.json` of a sweep: what its finished runs have depended on, beyond what `sweep.json` records. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import { replaceFile } from '../../stack/host/file/write-file.ts'
import { refuseFolder, type SweepFolder, tryParseJson } from './folder.ts'
import { type RunInput, readInput } from './input-state.ts'

const VERSION = 1
const INPUTS_MAX = 100_000

const keyOf = ([kind, name]: RunInput): string => `${kind} ${name}`
const nameOf = ([kind, name]: RunInput): string => (kind === 'variable' ? `the variable ${name}` : name)

export const changedDuringSweep = (input: string): StackError =>
  new StackError('ERR_BAD_CONFIG', `${input} has changed during the sweep`, {
    hint: 'undo the change and repeat the command to continue, or start again in another folder',
  })

export class SavedInputs {
  private readonly file: string
  private readonly inputs = new Map<string, RunInput>()
  private isSaved = false
  private hasUnknown = false

  /**
   * @param directory - the lab's folder
   * @throws StackError if the folder has runs whose inputs have changed, or are not all known
   */
  constructor({ path, finished }: Pick<SweepFolder, 'path' | 'finished'>, directory: string) {
    this.file = join(path, 'inputs.json')
    if (finished === 0) return
    const saved = this.read() ?? refuseFolder(path, 'has a damaged inputs.json')
    const [, reason] = saved.find(([kind]) => kind === 'unknown') ?? []
    if (reason !== undefined)
      refuseFolder(
        path,
        `has results that cannot be reused: ${reason}, so Putnext cannot tell what has changed`,
      )
    for (const input of saved) {
      const [kind, name, state] = input
      if (readInput(kind, name, directory)[2] !== state)
        refuseFolder(path, `has the results of another sweep: ${nameOf(input)} has changed`)
      this.inputs.set(keyOf(input), input)
    }
  }

  /** @returns null if the file is damaged @throws StackError `ERR_NOT_SUPPORTED` for a later version */
  private read(): RunInput[] | null {
    if (!existsSync(this.file)) return []
    const saved = tryParseJson<{ version?: number; inputs?: unknown }>(readTextFile(this.file)) ?? {}
    // Before the file had a version, it was only the list.
    const { version = 0, inputs } = Array.isArray(saved) ? { version: 1, inputs: saved } : saved
    if (version > VERSION)
      throw new StackError(
        'ERR_NOT_SUPPORTED',
        `${this.file} has format ${version}, newer than this program knows`,
        {
          hint: 'use the version of putnext that wrote it, or name another folder with -o',
        },
      )
    const isValid = version === VERSION && Array.isArray(inputs) && inputs.every(input => input?.length === 3)
    return isValid ? inputs : null
  }

  /** Call it before the run that had these inputs is saved. @throws StackError if an earlier run saw another state */
  add(seen: readonly RunInput[]): void {
    const before = this.inputs.size
    // Such a run may have changed its inputs itself.
    this.hasUnknown ||= seen.some(([kind]) => kind === 'unknown')
    for (const input of seen) {
      const entry: RunInput =
        this.inputs.size < INPUTS_MAX ? input : ['unknown', 'its runs read too many files', '']
      if (this.inputs.getOrInsert(keyOf(entry), entry)[2] !== entry[2] && !this.hasUnknown)
        throw changedDuringSweep(nameOf(entry))
    }
    if (this.isSaved && this.inputs.size === before) return
    this.isSaved = true
    const lines = [...this.inputs.values()].map(input => JSON.stringify(input))
    replaceFile(this.file, `{"version":${VERSION},"inputs":[\n${lines.join(',\n')}\n]}\n`)
  }
}
