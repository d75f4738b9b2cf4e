/** Publishes a job's outputs atomically. */
import { constants } from 'node:fs'
import { access, mkdir, open, readdir, rename, stat, unlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { StackError } from '../../../../../stack/base/errors.ts'
import type { DraftPart } from '../task-backend.ts'

/** The error for an output path that already exists. It is not overwritten, since it may hold a user's work. */
export const existsAlready = (output: string): StackError =>
  new StackError('ERR_ALREADY', `${output} exists already`, { hint: 'remove it, or name another directory' })

/** Hadoop's marker file for a complete output. */
const SUCCESS = '_SUCCESS'

/**
 * Publishes a draft folder as the output. Idempotent, and safe to run concurrently.
 * @param draft - holds the files under their temporary names, and others that are not wanted
 * @throws StackError `ERR_DAMAGED` if a part is missing or has another size; `ERR_ALREADY`
 */
export async function publishFolder(
  draft: string,
  output: string,
  parts: readonly DraftPart[],
): Promise<void> {
  const names = new Set(await readdir(draft).catch(() => []))
  for (const [from, to] of parts)
    if (!names.has(to)) await rename(join(draft, from), join(draft, to)).catch(ignoreMissing)
  for (const [, name, size] of parts) await checkPart(draft, output, name, size)
  const wanted = new Set(parts.map(([, to]) => to))
  for (const name of await readdir(draft).catch(() => []))
    if (!wanted.has(name) && name !== SUCCESS) await unlink(join(draft, name)).catch(ignoreMissing)
  await writeFile(join(draft, SUCCESS), '').catch(ignoreMissing)
  await syncFolder(draft)
  await rename(draft, output).catch(async error => {
    if ((await exists(join(output, SUCCESS))) && !(await exists(draft))) return
    // Another job created the output first.
    if (error.code === 'ENOTEMPTY' || error.code === 'EEXIST') throw existsAlready(output)
    throw error
  })
  await syncFolder(dirname(output))
}

async function checkPart(draft: string, output: string, name: string, size?: number): Promise<void> {
  const sizeIn = async (folder: string): Promise<number | undefined> =>
    (await stat(join(folder, name)).catch(ignoreMissing))?.size
  // If the draft is gone, another master may have published it.
  const found = (await sizeIn(draft)) ?? ((await exists(draft)) ? undefined : await sizeIn(output))
  if (found === undefined) throw new StackError('ERR_DAMAGED', `${name} is missing from ${draft}`)
  if (found !== (size ?? found))
    throw new StackError('ERR_DAMAGED', `${name} in ${draft} has ${found} bytes, but its task wrote ${size}`)
}

/**
 * Creates a directory and its parents; safe to run concurrently. `mkdir` with `recursive` would retry forever where
 * none can be created, as in /proc.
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

const ignoreMissing = (error: NodeJS.ErrnoException): undefined => {
  if (error.code !== 'ENOENT') throw error
}

/** Syncs a folder, so that its entries survive a power loss. Windows refuses that. */
async function syncFolder(path: string): Promise<void> {
  if (process.platform === 'win32') return
  const folder = await open(path, 'r').catch(() => null)
  await folder?.sync().finally(() => folder.close())
}
