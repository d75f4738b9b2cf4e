/** The owner and mode that a file inherits from the one that it replaces, as if it had been overwritten in place. */

export interface Ownership {
  readonly uid: number
  readonly gid: number
  readonly mode: number
}

const SET_UID = 0o4000
const SET_GID = 0o2000

/**
 * Gives a new file the old one's user and group, or else its group alone, as far as that is permitted.
 * @param chown - returns false if the change is not permitted; a `uid` of null leaves the user unchanged
 * @returns the mode to set once the file is written. It has a set-ID bit only if that still means the same ID.
 */
export async function inheritOwner(
  old: Ownership,
  made: Pick<Ownership, 'uid' | 'gid'>,
  chown: (uid: number | null, gid: number) => Promise<boolean>,
): Promise<number> {
  const hasBoth = made.uid !== old.uid && (await chown(old.uid, old.gid))
  const hasUser = hasBoth || made.uid === old.uid
  const hasGroup = hasBoth || made.gid === old.gid || (await chown(null, old.gid))
  return old.mode & 0o7777 & ~(hasUser ? 0 : SET_UID) & ~(hasGroup ? 0 : SET_GID)
}
