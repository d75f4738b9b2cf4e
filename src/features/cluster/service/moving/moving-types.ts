// Made from moving.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

export const STATE_BYTES = 1000000
export const REPLY_BYTES = 65536
export const SESSIONS = 1024
export const CALLS = 4096
export const TROUBLE_BYTES = 1000

export interface Placement {
  readonly node: string
  /** why it does not run there; empty if there is none */
  readonly trouble: string
}
export const placementXdr: XdrCodec<Placement> = xdr.struct(() => ({
  node: xdr.string(63),
  trouble: xdr.string(1000),
}))

/** A later format has another number. */
export type StoredPlacement = { readonly format: 1; readonly placement: Placement }
export const storedPlacementXdr: XdrCodec<StoredPlacement> = xdr.union('format', xdr.uint, () => ({
  1: { placement: placementXdr },
}))

export interface State {
  /** of the service's own format */
  readonly stateVersion: number
  readonly bytes: Uint8Array
}
export const stateXdr: XdrCodec<State> = xdr.struct(() => ({
  stateVersion: xdr.uint,
  bytes: xdr.opaque(1000000),
}))

export type StoredState = { readonly format: 1; readonly state: State }
export const storedStateXdr: XdrCodec<StoredState> = xdr.union('format', xdr.uint, () => ({
  1: { state: stateXdr },
}))

/** A call that its client may send again. */
export interface CachedCall {
  readonly xid: number
  readonly checksum: number
  readonly ran: boolean
  /** empty if there is none */
  readonly reply: Uint8Array
}
export const cachedCallXdr: XdrCodec<CachedCall> = xdr.struct(() => ({
  xid: xdr.int,
  checksum: xdr.int,
  ran: xdr.bool,
  reply: xdr.opaque(65536),
}))

export interface SavedSession {
  readonly request: Uint8Array
  readonly handle: Uint8Array
  readonly oldest: number | null
  readonly calls: readonly CachedCall[]
}
export const savedSessionXdr: XdrCodec<SavedSession> = xdr.struct(() => ({
  request: xdr.opaque(400),
  handle: xdr.opaque(400),
  oldest: xdr.optional(xdr.int),
  calls: xdr.array(cachedCallXdr, 4096),
}))

export type StoredSessions = { readonly format: 1; readonly sessions: readonly SavedSession[] }
export const storedSessionsXdr: XdrCodec<StoredSessions> = xdr.union('format', xdr.uint, () => ({
  1: { sessions: xdr.array(savedSessionXdr, 1024) },
}))
