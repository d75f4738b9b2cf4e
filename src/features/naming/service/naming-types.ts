// Made from naming.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdr } from '../../../distributed/rpc/xdr/index.ts'

export const ADDRESSES = 16
export const TEXTS = 32
export const TEXT_BYTES = 1024

export type Address = string
export const addressXdr: XdrCodec<Address> = xdr.string(64)

export interface Text {
  readonly name: string
  readonly value: string
}
export const textXdr: XdrCodec<Text> = xdr.struct(() => ({ name: xdr.string(63), value: xdr.string(1024) }))

export const Health = {
  HEALTHY: 0,
  UNHEALTHY: 1,
  LEAVING: 2,
} as const
export type Health = (typeof Health)[keyof typeof Health]
export const healthXdr: XdrCodec<Health> = xdr.enum(Health)

export interface Entry {
  readonly addresses: readonly Address[]
  readonly port: number
  readonly isUdp: boolean
  readonly weight: number
  readonly priority: number
  readonly health: Health
  readonly texts: readonly Text[]
}
export const entryXdr: XdrCodec<Entry> = xdr.struct(() => ({
  addresses: xdr.array(addressXdr, 16),
  port: xdr.uint,
  isUdp: xdr.bool,
  weight: xdr.uint,
  priority: xdr.uint,
  health: healthXdr,
  texts: xdr.array(textXdr, 32),
}))

/** A later format has another number: who does not know it leaves the entry out. */
export type StoredEntry = { readonly format: 1; readonly entry: Entry }
export const storedEntryXdr: XdrCodec<StoredEntry> = xdr.union('format', xdr.uint, () => ({
  1: { entry: entryXdr },
}))
