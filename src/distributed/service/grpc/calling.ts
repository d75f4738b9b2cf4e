/** The client of gRPC. */

export { GrpcClient } from './client.ts'
export type { ClientProgram, GrpcClientCall } from './client-call.ts'
export type { GrpcMethod } from './exchange.ts'
export { GrpcError, type GrpcStatus } from './status.ts'
