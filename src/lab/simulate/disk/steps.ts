/** Splits the calls that write a whole file or tree at once, so that a fault can fall between their steps. */
import fs from 'node:fs'
import type { ProgramIncarnation } from '../incarnation.ts'
import { fsBinding } from '../internals.ts'
import type { Patches, Untyped } from '../patches.ts'

const { copyFileSync, statSync, truncateSync } = fs
const { open } = fs.promises

/** The arguments of the `writeFile` that is being called. */
let pendingWrite: { path: Untyped; data: Untyped; options: Untyped } | undefined

export function patchFileSteps(patches: Patches): void {
  patches.swap(fsBinding.calls, 'writeFileUtf8', (_, args, original) => {
    const [path, text, flags, mode] = args
    if (typeof path === 'number') return original(...args)
    const fd = fsBinding.calls.open(path, flags, mode)
    try {
      return original(fd, text, flags, mode)
    } finally {
      fsBinding.calls.close(fd)
    }
  })
  // Early releases of Node 26 take these steps themselves.
  if (!('WriteFileJob' in fsBinding.calls)) return
  for (const [owner, name, flag] of [
    [fs, 'writeFile', 'w'],
    [fs.promises, 'writeFile', 'w'],
    [fs.promises, 'appendFile', 'a'],
  ] as const)
    patches.swap(owner, name, (_, args, original) => {
      const [path, data, given] = args
      const options = typeof given === 'string' ? { encoding: given } : given
      pendingWrite = { path, data, options: { ...options, flag: options?.flag || flag } }
      try {
        return original(...args)
      } finally {
        pendingWrite = undefined
      }
    })
  // With a filter, Node copies a tree file by file.
  for (const owner of [fs, fs.promises])
    patches.swap(owner, 'cp', (_, args, original) => {
      const [from, to, ...rest] = args
      const options = typeof rest[0] === 'function' ? {} : rest.shift()
      return original(from, to, { ...options, filter: options?.filter ?? (() => true) }, ...rest)
    })
}

/** Does the work of the job with which Node opens, writes and closes a file. @returns false for other jobs */
export function writeInSteps(
  incarnation: ProgramIncarnation,
  job: object,
  done: (error: unknown) => void,
): boolean {
  if (job.constructor.name !== 'WriteFileJob') return false
  if (pendingWrite === undefined) {
    const problem = "it calls a writeFile from before simulate(). Import it in the host's files"
    if (incarnation.hasWorkTime) incarnation.fail(new Error(problem))
    else incarnation.owner.disks?.noteUntracked(incarnation.name, problem)
    return false
  }
  const { path, data, options } = pendingWrite
  const write = async (): Promise<void> => {
    const file = await open(path, options.flag, options.mode)
    await file.writeFile(data, options.encoding).finally(() => file.close())
  }
  write().then(
    () => process.nextTick(done, null),
    error => process.nextTick(done, error),
  )
  return true
}

/**
 * Leaves a part of the copy if the incarnation ends while `copyFile` takes its time.
 * @returns a function that cancels this
 */
export function copyPartAtEnd(incarnation: ProgramIncarnation, [from, to, mode]: Untyped[]): () => void {
  return incarnation.onEnd(() => {
    try {
      const source = statSync(from)
      if (source.ino === statSync(to, { throwIfNoEntry: false })?.ino) return
      copyFileSync(from, to, mode)
      truncateSync(to, incarnation.random.below(source.size + 1))
    } catch {
      // The program's call would have failed too.
    }
  })
}
