/// <reference types="node" preserve="true" />
/**
 * `putnext/rpc` has the RPC client and server. Normally, `putnext rpcgen` generates the procedures, a client and a
 * server skeleton from an interface file. See docs/distributed/your-first-rpc.md.
 */

export type { SocketHost } from '../../stack/socket/host.ts'
export { NO_AUTH, type OpaqueAuth, type SysCredentials, sysAuth } from './auth.ts'
export type { RpcChannel } from './channel/channel.ts'
export { CLIENT_COUNTERS } from './client/call.ts'
export { RpcClient } from './client/client.ts'
export type { ChannelSource } from './client/connection.ts'
export type { RpcClientOptions, RpcConnectOptions, RpcLookup } from './client/options.ts'
export { RpcError, type RpcOutcome } from './outcome.ts'
export type { RpcPrincipal } from './principal.ts'
export { LatencyHistogram, type LatencySummary, ProcedureMetrics } from './procedure-metrics.ts'
export { RpcbindClient, type RpcbindClientOptions, rpcbindLookup } from './rpcbind/client.ts'
export type { RegisteredServer, RegistrationOptions, RegistrationTarget } from './rpcbind/registration.ts'
export { RpcRegistration } from './rpcbind/registration.ts'
export { RpcbindServer, type RpcbindServerOptions } from './rpcbind/server.ts'
export { RPCBIND_PORT } from './rpcbind/well-known.ts'
export type { Authenticate } from './server/auth.ts'
export type { RpcListening, RpcListenOptions, RpcTransport } from './server/listening.ts'
export { RpcServer } from './server/server.ts'
export type { ServiceMode, ServiceOptions } from './server/service-queue.ts'
export type {
  AtMostOnceOptions,
  ProcedureCounter,
  ProcedureSummary,
  RpcServerOptions,
  ServerCounter,
} from './server/settings.ts'
export { RpcStatusError } from './server/status-error.ts'
export {
  AUTH_BADCRED,
  AUTH_BADVERF,
  AUTH_FAILED,
  AUTH_INVALIDRESP,
  AUTH_REJECTEDCRED,
  AUTH_REJECTEDVERF,
  AUTH_TOOWEAK,
  GARBAGE_ARGS,
  PROC_UNAVAIL,
  PROG_UNAVAIL,
  SYSTEM_ERR,
} from './status.ts'
export {
  type Awaitable,
  type RpcCaller,
  type RpcCallOptions,
  type RpcContext,
  type RpcHandler,
  type RpcProcedure,
  type RpcProcedureRow,
  type RpcService,
  rpcClientClass,
  rpcHandler,
  rpcProcedures,
  rpcService,
} from './stubs.ts'
export type { RpcTrace, RpcTraceEvent } from './trace.ts'
