/** Copies files and whole directories, several files at a time. */
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { UnknownChange, withChange } from './failure.ts'
import { isDraft } from './replacing.ts'
import { RunningCopies } from './running-copies.ts'
import type { FileChunk, Item, SourceTree, TargetTree } from './tree.ts'

/**
 * Permission bits that are copied. As in cp(1), setuid and similar bits are dropped: a copy must not run as another
 * user.
 */
const PERMISSIONS = 0o777

/** The progress of a copy so far, as passed to `onProgress`. */
export interface CopyProgress {
  readonly files: number
  readonly bytes: number
  /** Path of the file most recently started. */
  readonly path: string
}

/** The result of a copy: the totals, and the entries that were skipped or failed. */
export interface Copied {
  files: number
  directories: number
  bytes: number
  /** Paths of the skipped devices, sockets and pipes. */
  readonly skipped: string[]
  /** Files and directories of a directory that could not be copied, with the reason. */
  readonly failed: { readonly path: string; readonly error: StackError }[]
}

/** Error codes that concern one file only: the other files can still be copied. */
const PER_FILE_ERRORS = new Set<ErrorCode>([
  ...(['ERR_ACCESS', 'ERR_ALREADY', 'ERR_BAD_ARGUMENT', 'ERR_BUSY'] as const),
  ...(['ERR_CONFLICT', 'ERR_NOT_FOUND', 'ERR_NOT_SUPPORTED'] as const),
])

export const isPerFileError = (error: unknown): error is StackError =>
  error instanceof UnknownChange || (error instanceof StackError && PER_FILE_ERRORS.has(error.code))

/** Gives the error that ends a copy the outcome of the whole copy. */
export const withCopyOutcome = (error: unknown, { files, directories, failed }: Copied): unknown =>
  files + directories > 0 || failed.some(each => each.error.mayHaveRun) ? withChange(error, true) : error

export class Copy<S, T> {
  readonly result: Copied = { files: 0, directories: 0, bytes: 0, skipped: [], failed: [] }
  private readonly source: SourceTree<S>
  private readonly target: TargetTree<T>
  private readonly onProgress: (progress: CopyProgress) => void
  private readonly signal: AbortSignal | undefined
  private readonly preserves: boolean
  /** Directories whose times are set at the end, since copying a file into a directory changes its times. */
  private readonly directories: { readonly original: Item<S>; readonly copy: Item<T> }[] = []
  private readonly running = new RunningCopies()
  /** Where the copy goes. */
  private destination = ''
  /** The copy of the directory that the user named; null while a single file is copied. */
  private top: Item<T> | null = null

  constructor(
    source: SourceTree<S>,
    target: TargetTree<T>,
    onProgress: (progress: CopyProgress) => void = () => {},
    signal?: AbortSignal,
    preserves = false,
  ) {
    this.preserves = preserves
    this.source = source
    this.target = target
    this.onProgress = onProgress
    this.signal = signal
  }

  /**
   * Copies a file, or a directory with its contents. Each file appears atomically.
   * @param name - the copy's name in `parent`; null puts a directory's contents directly into `parent`
   * @throws the error that prevented or ended the copy; completed files are kept
   */
  async run(item: Item<S>, parent: Item<T>, name: string | null): Promise<Copied> {
    this.destination = parent.id
    checkDisjoint(item, parent)
    try {
      if (name === null) await this.copyContents(item, parent)
      else await this.copyItem(item, parent, name)
    } catch (error) {
      this.running.failure ??= error
    }
    await this.running.idle()
    if (this.running.failure !== null) throw withCopyOutcome(this.running.failure, this.result)
    // Inner directories first: an outer one's mode may block access to them.
    for (const { original, copy } of this.directories.reverse())
      await this.tolerateFailure(original, () => this.preserve(original, copy, null))
    const { failed, files, directories } = this.result
    if (failed.length > 0 && files + directories === 0) throw failed[0]!.error
    return this.result
  }

  private async copyItem(item: Item<S>, parent: Item<T>, name: string): Promise<void> {
    this.check()
    const { type, path } = item
    if (type === 'directory') {
      await this.tolerateFailure(item, async () => {
        const directory = await this.target.directory(parent, name, item.mode & PERMISSIONS)
        this.result.directories++
        if (this.preserves) this.directories.push({ original: item, copy: directory })
        await this.copyContents(item, directory)
      })
    } else if (type === 'file' || type === 'link') {
      await this.running.waitForSlot()
      this.check()
      this.running.start(
        this.tolerateFailure(item, () =>
          type === 'file' ? this.file(item, parent, name) : this.link(item, parent, name),
        ),
      )
    } else this.result.skipped.push(path)
  }

  private async copyContents(item: Item<S>, directory: Item<T>): Promise<void> {
    checkDisjoint(item, directory)
    if (item.id === this.destination) throw selfCopyError(item)
    this.top ??= directory
    for (const each of await this.source.list(item))
      if (!isDraft(each.name)) await this.copyItem(each, directory, each.name)
  }

  /** @throws only errors that must end the whole copy */
  private async tolerateFailure({ path }: Item<S>, action: () => Promise<void>): Promise<void> {
    try {
      await action()
    } catch (error) {
      if (!isPerFileError(error) || error instanceof SelfCopyError) throw error
      this.result.failed.push({ path, error })
    }
  }

  private async file(item: Item<S>, parent: Item<T>, name: string): Promise<void> {
    const own = { bytes: 0 }
    try {
      const slot = await this.target.slot(parent, name, this.top)
      const attributes = { mode: item.mode & PERMISSIONS, setsMode: this.preserves, hasHoles: item.hasHoles }
      await this.target.file(slot, attributes, this.counted(item, own))
      await this.preserve(item, slot.parent, slot.name)
    } catch (error) {
      this.result.bytes -= own.bytes
      throw error
    }
    this.result.files++
    this.report(item.path)
  }

  private async link(item: Item<S>, parent: Item<T>, name: string): Promise<void> {
    await this.target.link(parent, name, await this.source.readlink(item))
    await this.preserve(item, parent, name)
    this.result.files++
  }

  private async preserve(
    { type, mode, times }: Item<S>,
    parent: Item<T>,
    name: string | null,
  ): Promise<void> {
    if (!this.preserves) return
    await this.target.preserve(parent, name, { type, mode: mode & PERMISSIONS, times }).catch(error => {
      throw withChange(error, true)
    })
  }

  private async *counted(item: Item<S>, own: { bytes: number }): AsyncGenerator<FileChunk> {
    for await (const bytes of this.source.bytes(item, this.target.keeps)) {
      this.check()
      yield bytes
      const length = typeof bytes === 'number' ? bytes : bytes.length
      this.result.bytes += length
      own.bytes += length
      this.report(item.path)
    }
  }

  private report(path: string): void {
    const { files, bytes } = this.result
    this.onProgress({ files, bytes, path })
  }

  /** @throws the error that ended the copy, if any */
  private check(): void {
    if (this.running.failure !== null) throw this.running.failure
    if (this.signal?.aborted === true)
      throw new StackError('ERR_CONN_ABORTED', 'the copy was interrupted', { cause: this.signal.reason })
  }
}

/** @throws StackError if a directory would be copied into itself */
function checkDisjoint(item: Item<unknown>, target: Item<unknown>): void {
  if (item.type === 'directory' && item.id === target.id) throw selfCopyError(item)
}

class SelfCopyError extends StackError {}

function selfCopyError({ path }: Item<unknown>): StackError {
  return new SelfCopyError('ERR_BAD_ARGUMENT', `${path} cannot be copied into itself`, {
    hint: 'name a target outside of it',
  })
}
