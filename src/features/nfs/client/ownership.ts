/** The owner, mode and ACL that a file inherits from the one that it replaces. Only its writer may gain access. */
import { type Acl, aclOfMode, isExtended, rightsOf, TAG } from '../service/acl/entries.ts'

export interface Ownership {
  readonly uid: number
  readonly gid: number
  readonly mode: number
}

const SET_UID = 0o4000
const SET_GID = 0o2000

/** What to set once the new file is written: first the list, and then the mode. */
export interface FileAccess {
  readonly acl: Acl
  readonly mode: number
}

/**
 * Gives a new file the old one's user and group, or else its group alone, as far as that is permitted.
 * @param oldAcl - no entries if the old file has only a mode. `old.mode` overrides it, as chmod(2) would.
 * @param chown - returns false if the change is not permitted; a `uid` of null leaves the user unchanged
 * @returns the mode has a set-ID bit only if that still means the same ID
 */
export async function inheritOwner(
  old: Ownership,
  oldAcl: Acl,
  created: Pick<Ownership, 'uid' | 'gid'>,
  chown: (uid: number | null, gid: number) => Promise<boolean>,
): Promise<FileAccess> {
  const hasBoth = created.uid !== old.uid && (await chown(old.uid, old.gid))
  const hasUser = hasBoth || created.uid === old.uid
  const hasGroup = hasBoth || created.gid === old.gid || (await chown(null, old.gid))
  const same = isExtended(oldAcl) ? withMode(oldAcl, old.mode) : aclOfMode(old.mode)
  const acl = hasGroup ? same : forOtherGroup(same)
  const special = old.mode & 0o7000 & ~(hasUser ? 0 : SET_UID) & ~(hasGroup ? 0 : SET_GID)
  const ofGroup = rightsOf(acl, TAG.mask) ?? rightsOf(acl, TAG.owningGroup)!
  return { acl, mode: special | (old.mode & 0o700) | (ofGroup << 3) | (rightsOf(acl, TAG.other) ?? 0) }
}

function withMode(acl: Acl, mode: number): Acl {
  const bits: Record<number, number> = { [TAG.owner]: mode >> 6, [TAG.mask]: mode >> 3, [TAG.other]: mode }
  return acl.map(entry => ({ ...entry, rights: (bits[entry.tag] ?? entry.rights) & 7 }))
}

/** Users move between the owning group and the others, so both get only the rights that all of them had. */
function forOtherGroup(acl: Acl): Acl {
  const common = acl.reduce((all, { tag, rights }) => (tag >= TAG.owningGroup ? all & rights : all), 7)
  return acl.map(entry =>
    entry.tag === TAG.owningGroup || entry.tag === TAG.other ? { ...entry, rights: common } : entry,
  )
}
