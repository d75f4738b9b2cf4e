/** Checks that a machine has the same code as the one that starts the lab. Other code would give other results. */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { StackError } from '../../stack/base/errors.ts'
import { compiledFile } from '../base/compiled-file.ts'
import { moduleFilesOf } from '../file/module-files.ts'
import type { Topology } from '../topology/topology.ts'

/** SHA-256 digests by path. A file that cannot be read has null. */
export type FileDigests = Readonly<Record<string, string | null>>

/** The names that these files import contain hashes of the contents, so they differ between two builds of Putnext. */
const OWN_FILES = ['lab/agent.js', 'cli/main.js']

function digestOf(path: string): string | null {
  try {
    return createHash('sha256').update(readFileSync(path)).digest('hex')
  } catch {
    return null
  }
}

/** @param share - the topology of one machine */
export const digestsFor = (share: Topology): FileDigests =>
  Object.fromEntries([...OWN_FILES.map(compiledFile), ...moduleFilesOf(share)].map(at => [at, digestOf(at)]))

/** @throws StackError `ERR_BAD_CONFIG` for the first file that is missing or different here */
export function checkDigests(wanted: FileDigests): void {
  for (const [path, digest] of Object.entries(wanted)) {
    const found = digestOf(path)
    if (found === digest) continue
    const fault =
      found === null ? 'cannot be read' : 'differs from the file on the machine that starts the lab'
    throw new StackError('ERR_BAD_CONFIG', `${path} ${fault}`, {
      hint: 'every machine needs the same Putnext and the same modules, at the same paths',
    })
  }
}
