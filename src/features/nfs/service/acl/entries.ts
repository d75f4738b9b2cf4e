/** POSIX access control lists as entries, and as the extended attributes in which Linux keeps them. See acl(5). */
import { fileCalls, hasCode, type Identity } from '../../../../stack/host/file/calls.ts'
import type { AclEntry } from './acl-types.ts'

export type Acl = readonly AclEntry[]
export type AclKind = 'access' | 'default'

export const TAG = { owner: 1, user: 2, owningGroup: 4, group: 8, mask: 16, other: 32 } as const
const VERSION = 2
const [HEADER_BYTES, ENTRY_BYTES] = [4, 8]

/** The list of a file that has only a mode. */
export const aclOfMode = (mode: number): Acl => [
  { tag: TAG.owner, id: 0, rights: (mode >> 6) & 7 },
  { tag: TAG.owningGroup, id: 0, rights: (mode >> 3) & 7 },
  { tag: TAG.other, id: 0, rights: mode & 7 },
]

export const rightsOf = (acl: Acl, tag: number): number | undefined =>
  acl.find(each => each.tag === tag)?.rights

/** Whether a list says more than a mode can. */
export const isExtended = (acl: Acl): boolean => rightsOf(acl, TAG.mask) !== undefined

/** On the wire, every list has a mask. This removes one that says nothing, and sorts the entries as Linux needs them. */
export function fromWire(entries: Acl): Acl {
  const acl = entries
    .map(({ tag, id, rights }) => ({ tag: tag & 0xff, id, rights: rights & 7 }))
    .sort((a, b) => a.tag - b.tag || a.id - b.id)
  const isPlain = acl.length === 4 && rightsOf(acl, TAG.mask) === rightsOf(acl, TAG.owningGroup)
  return isPlain ? acl.filter(({ tag }) => tag !== TAG.mask) : acl
}

export const toWire = (acl: Acl): Acl =>
  acl.length === 3 ? acl.toSpliced(2, 0, { ...acl[1]!, tag: TAG.mask }) : acl

/** @returns no entries if the file has no such list */
export async function readAcl(fd: number, kind: AclKind): Promise<Acl> {
  const text = await fileCalls.getAttribute(fd, `system.posix_acl_${kind}`).runAsync().catch(unlessAbsent)
  const bytes = Buffer.from(text ?? '', 'latin1').subarray(HEADER_BYTES)
  return Array.from({ length: bytes.length / ENTRY_BYTES }, (_, i) => ({
    tag: bytes.readUInt16LE(i * ENTRY_BYTES),
    rights: bytes.readUInt16LE(i * ENTRY_BYTES + 2),
    id: bytes.readUInt32LE(i * ENTRY_BYTES + 4),
  }))
}

/** An access list also sets the permission bits of the mode. @param acl - no entries remove the list */
export async function writeAcl(user: Identity, fd: number, kind: AclKind, acl: Acl): Promise<void> {
  const bytes = Buffer.alloc(HEADER_BYTES + acl.length * ENTRY_BYTES)
  bytes.writeUInt32LE(VERSION)
  for (const [i, { tag, id, rights }] of acl.entries()) {
    bytes.writeUInt32LE(tag | (rights << 16), HEADER_BYTES + i * ENTRY_BYTES)
    bytes.writeUInt32LE(id, HEADER_BYTES + i * ENTRY_BYTES + 4)
  }
  const value = acl.length === 0 ? '' : bytes.toString('latin1')
  const written = fileCalls.setAttribute(fd, `system.posix_acl_${kind}`, value, user).runAsync()
  await (acl.length === 0 ? written.catch(unlessAbsent) : written)
}

function unlessAbsent(error: unknown): undefined {
  if (!hasCode(error, 'ENODATA', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS')) throw error
}
