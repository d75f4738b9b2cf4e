// Made from centre.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

export const REPORT_BYTES = 131072
export const REQUEST_BYTES = 2097152
export const REPLY_BYTES = 4000000

export const CentreOutcome = {
  DONE: 0,
  REFUSED: 1,
  /** this centre is not the active one, and has done nothing */
  STANDBY: 2,
  /** send the report again, with the node's own file */
  NEEDS_NODE_FILE: 3,
  /** send the command again, as a change */
  NEEDS_CHANGE: 4,
  /** other nodes are downloading: ask again to keep the place in the queue */
  QUEUED: 5,
  /** the report names another store than this centre's, and was dropped */
  OTHER_STORE: 6,
} as const
export type CentreOutcome = (typeof CentreOutcome)[keyof typeof CentreOutcome]
export const centreOutcomeXdr: XdrCodec<CentreOutcome> = xdr.enum(CentreOutcome)

export interface CentreRefusal {
  readonly code: string
  readonly message: string
  readonly hint: string
}
export const centreRefusalXdr: XdrCodec<CentreRefusal> = xdr.struct(() => ({
  code: xdr.string(64),
  message: xdr.string(),
  hint: xdr.string(),
}))

/**
 * Where nodes reach a centre. The address is empty if that centre listens on all addresses of its machine.
 */
export interface ActiveCentre {
  readonly node: string
  readonly address: string
  readonly port: number
}
export const activeCentreXdr: XdrCodec<ActiveCentre> = xdr.struct(() => ({
  node: xdr.string(63),
  address: xdr.string(255),
  port: xdr.uint,
}))

export interface CentreStore {
  readonly id: bigint
  readonly predecessors: readonly bigint[]
  /** the centre's configuration has never been changed */
  readonly isBlank: boolean
}
export const centreStoreXdr: XdrCodec<CentreStore> = xdr.struct(() => ({
  id: xdr.hyper,
  predecessors: xdr.array(xdr.hyper, 64),
  isBlank: xdr.bool,
}))

export type CentreReply =
  | { readonly outcome: typeof CentreOutcome.DONE; readonly body: Uint8Array }
  | { readonly outcome: typeof CentreOutcome.REFUSED; readonly refusal: CentreRefusal }
  | { readonly outcome: typeof CentreOutcome.STANDBY; readonly active: ActiveCentre | null }
  | { readonly outcome: typeof CentreOutcome.NEEDS_NODE_FILE }
  | { readonly outcome: typeof CentreOutcome.NEEDS_CHANGE }
  | { readonly outcome: typeof CentreOutcome.QUEUED }
  | { readonly outcome: typeof CentreOutcome.OTHER_STORE; readonly store: CentreStore }
export const centreReplyXdr: XdrCodec<CentreReply> = xdr.union('outcome', centreOutcomeXdr, () => ({
  [CentreOutcome.DONE]: { body: xdr.opaque(4000000) },
  [CentreOutcome.REFUSED]: { refusal: centreRefusalXdr },
  [CentreOutcome.STANDBY]: { active: xdr.optional(activeCentreXdr) },
  [CentreOutcome.NEEDS_NODE_FILE]: {},
  [CentreOutcome.NEEDS_CHANGE]: {},
  [CentreOutcome.QUEUED]: {},
  [CentreOutcome.OTHER_STORE]: { store: centreStoreXdr },
}))

export interface PackageOffset {
  readonly digest: string
  readonly offset: number
  /** size of the whole archive */
  readonly bytes: number
}
export const packageOffsetXdr: XdrCodec<PackageOffset> = xdr.struct(() => ({
  digest: xdr.string(64),
  offset: xdr.uint,
  bytes: xdr.uint,
}))

export interface CommandCall {
  readonly name: string
  /** the caller's claim, for a centre without trust */
  readonly user: string
  readonly request: string
  /** of a change, with the key of the asker's ticket; or empty */
  readonly signature: string
}
export const commandCallXdr: XdrCodec<CommandCall> = xdr.struct(() => ({
  name: xdr.string(64),
  user: xdr.string(64),
  request: xdr.string(2097152),
  signature: xdr.string(32768),
}))

export type ReportText = string
export const reportTextXdr: XdrCodec<ReportText> = xdr.string(131072)

export const CENTRE = 544239120
export const CENTRE_V1 = 1
export const COMMANDS = 544239121
export const COMMANDS_V1 = 1

/** For nodes. */
export const centreV1Procedures = rpcProcedures(544239120, 1, {
  follow: [1, 'CENTRE_FOLLOW', reportTextXdr, centreReplyXdr, 'idempotent'],
  fetch: [2, 'CENTRE_FETCH', packageOffsetXdr, centreReplyXdr, 'idempotent'],
})

/** Calls version 1 of CENTRE: each method is a procedure on the other side. */
export interface CentreV1Client {
  /** waits for another assignment; empty if there is none */
  follow(argument: ReportText, options?: RpcCallOptions): Promise<CentreReply>
  fetch(argument: PackageOffset, options?: RpcCallOptions): Promise<CentreReply>
}
export const CentreV1Client = rpcClientClass<CentreV1Client>('CentreV1Client', centreV1Procedures)

/** The methods that a server of version 1 of CENTRE implements. */
export interface CentreV1Service {
  /** waits for another assignment; empty if there is none */
  follow(argument: ReportText, context: RpcContext): Awaitable<CentreReply>
  fetch(argument: PackageOffset, context: RpcContext): Awaitable<CentreReply>
}
/** The dispatch table of version 1 of CENTRE, to be registered with a server. */
export function centreV1Service(service: CentreV1Service): RpcService {
  return rpcService('CENTRE', 544239120, 1, centreV1Procedures, service)
}

/** For people. */
export const commandsV1Procedures = rpcProcedures(544239121, 1, {
  ask: [1, 'COMMANDS_ASK', commandCallXdr, centreReplyXdr, 'idempotent'],
  change: [2, 'COMMANDS_CHANGE', commandCallXdr, centreReplyXdr],
})

/** Calls version 1 of COMMANDS: each method is a procedure on the other side. */
export interface CommandsV1Client {
  /** runs a command that changes nothing */
  ask(argument: CommandCall, options?: RpcCallOptions): Promise<CentreReply>
  change(argument: CommandCall, options?: RpcCallOptions): Promise<CentreReply>
}
export const CommandsV1Client = rpcClientClass<CommandsV1Client>('CommandsV1Client', commandsV1Procedures)

/** The methods that a server of version 1 of COMMANDS implements. */
export interface CommandsV1Service {
  /** runs a command that changes nothing */
  ask(argument: CommandCall, context: RpcContext): Awaitable<CentreReply>
  change(argument: CommandCall, context: RpcContext): Awaitable<CentreReply>
}
/** The dispatch table of version 1 of COMMANDS, to be registered with a server. */
export function commandsV1Service(service: CommandsV1Service): RpcService {
  return rpcService('COMMANDS', 544239121, 1, commandsV1Procedures, service)
}
