/** The code of the one job that a thread serves. A task fails unless it has run the code that was submitted. */
import { lstatSync, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { PACKAGE_ROOT } from '../../../../../stack/host/package-path.ts'
import type { PinnedInput, PinnedSpec } from '../job/pinned-spec.ts'
import { type CodeFile, StepKind } from '../mapreduce-types.ts'
import { loadSteps, type VerifiedSteps } from '../steps/load-steps.ts'
import type { JobSteps } from '../task/task.ts'
import { changedError, SubmittedFile } from './file-version.ts'
import { requiredFiles, trackReads } from './loaded-files.ts'

/** Files that the kernel makes up, whose times say nothing. */
const VIRTUAL = /^\/(?:proc|sys|dev)\//
/** Putnext itself is not the job's code: a worker may install or upgrade it after the job was submitted. */
const PUTNEXT_PATHS = ['dist/', 'prebuilds/', 'build/putnext.node', 'package.json'].map(
  path => PACKAGE_ROOT + path,
)

export class ThreadCode {
  private readonly spec: PinnedSpec
  /** Files that were loaded and checked. A later change of them does not reach this thread. */
  private readonly checked = new Set<string>()
  private inputs: Map<string, PinnedInput> | null = null
  private steps: JobSteps | null = null

  constructor(spec: PinnedSpec) {
    this.spec = spec
  }

  /** @throws StackError `ERR_CONFLICT` if a file has changed; as {@link loadSteps} */
  async load(verified: VerifiedSteps | undefined): Promise<JobSteps> {
    if (this.steps !== null) {
      this.check()
      return this.steps
    }
    const read = new Set<string>()
    const stopTracking = trackReads(read)
    try {
      this.steps = await loadSteps(this.spec, verified)
      return this.steps
    } finally {
      stopTracking()
      // Also after a failure, which a half-saved file may have caused.
      for (const file of this.spec.code?.files ?? []) checkFile(file)
      this.checkLoaded([...read, ...requiredFiles()])
    }
  }

  /** Checks the code that tasks load while they run. @throws StackError `ERR_CONFLICT` */
  check(): void {
    const { map, combine, reduce, code } = this.spec
    if ([map, combine, reduce].some(({ kind }) => kind === StepKind.PROGRAM))
      for (const file of code?.files ?? []) checkFile(file)
    this.checkLoaded(requiredFiles())
  }

  private checkLoaded(paths: readonly string[]): void {
    const { code } = this.spec
    const fresh = paths.filter(path => !this.checked.has(path))
    if (code === undefined || fresh.length === 0) return
    // Node loads a module by its real path.
    const known = new Map(code.files.map(file => [realPathOf(file.path), file]))
    for (const path of fresh) {
      const file = known.get(realPathOf(path))
      const input = this.inputAt(path)
      if (file !== undefined) checkFile(file)
      else if (input !== undefined) checkStart(input)
      else if (isNewer(path, code.submittedMs)) throw changedError(path)
      this.checked.add(path)
    }
  }

  private inputAt(path: string): PinnedInput | undefined {
    this.inputs ??= new Map(this.spec.files.map(input => [input.path, input]))
    return this.inputs.get(path)
  }
}

function checkFile(file: CodeFile): void {
  const found = new SubmittedFile(file)
  try {
    found.checkUnchanged()
  } finally {
    found.close()
  }
}

/** A module may read the header of an input, which may have grown since. */
function checkStart(input: PinnedInput): void {
  const found = new SubmittedFile(input)
  try {
    found.read(new Uint8Array(1), 0)
    found.check()
  } finally {
    found.close()
  }
}

/** True if a file changed after `thanMs`. A switched symbolic link in its path counts too. */
function isNewer(path: string, thanMs: number): boolean {
  if (VIRTUAL.test(path) || PUTNEXT_PATHS.some(own => path.startsWith(own))) return false
  try {
    const stats = statSync(path)
    if (!stats.isFile()) return false
    for (let step = path; step !== dirname(step); step = dirname(step)) {
      const own = lstatSync(step)
      if (own.isSymbolicLink() && Math.floor(own.ctimeMs) > thanMs) return true
    }
    return Math.floor(stats.ctimeMs) > thanMs
  } catch {
    // A module may try to read a file that does not exist.
    return false
  }
}

function realPathOf(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    return path
  }
}
