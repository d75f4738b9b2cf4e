/**
 * A job whose tasks find everything in a folder shared by all machines. For batch engines, which start each task as a
 * separate program.
 */
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { XdrBytes } from '../../../../../distributed/rpc/xdr/bytes.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { replaceFile } from '../../../../../stack/host/file/write-file.ts'
import { publishFolder } from '../host/output.ts'
import type { ThreadTask } from '../host/thread.ts'
import { Threads } from '../host/threads.ts'
import { type JobSpec, jobSpecXdr, mapIndexXdr, storedSourcesXdr } from '../mapreduce-types.ts'
import type { StuckAt } from '../steps/current-record.ts'
import { RecordFailure } from '../steps/record-failure.ts'
import type { MapResult, ReduceResult } from '../task/task.ts'
import { partName } from './job-keys.ts'
import { sourcesOf, withSources } from './pinned-spec.ts'
import { computeSplits } from './splits.ts'

const SPEC = 'spec'
const SOURCES = 'sources'
const OUTPUT = 'output'
/** File that exists once this job has published its output. */
const ENDED = 'ended'
const SIZE_VERSION = 1

export class FolderJob {
  readonly spec: JobSpec
  /** Warnings of the tasks that this object has run. */
  readonly warnings = new Set<string>()
  private readonly folder: string
  private readonly xdr = new XdrBytes()

  private constructor(folder: string, spec: JobSpec) {
    this.folder = folder
    this.spec = spec
  }

  static make(folder: string, spec: JobSpec): FolderJob {
    mkdirSync(join(folder, OUTPUT), { recursive: true })
    const job = new FolderJob(folder, spec)
    const sources = sourcesOf(spec)
    if (sources !== null)
      replaceFile(join(folder, SOURCES), job.xdr.encode(storedSourcesXdr, { format: 1, sources }))
    replaceFile(join(folder, SPEC), job.xdr.encode(jobSpecXdr, spec))
    return job
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  static open(folder: string): FolderJob {
    const path = join(folder, SPEC)
    if (!existsSync(path)) throw new StackError('ERR_NOT_FOUND', `${folder} has no job`)
    const xdr = new XdrBytes()
    const ofSources = join(folder, SOURCES)
    const sources = existsSync(ofSources)
      ? xdr.decode(storedSourcesXdr, readFileSync(ofSources)).sources
      : null
    return new FolderJob(folder, withSources(xdr.decode(jobSpecXdr, readFileSync(path)), sources))
  }

  /** True if this job has published its output. The output folder is no proof, because another job may have made it. */
  get hasEnded(): boolean {
    return existsSync(join(this.folder, ENDED))
  }

  private sizeFile(task: number): string {
    return join(this.folder, `${partName(task)}.size`)
  }

  private recordSize(task: number, size: number): void {
    replaceFile(this.sizeFile(task), JSON.stringify({ version: SIZE_VERSION, size }))
  }

  /** @returns the bytes of a task's output; undefined for a task of 0.5.0, which has recorded none */
  private recordedSize(task: number): number | undefined {
    const path = this.sizeFile(task)
    if (!existsSync(path)) return undefined
    const { version, size } = JSON.parse(readFileSync(path, 'utf8'))
    if (version === SIZE_VERSION) return size
    throw new StackError('ERR_NOT_SUPPORTED', `${path} is from a newer release`, {
      hint: 'install the same release of Putnext on all machines',
    })
  }

  get maps(): number {
    return computeSplits(this.spec.files, this.spec.maps).length
  }

  /**
   * Runs a map task. Its output gets its final name only when complete, so a duplicate that runs by mistake is
   * harmless.
   * @param attempt - a name unique to this attempt
   * @param isLast - whether to search for the line at which a program fails
   */
  async map(task: number, attempt: string, isLast: boolean): Promise<void> {
    const { spec } = this
    const split = computeSplits(spec.files, spec.maps)[task]
    if (split === undefined) throw new StackError('ERR_BAD_ARGUMENT', `there is no map task ${task}`)
    const isOutput = spec.reduces === 0
    const name = isOutput ? join(OUTPUT, partName(task)) : `map-${task}`
    const draft = join(this.folder, `draft-${attempt}`)
    const order = { kind: 'map', spec, ...split, skip: [], isLast, into: draft, isShared: true } as const
    const { parts, size } = await this.run<MapResult>(order)
    if (isOutput) this.recordSize(task, size)
    else replaceFile(join(this.folder, `${name}.index`), this.xdr.encode(mapIndexXdr, { parts }))
    renameSync(draft, join(this.folder, name))
  }

  async reduce(task: number, attempt: string, isLast: boolean): Promise<void> {
    const { spec, folder } = this
    if (!(Number.isInteger(task) && task >= 0 && task < spec.reduces))
      throw new StackError('ERR_BAD_ARGUMENT', `there is no reduce task ${task}`)
    const runs = Array.from({ length: this.maps }, (_, map) => {
      const name = join(folder, `map-${map}`)
      const { parts } = this.xdr.decode(mapIndexXdr, readFileSync(join(folder, `map-${map}.index`)))
      return parts
        .filter(({ partition }) => partition === task)
        .map(({ offset, size }) => ({ name, offset, size }))
    })
    const draft = join(folder, `draft-${attempt}`)
    const { size } = await this.run<ReduceResult>({
      kind: 'reduce',
      spec,
      runs: runs.flat(),
      skip: [],
      isLast,
      into: draft,
    })
    this.recordSize(task, size)
    renameSync(draft, join(folder, OUTPUT, partName(task)))
  }

  /** @throws StackError `ERR_TIMED_OUT` if the task makes no progress within the job's timeout */
  private async run<T>(task: ThreadTask): Promise<T> {
    const { timeoutMs } = this.spec
    const hung = new AbortController()
    let stuck: StuckAt | null = null
    const giveUp = (): void => {
      const range = typeof stuck === 'string' ? `; ${stuck}` : ''
      const error = new StackError('ERR_TIMED_OUT', `no progress for ${timeoutMs / 1_000} s${range}`)
      hung.abort(
        stuck instanceof RecordFailure ? new RecordFailure(stuck.position, stuck.text, error) : error,
      )
    }
    const onStuck = (at: StuckAt | null): void => {
      stuck = at
    }
    const timer = setTimeout(giveUp, timeoutMs)
    const threads = new Threads()
    try {
      return await threads.run<T>(task, {
        job: this.folder,
        signal: hung.signal,
        onWarning: text => void this.warnings.add(text),
        onProgress: () => void timer.refresh(),
        onStuck,
      })
    } finally {
      clearTimeout(timer)
      await threads.close()
    }
  }

  /** Publishes the job's output. */
  async end(): Promise<void> {
    const count = this.spec.reduces === 0 ? this.maps : this.spec.reduces
    const parts = Array.from(
      { length: count },
      (_, task) => [partName(task), partName(task), this.recordedSize(task)] as const,
    )
    await publishFolder(join(this.folder, OUTPUT), this.spec.output, parts)
    replaceFile(join(this.folder, ENDED), '')
  }
}
