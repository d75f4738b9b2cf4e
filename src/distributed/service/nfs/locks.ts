/** Locks on files, as the store holds them. */
export { LOCK_CALLERS, LOCKS } from './file-locks.ts'
export { storedCallersXdr, storedLockXdr } from './locks-types.ts'
