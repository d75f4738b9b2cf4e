/** Access control lists without setfacl(1). */
import { closeSync, openSync } from 'node:fs'
import { fileCalls } from '../../../src/stack/host/file/calls.ts'

/** Gives the owner everything, one user and the file's group some rights, and others none. See acl(5). */
export function setAcl(
  path: string,
  kind: 'access' | 'default',
  uid: number,
  rights: number,
  ofGroup: number,
): void {
  // Tag, rights and id of the owner, a user, the group, the mask and others.
  const entries = [
    [1, 7, -1],
    [2, rights, uid],
    [4, ofGroup, -1],
    [16, rights | ofGroup, -1],
    [32, 0, -1],
  ] as const
  const bytes = Buffer.alloc(4 + 8 * entries.length)
  bytes.writeUInt32LE(2)
  for (const [at, [tag, allowed, id]] of entries.entries()) {
    bytes.writeUInt32LE(tag | (allowed << 16), 4 + 8 * at)
    bytes.writeInt32LE(id, 8 + 8 * at)
  }
  const fd = openSync(path, 'r')
  fileCalls.setAttribute(fd, `system.posix_acl_${kind}`, bytes.toString('latin1')).runSync()
  closeSync(fd)
}
