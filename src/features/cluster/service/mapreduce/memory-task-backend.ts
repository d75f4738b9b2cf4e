/** Workers of simulated nodes: files in memory, and tasks that take virtual time. */

import type { LeaseTime } from '../../../../distributed/store/lease/lease.ts'
import { delay } from '../../../../stack/base/delay.ts'
import type { Random } from '../../../../stack/base/prng.ts'
import { MemorySource, type Sink } from './task/bytes-source.ts'
import { type JobSteps, runMap, runReduce } from './task/task.ts'
import type { DraftPart, MapOutput, MapWork, ReduceWork, TaskBackend } from './task-backend.ts'

/** The files that all nodes see: inputs, drafts and outputs. */
export class SharedFolder {
  readonly inputs = new Map<string, Buffer>()
  readonly drafts = new Map<string, Map<string, Buffer>>()
  readonly outputs = new Map<string, Map<string, Buffer>>()
}

export class MemorySink implements Sink {
  private readonly written: Buffer[] = []

  write(bytes: Uint8Array): void {
    this.written.push(Buffer.from(bytes))
  }

  get all(): Buffer {
    return Buffer.concat(this.written)
  }
}

export class MemoryTaskBackend implements TaskBackend {
  readonly slots = 2
  protected readonly files = new Map<string, Buffer>()
  protected readonly shared: SharedFolder
  private readonly steps: JobSteps
  protected readonly time: LeaseTime
  private readonly random: Random
  private readonly taskMs: number

  constructor(shared: SharedFolder, steps: JobSteps, time: LeaseTime, random: Random, taskMs: number) {
    this.shared = shared
    this.steps = steps
    this.time = time
    this.random = random
    this.taskMs = taskMs
  }

  /** Lets the time of one task pass. @param slowness - factor of that time */
  protected async work(
    signal: AbortSignal,
    onProgress: (bytes: number) => void,
    slowness = 1,
  ): Promise<void> {
    for (let left = this.taskMs * slowness * (0.5 + this.random.unit()); left > 0; left -= 100) {
      await delay(this.time, 100)
      signal.throwIfAborted()
      onProgress(1)
    }
  }

  private write(path: string, bytes: Buffer): void {
    const [folder, name] = [path.slice(0, path.lastIndexOf('/')), path.slice(path.lastIndexOf('/') + 1)]
    const draft = this.shared.drafts.get(folder)
    if (draft === undefined) throw new Error(`${folder} is not there`)
    draft.set(name, bytes)
  }

  async map({ spec, file, start, end, skip, destination, signal, onProgress }: MapWork): Promise<MapOutput> {
    await this.work(signal, onProgress)
    const { path, input } = spec.files[file]!
    const sink = new MemorySink()
    const origin = { file: path, input }
    const source = new MemorySource(this.shared.inputs.get(path)!)
    const result = await runMap(
      this.steps,
      { input: source, start, end, origin, reduces: spec.reduces, skip },
      sink,
    )
    if (spec.reduces === 0) this.write(destination, sink.all)
    else this.files.set(destination, sink.all)
    return result
  }

  async reduce({ runs, skip, into, signal, onProgress }: ReduceWork): Promise<{ size: number }> {
    await this.work(signal, onProgress)
    const sink = new MemorySink()
    const sources = runs.map(({ name, ...location }) => ({
      source: new MemorySource(this.files.get(name)!),
      ...location,
    }))
    const result = await runReduce(this.steps, sources, skip, sink)
    this.write(into, sink.all)
    return result
  }

  async read(name: string, offset: number, size: number): Promise<Uint8Array> {
    return this.files.get(name)!.subarray(offset, offset + size)
  }

  async append(name: string, bytes: Uint8Array): Promise<void> {
    this.files.set(name, Buffer.concat([this.files.get(name) ?? Buffer.alloc(0), bytes]))
  }

  async remove(prefix: string): Promise<void> {
    for (const name of this.files.keys()) if (name.startsWith(prefix)) this.files.delete(name)
  }

  async release(): Promise<void> {}

  async beginOutput(draft: string): Promise<void> {
    if (!this.shared.drafts.has(draft)) this.shared.drafts.set(draft, new Map())
  }

  async publish(draft: string, output: string, parts: readonly DraftPart[]): Promise<void> {
    const written = this.shared.drafts.get(draft)
    if (written === undefined && this.shared.outputs.has(output)) return
    const found = parts.map(([from, to, size]) => {
      const bytes = written?.get(from)
      if (bytes === undefined || bytes.length !== (size ?? bytes.length))
        throw new Error(`${to} is missing or cut off in ${draft}`)
      return [to, bytes] as const
    })
    this.shared.outputs.set(output, new Map(found))
    this.shared.drafts.delete(draft)
  }

  async discard(draft: string): Promise<void> {
    this.shared.drafts.delete(draft)
  }
}
