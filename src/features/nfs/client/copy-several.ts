/** Copies several sources into a directory. Files of different names go concurrently, as those of a directory do. */
import { StackError } from '../../../stack/base/errors.ts'
import { type Copied, type CopyProgress, isPerFileError, withCopyOutcome } from './copy.ts'
import {
  baseName,
  type CopyOptions,
  type CopyPlace,
  copyFiles,
  prepareCopy,
  toEndpoint,
} from './copy-files.ts'
import { RunningCopies } from './running-copies.ts'

const nothingCopied = (): Copied => ({ files: 0, directories: 0, bytes: 0, skipped: [], failed: [] })

/** A failure of one source does not stop the others. */
export async function copyAllFiles(
  sources: readonly CopyPlace[],
  to: CopyPlace,
  options: CopyOptions,
): Promise<Copied> {
  if (sources.length === 1) return copyFiles(sources[0]!, to, options)
  const target = toEndpoint(to, sources[0]!)
  if ((await target.tree.find(target.path))?.type !== 'directory')
    throw new StackError('ERR_BAD_ARGUMENT', `${target.path} is not a directory`, {
      hint: 'several files are copied into a directory that exists: make it first',
    })
  return new MultiCopy(to, options).run(sources)
}

class MultiCopy {
  private readonly to: CopyPlace
  private readonly options: CopyOptions
  private readonly running = new RunningCopies()
  /** By the position of the source. */
  private readonly results: Copied[] = []
  private readonly progress = { files: 0, bytes: 0 }
  /** The source of each file that was copied, by its name. */
  private readonly copied = new Map<string, string>()
  /** In lower case, since a file system may ignore case. */
  private readonly startedNames = new Set<string>()

  constructor(to: CopyPlace, options: CopyOptions) {
    this.to = to
    this.options = options
  }

  async run(sources: readonly CopyPlace[]): Promise<Copied> {
    const { running, results } = this
    for (const [index, from] of sources.entries()) {
      await running.waitForSlot()
      if (running.failure !== null) break
      await this.begin(from, index).catch(error => running.start(this.fail(from, index, error)))
    }
    await running.idle()
    const all = nothingCopied()
    results.forEach(done => {
      for (const count of ['files', 'directories', 'bytes'] as const) all[count] += done[count]
      for (const path of done.skipped) all.skipped.push(path)
      for (const failure of done.failed) all.failed.push(failure)
    })
    if (running.failure !== null) throw withCopyOutcome(running.failure, all)
    return all
  }

  /** @returns once the next source may begin */
  private async begin(from: CopyPlace, index: number): Promise<void> {
    const { running, copied, startedNames: begunNames } = this
    const source = pathOf(from)
    const name = baseName(source)
    if (begunNames.has(name.toLowerCase())) await running.idle()
    begunNames.add(name.toLowerCase())
    const earlier = copied.get(name)
    if (earlier !== undefined && (earlier !== source || typeof from !== 'string'))
      throw nameClashError(source, earlier)
    const { isDirectory, run } = await prepareCopy(from, this.to)
    // A directory copies several files at a time itself.
    if (isDirectory) await running.idle()
    if (running.failure !== null) return
    const report = this.reporter()
    const work = run({ ...this.options, onProgress: report }).then(
      done => {
        this.results[index] = done
        if (!isDirectory) copied.set(name, source)
      },
      error => {
        report({ files: 0, bytes: 0, path: source })
        return this.fail(from, index, error)
      },
    )
    running.start(work)
    if (isDirectory) await running.idle()
  }

  /** @throws only errors that must end the whole copy */
  private async fail(from: CopyPlace, index: number, error: unknown): Promise<void> {
    if (!isPerFileError(error)) throw error
    this.results[index] = { ...nothingCopied(), failed: [{ path: pathOf(from), error }] }
  }

  /** @returns a function that adds the progress of one source to that of all */
  private reporter(): (own: CopyProgress) => void {
    const { progress } = this
    let before = { files: 0, bytes: 0 }
    return own => {
      progress.files += own.files - before.files
      progress.bytes += own.bytes - before.bytes
      before = own
      this.options.onProgress?.({ ...progress, path: own.path })
    }
  }
}

const pathOf = (location: CopyPlace): string => (typeof location === 'string' ? location : location.path)

const nameClashError = (source: string, earlier: string): StackError =>
  new StackError('ERR_ALREADY', `${source} would overwrite the copy of ${earlier}`, {
    hint: 'copy it to another name',
  })
