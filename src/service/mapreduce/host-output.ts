/** Makes the outputs of a job appear, all at once. */
import { constants } from 'node:fs'
import { access, mkdir, open, readdir, rename, unlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { StackError } from '../../base/errors.ts'

/** @param output - an existing path, which may hold a user's work */
export const existsAlready = (output: string): StackError =>
  new StackError('ERR_ALREADY', `${output} exists already`, { hint: 'remove it, or name another directory' })

/** Hadoop's sign of an output that is whole. */
const SUCCESS = '_SUCCESS'

/**
 * Doing it again changes nothing, and several may do it at the same time.
 * @param draft - has the files under their first names, and others that are not wanted
 */
export async function publishFolder(
  draft: string,
  output: string,
  parts: readonly (readonly [from: string, to: string])[],
): Promise<void> {
  const names = new Set(await readdir(draft).catch(() => []))
  // Another master did it, or both do it now.
  if (names.size === 0 && (await exists(join(output, SUCCESS)))) return
  for (const [from, to] of parts)
    if (!names.has(to)) await rename(join(draft, from), join(draft, to)).catch(ignoreMissing)
  const wanted = new Set(parts.map(([, to]) => to))
  for (const name of await readdir(draft).catch(() => []))
    if (!wanted.has(name) && name !== SUCCESS) await unlink(join(draft, name)).catch(ignoreMissing)
  await writeFile(join(draft, SUCCESS), '').catch(ignoreMissing)
  await syncFolder(draft)
  await rename(draft, output).catch(async error => {
    if ((await exists(join(output, SUCCESS))) && !(await exists(draft))) return
    // Another job was faster.
    if (error.code === 'ENOTEMPTY' || error.code === 'EEXIST') throw existsAlready(output)
    throw error
  })
  await syncFolder(dirname(output))
}

/**
 * Makes a directory with those above it. `mkdir` with `recursive` would try for ever where none can be made, as in /proc.
 * Others may do the same.
 */
export async function makeFolder(path: string): Promise<void> {
  const make = (): Promise<void> =>
    mkdir(path).catch(error => {
      if (error.code !== 'EEXIST') throw error
    })
  await make().catch(async error => {
    if (error.code !== 'ENOENT' || dirname(path) === path) throw error
    await makeFolder(dirname(path))
    await make()
  })
}

const exists = (path: string): Promise<boolean> =>
  access(path, constants.F_OK).then(
    () => true,
    () => false,
  )

const ignoreMissing = (error: NodeJS.ErrnoException): void => {
  if (error.code !== 'ENOENT') throw error
}

/** The names in it survive a loss of power. */
async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r').catch(() => null)
  await folder?.sync().finally(() => folder.close())
}
