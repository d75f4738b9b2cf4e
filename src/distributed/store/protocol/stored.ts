/** Decodes what a store has written to its journal. */
import { StackError } from '../../../stack/base/errors.ts'
import type { XdrBytes } from '../../rpc/xdr/bytes.ts'
import type { XdrCodec } from '../../rpc/xdr/codec.ts'
import { XdrError } from '../../rpc/xdr/error.ts'
import { readRecord } from '../replication/group-record.ts'

/**
 * @param bytes - a command or a part of a snapshot. Its checksum was right, so an unknown kind is not damage.
 * @throws StackError `ERR_NOT_SUPPORTED` if a later version wrote it; `ERR_CONFLICT` if no store did
 */
export function decodeStored<T>(xdr: XdrBytes, codec: XdrCodec<T>, bytes: Uint8Array): T {
  try {
    return xdr.decode(codec, bytes)
  } catch (cause) {
    if (!(cause instanceof XdrError && ['xdr-enum', 'xdr-discriminant'].includes(cause.fault))) throw cause
    const other = readRecord(bytes)
    if (other !== null)
      throw new StackError('ERR_CONFLICT', `the store's directory has the data of ${other.identity}`, {
        hint: 'give each its own directory',
      })
    throw new StackError('ERR_NOT_SUPPORTED', 'the store has data from a later version of Putnext', {
      hint: 'use the version that wrote it, or restore a backup into a new folder',
      cause,
    })
  }
}
