/** Checks that a machine has the same code as the one that starts the lab. Other code would give other results. */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { attempt } from '../../node/base/attempt.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { moduleFilesOf } from '../file/module-files.ts'
import type { Topology } from '../topology/topology.ts'

/** SHA-256 digests by path. A file that cannot be read has null. */
export type FileDigests = Readonly<Record<string, string | null>>

/** For the folder of Putnext's chunks, the names are enough: they contain hashes of the contents. */
function hashFile(path: string): string | null {
  const content = attempt(() =>
    statSync(path).isDirectory() ? readdirSync(path).sort().join() : readFileSync(path),
  )
  return content === undefined ? null : createHash('sha256').update(content).digest('hex')
}

export const hashFiles = (paths: readonly string[]): FileDigests =>
  Object.fromEntries(paths.map(path => [path, hashFile(path)]))

/** @param share - the topology of one machine */
export const digestsFor = (features: Features, share: Topology): FileDigests =>
  hashFiles([compiledFile('chunks'), ...moduleFilesOf(features, share)])

/** @throws StackError `ERR_BAD_CONFIG` for the first file that is missing or different here */
export function checkDigests(wanted: FileDigests): void {
  for (const [path, digest] of Object.entries(wanted)) {
    const found = hashFile(path)
    if (found === digest) continue
    const fault = found === null ? 'cannot be read' : 'differs from that on the machine that starts the lab'
    throw new StackError('ERR_BAD_CONFIG', `${path} ${fault}`, {
      hint: 'every machine needs the same Putnext and the same modules, at the same paths',
    })
  }
}
