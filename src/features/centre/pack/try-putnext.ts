/** The check of a package of Putnext itself, before it is signed. */
import { execFile } from 'node:child_process'
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { StackError } from '../../../stack/base/errors.ts'
import type { PackageContents } from '../service/package/archive.ts'
import { writeTree } from '../supervisor/unpack-putnext.ts'

/** Longest time for the trial start of a packed Putnext, in ms. */
const TRY_MS = 120_000

/** Starts the packed Putnext once, away from the dependencies that are installed here. */
export async function tryPutnext({ files, entry }: PackageContents, signal: AbortSignal): Promise<void> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'putnext-pack-'))
  const folder = temporary.path
  await writeTree(folder, files)
  writeFileSync(join(folder, 'node.yaml'), 'version: 1\nname: packed\n')
  const words = [entry, 'node', 'run', 'node.yaml', '--dry-run']
  await promisify(execFile)(process.execPath, words, { cwd: folder, signal, timeout: TRY_MS }).catch(
    error => {
      signal.throwIfAborted()
      const text = String(error.stderr || error.message)
        .trim()
        .slice(0, 1_000)
      throw new StackError('ERR_BAD_CONFIG', `the packed Putnext does not start: ${text}`, {
        hint: 'build it first, with scripts/setup',
      })
    },
  )
}
