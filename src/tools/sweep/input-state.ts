/** The things outside the lab file on which a run can depend, and their present states. */
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import { relative, resolve } from 'node:path'

/** Saved, since the thread of a run replaces them. */
const { readdirSync, readFileSync, statSync } = fs
const realpath = fs.realpathSync.native
const { env } = process

/**
 * `path` is a file's content, or else what its path leads to. `list` is a folder's names, and `tree` also those below.
 * `place` is the path of the lab's folder or the working directory. `unknown` is a reason why not all inputs are known.
 */
export type InputKind = 'path' | 'list' | 'tree' | 'variable' | 'place' | 'unknown'

/** Paths are relative to the lab's folder, so that a sweep can go on after its files have moved. */
export type RunInput = readonly [kind: InputKind, name: string, state: string]

export const WORKING_DIRECTORY = 'the working directory'
export const LAB_FOLDER = "the lab's folder"

export const sha256 = (content: string | Buffer): string => createHash('sha256').update(content).digest('hex')

function stateOfPath(kind: InputKind, path: string): string {
  try {
    if (kind !== 'path')
      return sha256(
        readdirSync(path, { recursive: kind === 'tree' })
          .sort()
          .join('\0'),
      )
    // A package manager may point a link at another version, and keep the old one.
    const target = relative(path, realpath(path))
    return `${statSync(path).isFile() ? sha256(readFileSync(path)) : 'no file'} ${target}`.trimEnd()
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? 'unreadable'
  }
}

/** @param directory - the lab's folder */
export function readInput(kind: InputKind, name: string, directory: string): RunInput {
  if (kind === 'unknown') return [kind, name, '']
  if (kind === 'variable') return [kind, name, env[name] === undefined ? 'unset' : sha256(env[name])]
  if (kind === 'place') return [kind, name, name === LAB_FOLDER ? directory : process.cwd()]
  const path = resolve(directory, name)
  return [kind, relative(directory, path) || '.', stateOfPath(kind, path)]
}
