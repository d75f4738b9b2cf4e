/** The RPC program that `bench rpc` calls. `native-shims/bench/rpc-load.c` implements it too. */

import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { RpcServer } from '../../../distributed/rpc/server/server.ts'
import { type RpcProcedure, type RpcService, rpcHandler } from '../../../distributed/rpc/stub-types.ts'
import { type XdrCodec, XdrOpaque, xdrUint, xdrVoid } from '../../../distributed/rpc/xdr/index.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { wrongLength } from '../../../tools/bench/harness/harness.ts'
import type { Calls, OneCall } from '../../../tools/bench/harness/loads.ts'
import { BLOB_BYTES } from '../../../tools/bench/http/grpc.ts'

export const PORT_RPC = 4_600

const PROGRAM = 0x2000_0bee
const VERSION = 1

/** Zero-copy codec: decodes to a view of the received bytes, which is borrowed. */
const viewXdr: XdrCodec<XdrOpaque> = {
  encode: (xdr, value) => xdr.putOpaque('blob', value),
  decode: xdr => xdr.opaqueView('blob'),
}

const common = { program: PROGRAM, version: VERSION, isIdempotent: true } as const

const NULL_CALL: RpcProcedure<void, void> = {
  ...common,
  name: 'BENCH_NULL',
  procedure: 0,
  argument: xdrVoid,
  result: xdrVoid,
}

/** A procedure that returns the requested number of bytes. */
export const BLOB_CALL: RpcProcedure<number, XdrOpaque> = {
  ...common,
  name: 'BENCH_BLOB',
  procedure: 1,
  argument: xdrUint,
  result: viewXdr,
}

function benchService(): RpcService {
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

export async function serveRpc(host: SocketHost): Promise<void> {
  const server = new RpcServer(host)
  server.add(benchService())
  await server.listen({ port: PORT_RPC, transports: ['tcp'] })
}

/** @param isBlob - make calls with 1 MiB results instead of null calls @throws if no server is listening */
export async function callRpc(host: SocketHost, address: string, isBlob: boolean): Promise<Calls> {
  const client = await RpcClient.connect(host, { transport: 'tcp', address, port: PORT_RPC })
  const blob: OneCall = async () => {
    const view = await client.call(BLOB_CALL, BLOB_BYTES)
    const { length } = view
    view.free()
    if (length !== BLOB_BYTES) throw wrongLength(length, BLOB_BYTES)
    return length
  }
  return { call: isBlob ? blob : () => client.call(NULL_CALL, undefined), end: () => client.close() }
}
