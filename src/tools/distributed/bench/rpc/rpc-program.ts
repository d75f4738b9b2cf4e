/** The RPC program that `bench rpc` calls. `native-shims/bench/rpc-load.c` implements it too. */
import { type RpcProcedure, type RpcService, rpcHandler } from '../../../../distributed/rpc/stub-types.ts'
import { type XdrCodec, XdrOpaque, xdrUint, xdrVoid } from '../../../../distributed/rpc/xdr/index.ts'

export const PORT_RPC = 4_600

const PROGRAM = 0x2000_0bee
const VERSION = 1
export const BLOB_BYTES = 1024 * 1024

/** Zero-copy codec: decodes to a view of the received bytes, which is borrowed. */
const viewXdr: XdrCodec<XdrOpaque> = {
  encode: (xdr, value) => xdr.putOpaque('blob', value),
  decode: xdr => xdr.opaqueView('blob'),
}

const of = { program: PROGRAM, version: VERSION, isIdempotent: true } as const

export const NULL_CALL: RpcProcedure<void, void> = {
  ...of,
  name: 'BENCH_NULL',
  procedure: 0,
  argument: xdrVoid,
  result: xdrVoid,
}

/** A procedure that returns the requested number of bytes. */
export const BLOB_CALL: RpcProcedure<number, XdrOpaque> = {
  ...of,
  name: 'BENCH_BLOB',
  procedure: 1,
  argument: xdrUint,
  result: viewXdr,
}

export function benchService(): RpcService {
  const bytes = new Uint8Array(BLOB_BYTES).fill(0x78)
  const blob = XdrOpaque.of(bytes)
  return {
    name: 'BENCH',
    program: PROGRAM,
    version: VERSION,
    handlers: [
      rpcHandler(NULL_CALL, () => {}),
      rpcHandler(BLOB_CALL, length =>
        length === bytes.length ? blob : XdrOpaque.of(bytes.subarray(0, length)),
      ),
    ],
  }
}
