/** The RPC program by which a member reports whether its disk hangs. To its leader, such a member is merely silent. */
import type { RpcService } from '../../rpc/stub-types.ts'
import { rpcProcedures, rpcService } from '../../rpc/stubs.ts'
import { xdr } from '../../rpc/xdr/index.ts'

const PROGRAM = 0x20706e17

export const diskProcedures = rpcProcedures(PROGRAM, 1, {
  hangs: [1, 'DISK_HANGS', xdr.void, xdr.bool, 'idempotent'],
})

export const diskService = (hangs: () => boolean): RpcService =>
  rpcService('DISK', PROGRAM, 1, diskProcedures, { hangs })
