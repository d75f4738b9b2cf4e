/**
 * A new journal may start only in a folder created for it. An existing empty folder may be the mount point of an
 * unmounted disk, and a new store there could grant a lease that is already held.
 */
import { StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { isJournalFile, RESET, refuseIncomplete } from '../journal/files.ts'
import type { StateWording } from './replicated-state.ts'

/** The first file that a journal creates. If it is the only file, a new one may start in the folder. */
const LOCK = 'lock'

const hasJournal = (names: readonly string[]): boolean =>
  names.some(name => isJournalFile(name) || name === RESET)

/** @returns false if the folder has a journal @throws StackError `ERR_NOT_FOUND` J1; `ERR_DAMAGED` */
export async function canBootstrap(
  disk: Disk,
  folder: string,
  { noun, initHint }: StateWording,
): Promise<boolean> {
  let names: string[]
  try {
    names = await disk.list(folder)
  } catch (error) {
    if (error instanceof StackError && error.code === 'ERR_NOT_FOUND') return true
    throw error
  }
  refuseIncomplete(folder, names)
  if (hasJournal(names)) return false
  if (names.includes(LOCK)) return true
  throw new StackError(
    'ERR_NOT_FOUND',
    `J1: there is no ${noun} in ${folder}, and the folder is there already`,
    {
      hint: `if it is on a disk of its own, mount that; if another service's directory lies within it, move that; ${initHint?.(folder) ?? `to begin a new ${noun}, name a folder that does not exist yet`}`,
    },
  )
}

/**
 * Allows a new journal to start in an existing folder.
 * @throws StackError `ERR_ALREADY` if the folder has a journal; `ERR_NOT_FOUND`
 */
export async function allowBootstrap(disk: Disk, folder: string, { noun }: StateWording): Promise<void> {
  if (hasJournal(await disk.list(folder)))
    throw new StackError('ERR_ALREADY', `${folder} has a ${noun} already`, { hint: 'start its node' })
  await (await disk.lock(`${folder}/${LOCK}`)).release()
  await disk.syncFolder(folder)
}
