/** The code of the one job that a thread serves. A task fails unless it has run the code that was submitted. */
import fs from 'node:fs'
import { createRequire, syncBuiltinESMExports } from 'node:module'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CODE_URL, distFile } from '../../../../stack/host/package-path.ts'
import type { PinnedSpec } from '../job/pinned-spec.ts'
import { type CodeFile, StepKind } from '../mapreduce-types.ts'
import { loadSteps, type VerifiedSteps } from '../steps/load-steps.ts'
import type { JobSteps } from '../task/task.ts'
import { changedError, SubmittedFile } from './file-version.ts'

/** Files that the kernel makes up, whose times say nothing. */
const VIRTUAL = /^\/(?:proc|sys|dev)\//

export class ThreadCode {
  private readonly spec: PinnedSpec
  private readonly required = createRequire(CODE_URL).cache
  /** Files that were loaded and checked. A later change of them does not reach this thread. */
  private readonly checked = new Set<string>()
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
    const stopNoting = noteReads(read)
    try {
      this.steps = await loadSteps(this.spec, verified)
      return this.steps
    } finally {
      stopNoting()
      // Also after a failure, which a half-saved file may have caused.
      for (const file of this.spec.code?.files ?? []) checkFile(file)
      this.checkLoaded([...read, ...Object.keys(this.required)])
    }
  }

  /** Checks the code that tasks load while they run. @throws StackError `ERR_CONFLICT` */
  check(): void {
    const { map, combine, reduce, code } = this.spec
    if ([map, combine, reduce].some(({ kind }) => kind === StepKind.PROGRAM))
      for (const file of code?.files ?? []) checkFile(file)
    this.checkLoaded(Object.keys(this.required))
  }

  private checkLoaded(paths: readonly string[]): void {
    const { code } = this.spec
    const fresh = paths.filter(path => !this.checked.has(path))
    if (code === undefined || fresh.length === 0) return
    // Node loads a module by its real path.
    const known = new Map(code.files.map(file => [realPathOf(file.path), file]))
    for (const path of fresh) {
      const file = known.get(realPathOf(path))
      if (file !== undefined) checkFile(file)
      else if (isNewer(path, code.submittedMs)) throw changedError(path)
      this.checked.add(path)
    }
  }
}

function checkFile(file: CodeFile): void {
  const found = new SubmittedFile(file)
  try {
    found.checkWhole()
  } finally {
    found.close()
  }
}

function isNewer(path: string, thanMs: number): boolean {
  if (VIRTUAL.test(path) || path.startsWith(distFile(''))) return false
  try {
    const stats = fs.statSync(path)
    return stats.isFile() && Math.floor(stats.ctimeMs) > thanMs
  } catch {
    // A module may try to read a file that does not exist.
    return false
  }
}

function realPathOf(path: string): string {
  try {
    return fs.realpathSync(path)
  } catch {
    return path
  }
}

type FileCalls = Record<string, (path: unknown, ...rest: unknown[]) => unknown>

/**
 * Notes the files that are opened for reading. Node's module loaders use these calls too.
 * @returns a function that stops it
 */
function noteReads(paths: Set<string>): () => void {
  let isNoting = true
  const wrap = (calls: FileCalls, name: string): void => {
    const call = calls[name]!
    calls[name] = (path, ...rest) => {
      const [flags = 'r'] = rest
      const isRead = name.startsWith('read') || flags === 'r' || flags === fs.constants.O_RDONLY
      if (isNoting && isRead && typeof path === 'string') paths.add(resolve(path))
      if (isNoting && isRead && path instanceof URL) paths.add(fileURLToPath(path))
      return call(path, ...rest)
    }
    // `util.promisify` and others look at the properties of these functions.
    Object.setPrototypeOf(calls[name], call)
  }
  for (const name of ['readFileSync', 'readFile', 'openSync', 'open']) wrap(fs as unknown as FileCalls, name)
  for (const name of ['readFile', 'open']) wrap(fs.promises as unknown as FileCalls, name)
  syncBuiltinESMExports()
  return () => {
    isNoting = false
  }
}
