/**
 * The names of the flows on kernel hosts. The command that plays them writes this file, and those that watch the lab
 * read it, since the kernel has no place for a name.
 */
import { appendFileSync, closeSync, fstatSync, openSync, readSync, renameSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { attempt, unless } from '../../node/base/attempt.ts'
import { ConnectionLabels, type NamedEnd } from '../../node/base/connection-names.ts'
import type { LabDirectory } from './lab-directory.ts'

/** A larger file is replaced by an empty one. */
const FILE_BYTES_MAX = 8 * 1024 * 1024

type NameLine = readonly [node: string, end: NamedEnd, name: string, hasSize: boolean]

/** The name has the version of the format. */
const fileOf = ({ path }: LabDirectory): string => join(path, 'flow-names-v1')

/** @returns a function that adds a name. Those of one turn of the event loop are written together. */
export function flowNameWriter(directory: LabDirectory): (...line: NameLine) => void {
  const path = fileOf(directory)
  let text = ''
  const write = (): void => {
    // Another command may have removed the lab.
    unless('ENOENT', () => {
      appendFileSync(path, text)
      if (statSync(path).size > FILE_BYTES_MAX) renameSync(path, `${path}.old`)
    })
    text = ''
  }
  return (...line) => {
    if (text === '') setImmediate(write)
    text += `${JSON.stringify(line)}\n`
  }
}

export class FlowNameReader {
  private readonly path: string
  private readonly nodes = new Map<string, ConnectionLabels>()
  /** The inode of the file that is being read, and the end of its last whole line. */
  private inode = 0
  private offset = 0

  constructor(directory: LabDirectory) {
    this.path = fileOf(directory)
  }

  at(node: string): ConnectionLabels {
    return this.nodes.getOrInsertComputed(node, () => new ConnectionLabels())
  }

  /** Reads the new lines. */
  update(): void {
    const inode = statSync(this.path, { throwIfNoEntry: false })?.ino ?? 0
    if (inode !== this.inode) {
      this.readRest(`${this.path}.old`)
      this.inode = inode
      this.offset = 0
    }
    this.readRest(this.path)
  }

  private readRest(path: string): void {
    for (const line of this.newText(path).split('\n').slice(0, -1)) {
      const [node, ...named] = JSON.parse(line) as NameLine
      this.at(node).set(...named)
    }
  }

  private newText(path: string): string {
    if (this.inode === 0) return ''
    const fd = attempt(() => openSync(path, 'r'))
    // It was replaced a moment ago, or the lab has gone down.
    if (fd === undefined) return ''
    try {
      const { ino, size } = fstatSync(fd)
      const bytes = Buffer.alloc(ino === this.inode ? Math.max(0, size - this.offset) : 0)
      const completeBytes =
        bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, this.offset)).lastIndexOf('\n') + 1
      this.offset += completeBytes
      return bytes.toString('utf8', 0, completeBytes)
    } finally {
      closeSync(fd)
    }
  }
}
