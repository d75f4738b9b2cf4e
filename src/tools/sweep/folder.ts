/**
 * The folder of a sweep: its record, and a journal with a line for each finished run, from which it resumes. The single
 * flows of a run can be many, so they are compressed into a second file, and the line only has their place.
 */
import {
  appendFileSync,
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
} from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { StackError } from '../../stack/base/errors.ts'
import { lockFile } from '../../stack/host/file/lock.ts'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import { replaceFile, writeError } from '../../stack/host/file/write-file.ts'
import { tryShim } from '../../stack/host/shim.ts'
import type { SingleFlows } from './rows.ts'
import type { FlowsExtent, SweepRun } from './verdicts.ts'

export const RECORD_VERSION = 1
const FLOWS_FILE = 'runs-flows.gz'
/** The versions of the formats that a folder of 0.5.0 does not have. */
export const FORMATS: Readonly<Record<string, number>> = {
  'flows.csv': 1,
  'links.csv': 1,
  'totals.csv': 1,
  [FLOWS_FILE]: 1,
}

/** The content of `sweep.json`: all that decides the results. */
export interface SweepRecord {
  readonly version: number
  readonly formats: Readonly<Record<string, number>>
  readonly putnext: string
  /** Hash of Putnext's compiled files. */
  readonly build?: string
  readonly node: string
  readonly kernel: string
  readonly mode: string
  readonly seeds: string
  readonly values: readonly (readonly [name: string, values: readonly string[]])[]
  readonly files: Readonly<Record<string, string>>
  readonly labs: string
}

const FIELD_NAMES: Readonly<Record<keyof SweepRecord, string>> = {
  version: 'the version of the format',
  putnext: 'the version of Putnext',
  build: 'the build of Putnext',
  formats: 'the version of a format',
  node: 'the version of Node',
  kernel: 'the version of the kernel',
  mode: 'the mode',
  seeds: '--seeds',
  values: '--set',
  files: 'a file',
  labs: 'a trace or another file that the lab names',
}

export function tryParseJson<T>(text: string): T | null {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

/** @returns the first difference, for a message; null if there is none */
function firstDifference(old: Partial<SweepRecord>, record: SweepRecord): string | null {
  const fields = Object.keys(FIELD_NAMES) as (keyof SweepRecord)[]
  const field = fields.find(key => JSON.stringify(old[key]) !== JSON.stringify(record[key]))
  if (field === undefined) return null
  const file = Object.keys(record.files).find(path => old.files?.[path] !== record.files[path])
  return (field === 'files' && file) || FIELD_NAMES[field]
}

export function refuseFolder(path: string, problem: string): never {
  throw new StackError('ERR_BAD_ARGUMENT', `${path} ${problem}`, {
    hint: 'name another folder with -o, or remove this one to start again',
  })
}

function claim(path: string, record: SweepRecord): void {
  const refuse = (problem: string): never => refuseFolder(path, problem)
  const file = join(path, 'sweep.json')
  if (existsSync(file)) {
    const old = tryParseJson<Partial<SweepRecord>>(readTextFile(file)) ?? refuse('has a damaged sweep.json')
    const difference = firstDifference({ formats: record.formats, ...old }, record)
    if (difference !== null) refuse(`has the results of another sweep: ${difference} has changed`)
    return
  }
  const foreign = ['runs.jsonl', 'results.csv', 'index.html', 'inputs.json', ...Object.keys(FORMATS)].find(
    name => existsSync(join(path, name)),
  )
  if (foreign !== undefined) refuse(`has a file ${foreign}, but no sweep.json`)
  replaceFile(file, `${JSON.stringify(record, null, 2)}\n`)
}

export class SweepFolder {
  readonly path: string
  finished = 0
  private readonly lock: FileHandle
  private readonly journalPath: string
  private journal: number
  /** Place of each run's line in the journal, in bytes. The rows stay on disk, so that memory does not grow. */
  private readonly offsets: Float64Array
  private readonly lengths: Uint32Array
  private size = 0
  private flowsFile: number | null = null

  /** @throws StackError if the folder has other results, or another sweep is using it */
  static async open(path: string, record: SweepRecord, runs: number): Promise<SweepFolder> {
    try {
      mkdirSync(path, { recursive: true })
    } catch (error) {
      throw writeError(path, error)
    }
    const lock = await lockFile(join(path, '.lock'), 0o666, tryShim()).catch(error => {
      if (error.code !== 'ERR_BUSY') throw error
      throw new StackError('ERR_BUSY', `another sweep is writing to ${path}`, { hint: 'wait until it ends' })
    })
    try {
      claim(path, record)
      const folder = new SweepFolder(path, lock, runs)
      await folder.recover()
      return folder
    } catch (error) {
      await lock.close()
      throw error
    }
  }

  private constructor(path: string, lock: FileHandle, runs: number) {
    this.path = path
    this.lock = lock
    this.journalPath = join(path, 'runs.jsonl')
    this.journal = openSync(this.journalPath, 'a+')
    this.offsets = new Float64Array(runs)
    this.lengths = new Uint32Array(runs)
  }

  /** A kill may have torn the last line. The journal is cut there, and that run is repeated. */
  private async recover(): Promise<void> {
    const file = await open(this.journalPath)
    const { size } = await file.stat()
    for await (const line of file.readLines()) {
      const run = tryParseJson<{ run: number }>(line)?.run ?? -1
      const length = Buffer.byteLength(line) + 1
      if (this.lengths[run] !== 0 || this.size + length > size) break
      this.index(run, length)
    }
    await file.close()
    ftruncateSync(this.journal, this.size)
  }

  private index(run: number, length: number): void {
    this.offsets[run] = this.size
    this.lengths[run] = length
    this.size += length
    this.finished++
  }

  has(run: number): boolean {
    return this.lengths[run] !== 0
  }

  private openFlows(): number {
    this.flowsFile ??= openSync(join(this.path, FLOWS_FILE), 'a+')
    return this.flowsFile
  }

  /** The bytes that a killed sweep has left stay in the file, where no line refers to them. */
  private addFlows(flows: readonly SingleFlows[]): FlowsExtent {
    const bytes = gzipSync(`${JSON.stringify(flows)}\n`, { level: 1 })
    try {
      const { size } = fstatSync(this.openFlows())
      appendFileSync(this.openFlows(), bytes)
      return [size, bytes.length]
    } catch (error) {
      throw writeError(join(this.path, FLOWS_FILE), error)
    }
  }

  /** @throws StackError `ERR_BAD_ARGUMENT` if their file was damaged or removed */
  flowsAt([offset, length]: FlowsExtent): SingleFlows[] {
    const bytes = Buffer.alloc(length)
    try {
      readSync(this.openFlows(), bytes, 0, length, offset)
      return JSON.parse(gunzipSync(bytes).toString())
    } catch (cause) {
      throw new StackError('ERR_BAD_ARGUMENT', `${join(this.path, FLOWS_FILE)} is damaged or missing`, {
        hint: 'name another folder with -o, or remove this one to start again',
        cause,
      })
    }
  }

  add(run: number, result: SweepRun, flows: readonly SingleFlows[] = []): void {
    const flowsAt = flows.length > 0 ? this.addFlows(flows) : undefined
    const line = Buffer.from(`${JSON.stringify({ run, ...result, flowsAt })}\n`)
    try {
      appendFileSync(this.journal, line)
    } catch (error) {
      throw writeError(this.journalPath, error)
    }
    this.index(run, line.length)
  }

  /** Replaces each finished run, all at once. The file of single flows is emptied if no run refers to it any more. */
  rewrite(change: (run: SweepRun) => SweepRun): void {
    const draft = `${this.journalPath}.tmp`
    const lengths: number[] = []
    let hasFlows = false
    let file: number | null = null
    try {
      rmSync(draft, { force: true })
      file = openSync(draft, 'ax+')
      for (const run of this.runs().map(change)) {
        const line = Buffer.from(`${JSON.stringify(run)}\n`)
        appendFileSync(file, line)
        lengths.push(line.length)
        hasFlows ||= run.flowsAt !== undefined
      }
      fsyncSync(file)
      renameSync(draft, this.journalPath)
    } catch (error) {
      if (file !== null) closeSync(file)
      rmSync(draft, { force: true })
      throw writeError(this.journalPath, error)
    }
    closeSync(this.journal)
    this.journal = file
    this.size = this.finished = 0
    for (const run of this.lengths.keys()) if (this.has(run)) this.index(run, lengths[this.finished]!)
    if (!hasFlows && existsSync(join(this.path, FLOWS_FILE))) ftruncateSync(this.openFlows(), 0)
  }

  /** The finished runs, in the order of the plan. */
  *runs(): Generator<SweepRun> {
    for (const [run, length] of this.lengths.entries()) {
      if (length === 0) continue
      const line = Buffer.allocUnsafe(length)
      readSync(this.journal, line, 0, length, this.offsets[run]!)
      yield JSON.parse(line.toString())
    }
  }

  async close(): Promise<void> {
    closeSync(this.journal)
    if (this.flowsFile !== null) closeSync(this.flowsFile)
    await this.lock.close()
  }
}
