/**
 * The files of one task. Their errors pass through the user's functions, which may catch them or make them look like a
 * bad record. So the first one is kept here, and decides the task's outcome.
 */
import { rmSync } from 'node:fs'
import { StackError } from '../../../../../stack/base/errors.ts'
import type { PinnedInput } from '../job/pinned-spec.ts'
import { isCompressed } from '../job/splits.ts'
import type { BytesSource, Sink } from '../task/bytes-source.ts'
import type { RunLocation } from '../task/task.ts'
import { asUtf8, detectUtf16 } from '../task/wide-input.ts'
import { WorkerTrouble } from '../worker-fault.ts'
import { SubmittedFile } from './file-version.ts'
import { FileSink, HostFileSource } from './files.ts'

interface InputPart {
  readonly input: BytesSource
  readonly start: number
  readonly end: number
}

export class TaskFiles {
  private readonly outputPath: string
  private readonly isScratch: boolean
  private readonly sources = new Map<string, BytesSource>()
  private input: SubmittedFile | null = null
  private output: FileSink | null = null
  private failure: unknown = null

  /** @param isScratch - whether `into` lies on the worker's own disk */
  constructor(into: string, isScratch: boolean) {
    this.outputPath = into
    this.isScratch = isScratch
  }

  /** @param isOwn - whether an error of the system is the worker's problem */
  private recordFailure(error: unknown, isOwn: boolean): never {
    const isWorkerFault = isOwn && (error as NodeJS.ErrnoException).syscall !== undefined
    this.failure ??= isWorkerFault ? new WorkerTrouble(error) : error
    throw this.failure
  }

  private guarded<T>(isOwn: boolean, action: () => T): T {
    try {
      return action()
    } catch (error) {
      return this.recordFailure(error, isOwn)
    }
  }

  openOutput(): Sink {
    const output = this.guarded(this.isScratch, () => new FileSink(this.outputPath))
    this.output = output
    return { write: bytes => this.guarded(this.isScratch, () => output.write(bytes)) }
  }

  /** Opens a split of an input, unpacked and in UTF-8. */
  async openInput(
    file: PinnedInput,
    start: number,
    end: number,
    onProgress: (bytes: number) => void,
  ): Promise<InputPart> {
    this.input = new SubmittedFile(file)
    this.sources.set('input', this.input)
    let part: InputPart = { input: this.input, start, end }
    const whole = (name: string, input: BytesSource): InputPart => {
      this.sources.set(name, input)
      return { input, start: 0, end: input.size }
    }
    try {
      if (isCompressed(file)) {
        const { gunzipSource } = await import('../task/gzip-input.ts')
        part = whole(
          'unpacked',
          await gunzipSource(this.input, file.path, `${this.outputPath}.unpacked`, onProgress),
        )
      }
      const encoding = detectUtf16(part.input)
      if (encoding === null) return part
      // A UTF-16 file is not split: its first task reads all of it, and the others read nothing.
      if (part.start > 0) return { ...part, start: part.input.size, end: part.input.size }
      return whole('utf8', asUtf8(part.input, file.path, encoding, `${this.outputPath}.utf8`, onProgress))
    } catch (error) {
      return this.recordFailure(error, this.isScratch)
    }
  }

  /** Opens sorted lines that a map task has written. */
  openRun(name: string, offset: number, size: number): RunLocation {
    const file = this.sources.get(name) ?? this.guarded(true, () => new HostFileSource(name))
    this.sources.set(name, file)
    const readWhole = (into: Uint8Array, position: number): number => {
      const count = file.read(into, position)
      if (count === 0)
        throw new WorkerTrouble(new StackError('ERR_DAMAGED', `${name} is shorter than it was`))
      return count
    }
    const read: BytesSource['read'] = (into, position) => this.guarded(true, () => readWhole(into, position))
    return { source: { size: file.size, read, close: () => {} }, offset, size }
  }

  /** @throws if the input has changed, or a file has failed */
  check(): void {
    this.input?.check()
    if (this.failure !== null) throw this.failure
  }

  /** @param isDurable - whether to fsync the output first */
  closeOutput(isDurable: boolean): void {
    const { output } = this
    this.output = null
    this.guarded(this.isScratch, () => output?.close(isDurable))
  }

  /** Deletes the partial output: on a full disk, the next attempt needs the space. */
  discardOutput(): void {
    try {
      rmSync(this.outputPath, { force: true })
      this.closeOutput(false)
    } catch {
      // The task has failed already, and reports its first error.
    }
  }

  closeInputs(): void {
    for (const source of this.sources.values()) source.close()
  }
}
