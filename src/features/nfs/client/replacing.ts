/** Replaces a file atomically. */
import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { isExtended } from '../service/acl/entries.ts'
import { dataExtents } from '../service/file/holes.ts'
import { type Fattr3, Ftype3, type NfsFh3, Nfsstat3 } from '../service/protocol/nfs3-types.ts'
import { FilesError, hasFinalStatus, notRegularFileError, UnknownChange, withChange } from './failure.ts'
import { toFileStat } from './file-stat.ts'
import { inheritOwner } from './ownership.ts'
import { type FileChunk, HOLE_BYTES_MIN } from './tree.ts'
import type { FoundFile, Volume } from './volume.ts'
import type { FileSlot } from './walk.ts'
import { FileWriter } from './writing.ts'

/** A file's content: one buffer, or a stream of chunks. */
export type FileSource = Uint8Array | AsyncIterable<Uint8Array>

/** Name prefix of temporary files. */
export const DRAFT = '.putnext-'
/** Time limit for cleaning up after a failure, in ms: the server may be unreachable. */
const CLEANUP_MS = 2_000
const ACL_TIMES = 16
const CLEANUP_TRIES = 3
const CLEANUP_PAUSE_MS = 25
/** Maximum number of leftover temporary files remembered for cleanup. */
const DRAFTS_MAX = 1_024

export interface ReplaceOptions {
  /** Whether to fetch the new file's attributes from the server and return them. */
  readonly returnsAttributes?: boolean
  /** Whether to skip long runs of zeros, leaving holes on the server. */
  readonly hasHoles?: boolean
}

/**
 * An existing file keeps its mode and ACL, and its owner where the server permits that.
 * @returns the new file's attributes from just before the rename; null unless requested
 * @throws FilesError; nothing is left on the server then, if it is reachable
 */
export async function replaceFile(
  slot: FileSlot,
  source: FileSource | AsyncIterable<FileChunk>,
  mode: number,
  runtime: Runtime,
  { returnsAttributes: isReported = false, hasHoles = false }: ReplaceOptions = {},
): Promise<Fattr3 | null> {
  const { volume, dir, path, attributes: old } = slot
  if (old?.type === Ftype3.NF3DIR) throw new FilesError(Nfsstat3.NFS3ERR_ISDIR, path)
  if (old !== null && old.type !== Ftype3.NF3REG) throw notRegularFileError(path, toFileStat(old).type)
  const reportedAcl = old === null ? null : await aclAt(slot)
  // Without rights for the group and others, no ACL gives anybody access.
  if (reportedAcl === 'hidden' && (old!.mode & 0o077) !== 0) throw hiddenAcl(path)
  const acl = reportedAcl === 'hidden' ? null : reportedAcl
  // No other user may open the draft before it has its owner and mode.
  const create = (draft: string): Promise<FoundFile> =>
    volume.create(dir, draft, old === null ? mode : 0o600, path, true)
  let written: Fattr3 | null = null
  await replaceByDraft(slot, runtime, create, async ({ handle, attributes: created }) => {
    const chown = (uid: number | null, gid: number): Promise<boolean> =>
      volume.setOwner(handle, uid, gid, path).then(() => true, unlessForbidden)
    const inherited = old === null ? null : await inheritOwner(old, acl ?? [], created, chown)
    await fill(volume, handle, path, source, hasHoles)
    // A plain list is set only to replace one that the draft got from its directory: some servers cannot set any.
    if (
      inherited !== null &&
      acl !== null &&
      (isExtended(acl) || hasExtendedAcl(await volume.acl(handle, path)))
    )
      await volume.setAcl(handle, inherited.acl, path)
    if (inherited !== null) await volume.setMode(handle, inherited.mode, path)
    if (isReported) written = await volume.attributes(handle, path)
  })
  return written
}

type ReportedAcl = Awaited<ReturnType<Volume['acl']>>

const hasExtendedAcl = (acl: ReportedAcl): boolean => acl !== null && acl !== 'hidden' && isExtended(acl)

const hiddenAcl = (path: string): StackError =>
  new StackError(
    'ERR_NOT_SUPPORTED',
    `${path} may have an ACL that the server does not show, so a new file could admit more users`,
    {
      hint: 'remove the file first; or, if the server uses no ACLs, add --no-acls (in a program, hasAcls: false)',
    },
  )

async function aclAt({ volume, dir, name, path, handle }: FileSlot): Promise<ReportedAcl> {
  const current = async (): Promise<ReportedAcl> =>
    volume.acl((await volume.lookup(dir, name, path)).handle, path)
  // Another client may replace or remove the file at any time.
  for (let times = 1; ; times++)
    try {
      return await (times === 1 && handle !== undefined ? volume.acl(handle, path) : current())
    } catch (error) {
      if (hasFinalStatus(error, 'NFS3ERR_NOENT')) return null
      if (!hasFinalStatus(error, 'NFS3ERR_STALE') || times === ACL_TIMES) throw error
    }
}

function unlessForbidden(error: unknown): false {
  if (hasFinalStatus(error, 'NFS3ERR_PERM', 'NFS3ERR_ACCES', 'NFS3ERR_INVAL', 'NFS3ERR_NOTSUPP')) return false
  throw error
}

async function fill(
  volume: Volume,
  file: NfsFh3,
  path: string,
  source: FileSource | AsyncIterable<FileChunk>,
  hasHoles: boolean,
): Promise<void> {
  const writer = new FileWriter(volume, file, path)
  let offset = 0
  for await (const bytes of source instanceof Uint8Array ? [source] : source) {
    if (typeof bytes === 'number') {
      offset += bytes
      continue
    }
    const parts = hasHoles ? dataExtents(bytes, HOLE_BYTES_MIN) : [{ begin: 0, end: bytes.length }]
    for (const { begin, end } of parts) await writer.write(offset + begin, bytes.subarray(begin, end))
    offset += bytes.length
  }
  await writer.commit()
  if (hasHoles) await volume.setSize(file, offset, path)
}

/**
 * Makes a file or link under a temporary name, and renames it. No other client makes or renames that name, so the
 * server's state shows what became of a call whose answer was lost.
 */
export async function replaceByDraft(
  { volume, dir, name, path }: Omit<FileSlot, 'attributes'>,
  runtime: Runtime,
  create: (draft: string) => Promise<FoundFile>,
  complete?: (made: FoundFile) => Promise<void>,
): Promise<void> {
  const draft = draftName(runtime)
  let isCreated = false
  let mayBeRenamed = false
  try {
    const created = await create(draft).catch(error => {
      if (!(error instanceof UnknownChange)) throw error
      if (!hasFinalStatus(error, 'NFS3ERR_EXIST')) throw error.cause
      return volume.lookup(dir, draft, path)
    })
    isCreated = true
    await complete?.(created)
    await volume.rename(dir, draft, dir, name, path, created.handle).catch(async error => {
      mayBeRenamed = error instanceof StackError && error.mayHaveRun
      // The draft's absence is no proof: it may have been deleted.
      if (!(error instanceof UnknownChange && (await volume.isAt(dir, name, created.handle, path))))
        throw error
    })
  } catch (thrown) {
    if (thrown instanceof FilesError && !isCreated && !thrown.mayHaveRun) throw thrown
    const outcome = await cleanUp(volume, dir, draft, isCreated ? 0 : CLEANUP_TRIES, runtime)
    const mayHaveRun = mayBeRenamed && outcome !== 'removed'
    const error = withChange(
      thrown instanceof UnknownChange && !mayHaveRun ? thrown.cause : thrown,
      mayHaveRun,
    )
    if (outcome !== 'left') throw error
    if (volume.drafts.length < DRAFTS_MAX) volume.drafts.push({ dir, name: draft })
    if (!(error instanceof StackError) || error instanceof FilesError) throw error
    throw new StackError(error.code, error.message, {
      cause: error.cause ?? error,
      mayHaveRun,
      hint: `${error.hint ?? 'do it again'}. Part of it may be there as ${draft}: remove that then`,
    })
  }
  if (volume.drafts.length > 0) await removeDrafts(volume)
}

/** Whether the name is that of a draft: a file whose writer is still at work, or died. */
export const isDraft = (name: string): boolean => /^\.putnext-[0-9a-f]{16}$/.test(name)

export function draftName({ identity }: Runtime): string {
  const word = (): string => (identity.int32() >>> 0).toString(16).padStart(8, '0')
  return `${DRAFT}${word()}${word()}`
}

/** Removes the temporary files left while the server was unreachable. A refusal is final, and is not retried. */
async function removeDrafts({ drafts, nfs }: Volume): Promise<void> {
  for (const draft of drafts.splice(0))
    await nfs.remove({ object: draft }, { timeoutMs: CLEANUP_MS }).catch(() => drafts.push(draft))
}

/** Removes a draft. @param more - how many more times to check for a file that the server may still be creating */
async function cleanUp(
  volume: Volume,
  dir: NfsFh3,
  name: string,
  more: number,
  runtime: Runtime,
): Promise<'removed' | 'absent' | 'left'> {
  const reply = await volume.nfs
    .remove({ object: { dir, name } }, { timeoutMs: CLEANUP_MS })
    .catch(() => null)
  if (reply?.status !== Nfsstat3.NFS3ERR_NOENT) return reply?.status === Nfsstat3.NFS3_OK ? 'removed' : 'left'
  if (more === 0) return 'absent'
  await delay(runtime, CLEANUP_PAUSE_MS)
  return cleanUp(volume, dir, name, more - 1, runtime)
}
