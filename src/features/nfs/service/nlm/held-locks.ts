/**
 * The locks that clients hold. Each owner opens the file separately and takes kernel locks on it (fcntl(2), open file
 * description locks). So the kernel splits and merges ranges, and the locks also apply to local programs.
 */
import { closeSync, constants, readFileSync } from 'node:fs'
import { conflictingLock, fileCalls, hasCode, type LockType } from '../../../../stack/host/file/calls.ts'
import { mayAccess } from '../caller.ts'
import { NfsFailure } from '../failure.ts'
import { READ_FLAGS, reopen, WRITE_FLAGS } from '../file/host-files.ts'
import { Nfsstat3 } from '../protocol/nfs3-types.ts'
import type { CallTarget } from '../site.ts'
import type { LockHolder, RangeLock } from './nlm-types.ts'

/** Maximum number of owner and file pairs. Each uses a descriptor. */
const OWNERS_MAX = 4_096
const OFFSET_MAX = 2n ** 63n - 1n

/** One process of a client, and one file. */
export interface LockOwner {
  readonly key: string
  readonly fd: number
  readonly address: string
  readonly hostName: string
  /** The client's state number, which changes when it restarts. */
  readonly state: number
  /** Number of waiting requests. The file stays open for them. */
  waiting: number
  /** Counts this owner's requests, to detect that a newer one has arrived. */
  requests: number
}

export function ownerKey(address: string, { callerName, process, owner, handle }: RangeLock): string {
  return `${address} ${process} ${Buffer.from(owner).toString('hex')} ${Buffer.from(handle).toString('hex')} ${callerName}`
}

export class HeldLocks {
  readonly owners = new Map<string, LockOwner>()

  /** @returns null if there are too many owners @throws if the caller may not open the file for such a lock */
  open(
    target: CallTarget,
    address: string,
    lock: RangeLock,
    isExclusive: boolean,
    state: number,
  ): LockOwner | null {
    const isWritable = !target.exported.isReadOnly && !target.isInSnapshot
    if (isExclusive && !isWritable) throw new NfsFailure(Nfsstat3.NFS3ERR_ROFS)
    closeSync(target.openContent(isExclusive ? WRITE_FLAGS : READ_FLAGS))
    const key = ownerKey(address, lock)
    let owner = this.owners.get(key)
    if (owner !== undefined) return owner
    if (this.owners.size >= OWNERS_MAX) return null
    // A shared lock may be upgraded later, which requires the file to be open for writing.
    const mayWrite = isExclusive || (isWritable && mayAccess(target.caller, target.fd, constants.W_OK))
    let fd: number
    try {
      fd = reopen(target.fd, mayWrite ? constants.O_RDWR | constants.O_NONBLOCK : READ_FLAGS)
    } catch (error) {
      if (isExclusive || !hasCode(error, 'ETXTBSY')) throw error
      fd = reopen(target.fd, READ_FLAGS)
    }
    owner = { key, fd, address, hostName: lock.callerName, state, waiting: 0, requests: 0 }
    this.owners.set(key, owner)
    return owner
  }

  /** @returns false if another owner holds a conflicting lock */
  set(owner: LockOwner, type: LockType, lock: RangeLock): boolean {
    try {
      fileCalls.lock(owner.fd, type, ...rangeOf(lock)).runSync()
      return true
    } catch (error) {
      if (hasCode(error, 'EAGAIN', 'EACCES')) return false
      throw error
    }
  }

  /** @returns a conflicting lock, if any; the kernel does not report its owner */
  test(target: CallTarget, address: string, lock: RangeLock, isExclusive: boolean): LockHolder | null {
    const fd = target.openContent(READ_FLAGS)
    try {
      const own = this.owners.get(ownerKey(address, lock))?.fd ?? fd
      const found = conflictingLock(own, isExclusive ? 'exclusive' : 'shared', ...rangeOf(lock))
      return found && { ...found, process: 0, owner: new Uint8Array(0) }
    } finally {
      closeSync(fd)
    }
  }

  /** Closes the file of an owner that neither holds a lock nor waits for one. */
  closeIfIdle(owner: LockOwner): void {
    if (this.owners.get(owner.key) !== owner || owner.waiting > 0) return
    if (!readFileSync(`/proc/self/fdinfo/${owner.fd}`, 'latin1').includes('\nlock:')) this.close(owner)
  }

  /** Releases all of an owner's locks. */
  close(owner: LockOwner): void {
    this.owners.delete(owner.key)
    closeSync(owner.fd)
  }
}

function rangeOf({ offset, length }: RangeLock): [offset: bigint, length: bigint] {
  if (offset > OFFSET_MAX) throw new NfsFailure(Nfsstat3.NFS3ERR_FBIG)
  return [offset, offset + length > OFFSET_MAX ? 0n : length]
}
