/**
 * Copies the machines' logs to the launcher while the lab runs, because a machine that has died cannot be asked. If the
 * lab ends by itself, the machines that still answer are asked once more.
 *
 * The copies are made once a second, and kept as `.logs-LAB` in the state directory.
 */
import {
  appendFileSync,
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'
import { FABRIC } from '../topology/topology.ts'

/** Most bytes of one log in one copy, so that a node that floods its log does not load the real network. */
export const LOG_CHUNK_BYTES = 16 * 1_024
/** Bytes at the end of a log that the launcher keeps. Its file grows to twice as many before it is cut. */
export const LOG_TAIL_BYTES = 256 * 1_024

/** The new bytes of each log in base64, by the file's name. */
export type LogChunks = Readonly<Record<string, string>>

const GAP = Buffer.from('\n[putnext: a part of this log was not kept]\n')

/** The agent's side. */
export class LogFollower {
  private readonly folder: string
  private readonly positions = new Map<string, number>()

  constructor(folder: string) {
    this.folder = folder
  }

  next(): LogChunks {
    const chunks: Record<string, string> = {}
    for (const file of readdirSync(this.folder).filter(name => name.endsWith('.log'))) {
      const path = join(this.folder, file)
      const [{ size }, position] = [statSync(path), this.positions.get(file) ?? 0]
      this.positions.set(file, size)
      if (size <= position) continue
      const bytes = Buffer.alloc(Math.min(size - position, LOG_CHUNK_BYTES))
      const fd = openSync(path, 'r')
      readSync(fd, bytes, 0, bytes.length, size - bytes.length)
      closeSync(fd)
      chunks[file] = Buffer.concat(bytes.length < size - position ? [GAP, bytes] : [bytes]).toString('base64')
    }
    return chunks
  }
}

/** The launcher's side. Each machine has logs of the fabric, so these get the machine's number. */
export function saveLogChunks(folder: string, machine: number, chunks: LogChunks): void {
  for (const [file, base64] of Object.entries(chunks)) {
    const name = file.startsWith(`${FABRIC}.`) ? file.replace(/log$/, `${machine + 1}.log`) : file
    const path = join(folder, basename(name))
    // Without `recursive`, this cannot bring back the folder of a lab that was removed.
    if (statSync(folder, { throwIfNoEntry: false }) === undefined) mkdirSync(folder, { mode: 0o700 })
    appendFileSync(path, Buffer.from(base64, 'base64'))
    if (statSync(path).size > 2 * LOG_TAIL_BYTES)
      writeFileSync(path, Buffer.concat([GAP, readFileSync(path).subarray(-LOG_TAIL_BYTES)]))
  }
}
