// Made from locks.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdr } from '../../../distributed/rpc/xdr/index.ts'

export const CALLERS = 16

/** Changes of the file, or of all below a directory, are for this client alone. */
export interface FileLock {
  /** from which it calls; empty for any */
  readonly address: string
  /** as its credentials name it; empty for any */
  readonly machine: string
  /** the file server refuses others from now on */
  readonly isGranted: boolean
}
export const fileLockXdr: XdrCodec<FileLock> = xdr.struct(() => ({
  address: xdr.string(64),
  machine: xdr.string(255),
  isGranted: xdr.bool,
}))

export type StoredLock = { readonly format: 1; readonly lock: FileLock }
export const storedLockXdr: XdrCodec<StoredLock> = xdr.union('format', xdr.uint, () => ({
  1: { lock: fileLockXdr },
}))

export type CallerAddress = string
export const callerAddressXdr: XdrCodec<CallerAddress> = xdr.string(64)

/** - 1: addresses; who called last comes first */
export type StoredCallers = { readonly format: 1; readonly callers: readonly CallerAddress[] }
export const storedCallersXdr: XdrCodec<StoredCallers> = xdr.union('format', xdr.uint, () => ({
  1: { callers: xdr.array(callerAddressXdr, 16) },
}))
