/** Runs tasks on this host's threads and files. */

import { appendFile, open, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { CodeGate, VerifiedModule } from '../../../../../node/base/code-source.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { availableCpus } from '../../../../../stack/host/process/resource-limits.ts'
import { type JobSpec, StepKind } from '../mapreduce-types.ts'
import type { VerifiedSteps } from '../steps/load-steps.ts'
import type { DraftPart, MapOutput, MapWork, ReduceWork, TaskBackend } from '../task-backend.ts'
import { makeFolder, publishFolder } from './output.ts'
import { Threads } from './threads.ts'

export class HostTaskBackend implements TaskBackend {
  readonly slots: number
  private readonly threads: Threads
  private readonly directory: string
  private readonly signedCode: CodeGate | null

  /** @param directory - for intermediate data between map and reduce; private to this worker */
  constructor(directory: string, slots = availableCpus(), signedCode: CodeGate | null = null) {
    this.signedCode = signedCode
    this.directory = directory
    this.slots = slots
    this.threads = new Threads(slots)
  }

  prepare(): void {
    this.threads.prepare()
  }

  private scratchPath(name: string): string {
    return join(this.directory, name)
  }

  /** The verified modules of a job's steps; undefined if the node runs unsigned code. @throws StackError `ERR_ACCESS` */
  private async verified({ map, combine, reduce }: JobSpec): Promise<VerifiedSteps | undefined> {
    if (this.signedCode === null) return undefined
    const modules = new Map<string, VerifiedModule>()
    for (const { kind, what: label } of [map, combine, reduce]) {
      if (kind === StepKind.PROGRAM)
        throw new StackError(
          'ERR_ACCESS',
          `this node runs only signed code, and the command "${label}" cannot be verified: write the step as a module, and sign that`,
        )
      if (kind === StepKind.MODULE && !modules.has(label))
        modules.set(label, await this.signedCode.admitModule(label))
    }
    return modules
  }

  async map({ spec, file, start, end, skip, isLast, destination, ...watch }: MapWork): Promise<MapOutput> {
    const path = spec.reduces === 0 ? destination : this.scratchPath(destination)
    const verified = await this.verified(spec)
    return this.threads.run(
      { kind: 'map', spec, verified, file, start, end, skip, isLast, into: path },
      watch,
    )
  }

  async reduce({ spec, runs, skip, isLast, into, ...watch }: ReduceWork): Promise<{ readonly size: number }> {
    const own = runs.map(({ name, offset, size }) => ({ name: this.scratchPath(name), offset, size }))
    const verified = await this.verified(spec)
    return this.threads.run({ kind: 'reduce', spec, verified, runs: own, skip, isLast, into }, watch)
  }

  async read(name: string, offset: number, size: number): Promise<Uint8Array> {
    await using file = await open(this.scratchPath(name), 'r')
    const bytes = Buffer.allocUnsafe(size)
    const { bytesRead } = await file.read(bytes, 0, size, offset)
    if (bytesRead === size) return bytes
    throw new StackError('ERR_DAMAGED', `${name} is shorter than it was`)
  }

  async append(name: string, bytes: Uint8Array): Promise<void> {
    await appendFile(this.scratchPath(name), bytes)
  }

  async remove(prefix: string): Promise<void> {
    const names = await readdir(this.directory).catch(() => [])
    await Promise.all(
      names.filter(name => name.startsWith(prefix)).map(name => rm(this.scratchPath(name), { force: true })),
    )
  }

  release(job: string): Promise<void> {
    return this.threads.release(job)
  }

  beginOutput(draft: string): Promise<void> {
    return makeFolder(draft)
  }

  publish(draft: string, output: string, parts: readonly DraftPart[]): Promise<void> {
    return publishFolder(draft, output, parts)
  }

  async discard(draft: string): Promise<void> {
    await rm(draft, { recursive: true, force: true })
  }

  async close(): Promise<void> {
    await this.threads.close()
    await rm(this.directory, { recursive: true, force: true })
  }
}
