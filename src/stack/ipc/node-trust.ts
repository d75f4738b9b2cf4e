/**
 * Lets an attached command call services with its node's `trust`. The node pushes `tls` on its end of each connection,
 * so the key never leaves it. Only the node's user can attach, and could read the key anyway.
 */

import { StackError } from '../base/errors.ts'
import { callGuarded } from '../base/rethrow.ts'
import type { TcpConnection } from '../socket/tcp/connection.ts'
import { sealCall, setPlainPeers } from '../socket/trusted.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'
import type { ConnectionEnd } from '../transport/primitives.ts'
import { type Seal, type SealOptions, setTrust } from '../transport/trust.ts'

/** The request of a connection that is answered when the node has completed the handshake. */
export const SEAL_REQUEST = 'trust.seal'

/** Shortest and longest use of a borrowed connection for new calls, in ms. */
const FRESH_MS_MIN = 1_000
const FRESH_MS_MAX = 86_400_000

type Handshake = Pick<Seal, 'peer' | 'protocol'> & { readonly freshMs?: number }

/** The node's side. After a failed handshake the connection ends with the reason, and the request is not answered. */
export function sealForProgram({ stream, remote }: TcpConnection, argument: unknown): Promise<Handshake> {
  return new Promise(resolve => {
    const { serverName = remote.address, protocols = [], needsTls13 = false } = argument as SealOptions
    const seal = sealCall(stream, remote.address, { serverName, protocols, needsTls13 })
    if (seal === null)
      throw new StackError('ERR_ACCESS', `the node has no TLS for calls to ${remote.address}`)
    seal.onSealed = error => {
      // The program does not see renewals, so it reconnects after half of the time that the certificates have left.
      const freshMs = Math.min(((seal.untilMs ?? 0) - stream.runtime.wallMs()) / 2, FRESH_MS_MAX)
      if (error === null)
        resolve({ peer: seal.peer, protocol: seal.protocol, freshMs: Math.max(freshMs, FRESH_MS_MIN) })
    }
  })
}

/** The program's side. It suits clients that write nothing before `onSealed`, as those of RPC. */
export function borrowTrust(runtime: Runtime, plain: readonly string[]): void {
  const refusalOf = (): StackError => new StackError('ERR_ACCESS', "a node's trust is lent only for calls")
  setTrust(runtime, { seal: sealInNode, refusalOf })
  setPlainPeers(runtime, plain)
}

function sealInNode(stream: Stream, options: SealOptions): Seal {
  const { wallMs } = stream.runtime
  let sealedMs = Number.NEGATIVE_INFINITY
  let staleMs = Number.POSITIVE_INFINITY
  const seal: Seal = {
    isSealed: false,
    get isStale() {
      // After the clock was set back, the time that the certificates have left is not known.
      const nowMs = wallMs()
      return nowMs > staleMs || nowMs < sealedMs
    },
    peer: null,
    refusal: null,
    protocol: null,
    onSealed: null,
  }
  stream.ioctl(SEAL_REQUEST, options).then(
    answer => {
      const { freshMs = FRESH_MS_MAX, ...handshake } = answer as Handshake
      sealedMs = wallMs()
      staleMs = sealedMs + freshMs
      Object.assign(seal, handshake, { isSealed: true })
      if (!stream.isClosed) callGuarded(() => seal.onSealed?.(null))
    },
    error => {
      callGuarded(() => seal.onSealed?.(error))
      if (!stream.isClosed) (stream.driverState as ConnectionEnd).abort()
    },
  )
  return seal
}
