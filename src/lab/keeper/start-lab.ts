/** Starts a lab for a program, such as a test. */
import { randomBytes } from 'node:crypto'
import { dirname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import { parseLab } from '../file/lab-file.ts'
import type { LabMode } from '../topology/topology.ts'
import { LabKeeper } from './client.ts'
import { StartedLab } from './started-lab.ts'

/** Settings that override those of the lab's file. */
export interface StartLabOptions {
  /** Overrides the file's mode. */
  readonly mode?: LabMode
  /** The lab's name. Default: a new one at each call. */
  readonly name?: string
  /** Aborts the start. */
  readonly signal?: AbortSignal
}

/** Starts a lab, and resolves when all its nodes are healthy. */
export async function startLab(
  file: string | URL | object,
  options: StartLabOptions = {},
): Promise<StartedLab> {
  const path = file instanceof URL ? fileURLToPath(file) : typeof file === 'string' ? resolve(file) : null
  const text =
    path === null ? JSON.stringify({ version: 1, name: 'lab', ...(file as object) }) : readTextFile(path)
  const source = { name: path ?? 'the lab', text }
  const name = options.name ?? `lab-${randomBytes(3).toString('hex')}`
  const topology = parseLab(source.name, text, {
    ...options,
    name,
    directory: path ? dirname(path) : resolve(),
  })
  return new StartedLab(topology, await LabKeeper.start({ source, topology }, options.signal))
}
