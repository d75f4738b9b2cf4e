/**
 * The messages between a supervisor and its child, on Node's IPC channel. They may be different versions of Putnext, so
 * messages are only ever added, and unknown ones are ignored.
 */

import type { AddressInfo } from 'node:net'
import type { IncarnationOutcome } from '../../../node/process/incarnation.ts'
import type { ProductNode } from '../../shared/product-types.ts'
import type { Crash } from '../managed/image.ts'

/** Interval between heartbeats, in ms. */
export const HEARTBEAT_MS = 250

export type SupervisorMessage =
  /** The first message: the node's own file as the supervisor read it, earlier crashes, and the published ports. */
  | {
      readonly putnext: 'file'
      readonly text: string
      readonly crashes?: readonly Crash[]
      readonly published?: readonly AddressInfo[]
    }
  /** Comes with a socket that a published port has accepted. `stranger` is its address, if it is not the node's user or root. */
  | { readonly putnext: 'connection'; readonly port: number; readonly stranger?: string | undefined }
  | { readonly putnext: 'stop' }

export type ChildMessage =
  | { readonly putnext: 'beat' }
  | { readonly putnext: 'trial'; readonly id: string | null }
  | { readonly putnext: 'started' }
  | { readonly putnext: 'ready'; readonly ipc: string | null }
  | { readonly putnext: 'own'; readonly file: unknown }
  | { readonly putnext: 'restart'; readonly reason: string }
  | { readonly putnext: 'ended'; readonly outcome: IncarnationOutcome }
  | { readonly putnext: 'failed'; readonly reason: string }

/**
 * Returns true if the node may report `ready`. Returns false if it ends before its services have started or failed, as when it
 * restarts for a package.
 */
export function hasCaughtUp(node: ProductNode): boolean {
  const { serving, problems } = node.status().centre!
  return serving || problems.length > 0
}
