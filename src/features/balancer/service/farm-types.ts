// Made from farm.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdr } from '../../../distributed/rpc/xdr/index.ts'

export const FLOWS = 256

export interface SharedFlow {
  /** 6 or 17 */
  readonly protocol: number
  readonly client: readonly number[]
  /** the virtual one */
  readonly address: readonly number[]
  /** the client's above the other */
  readonly ports: number
  /** its address, a space, and its port, 0 for the one that was asked for */
  readonly backend: string
  /** an end has said that it sends no more */
  readonly isClosing: boolean
  /** the port by which the backend knows the client; 0 for direct return */
  readonly via: number
}
export const sharedFlowXdr: XdrCodec<SharedFlow> = xdr.struct(() => ({
  protocol: xdr.uint,
  client: xdr.arrayFixed(xdr.int, 4),
  address: xdr.arrayFixed(xdr.int, 4),
  ports: xdr.int,
  backend: xdr.string(64),
  isClosing: xdr.bool,
  via: xdr.uint,
}))

/**
 * flows/HOLDER/PAGE: written by the balancer that has the lease with this number. flows/HOLDER/+PAGE has connections that the next one could
 * place by its table, but does not know of.
 */
export interface FlowPage {
  /** 2 */
  readonly format: number
  readonly flows: readonly SharedFlow[]
}
export const flowPageXdr: XdrCodec<FlowPage> = xdr.struct(() => ({
  format: xdr.uint,
  flows: xdr.array(sharedFlowXdr, 256),
}))
