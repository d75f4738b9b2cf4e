/**
 * A batch of changes as a client sends it: already encoded as a log command, so that the store can append it unchanged.
 */
import { GARBAGE_ARGS, RpcStatusError } from '../../rpc/index.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import { markConstant } from '../../rpc/xdr/constant.ts'
import { XdrError } from '../../rpc/xdr/index.ts'
import { type Change, CommandKind, commandXdr } from './store-types.ts'

const xdr = new XdrBytes(true)

export const encodeChangeBatch = (several: readonly Change[]): Uint8Array =>
  markConstant(xdr.encode(commandXdr, { kind: CommandKind.SEVERAL, several }))

/**
 * @param command - must not change afterwards: the returned values share its memory
 * @throws RpcStatusError if it is not a batch of changes
 */
export function decodeChangeBatch(command: Uint8Array): readonly Change[] {
  try {
    const read = xdr.decode(commandXdr, command)
    if (read.kind === CommandKind.SEVERAL) return read.several
  } catch (error) {
    if (!(error instanceof XdrError)) throw error
  }
  throw RpcStatusError.accepted(GARBAGE_ARGS)
}
