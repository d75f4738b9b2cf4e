/**
 * Lets an attached command call services with its node's `trust`. The node pushes `tls` on its end of each connection,
 * so the key never leaves it. Only the node's user can attach, and could read the key anyway.
 */
import { StackError } from '../base/errors.ts'
import type { TcpConnection } from '../socket/tcp-connection.ts'
import { sealCall, setPlainPeers } from '../socket/trusted.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'
import type { ConnectionEnd } from '../transport/ends.ts'
import { type PeerIdentity, type Seal, type SealOptions, setTrust } from '../transport/trust.ts'

/** The request of a connection that is answered when the node has completed the handshake. */
export const SEAL_REQUEST = 'trust.seal'

type Handshake = { readonly peer: PeerIdentity | null; readonly protocol: string | null }

/** The node's side. After a failed handshake the connection ends with the reason, and the request is not answered. */
export function sealForProgram({ stream, remote }: TcpConnection, argument: unknown): Promise<Handshake> {
  return new Promise(resolve => {
    const { serverName = remote.address, protocols = [], needsTls13 = false } = argument as SealOptions
    const seal = sealCall(stream, remote.address, { serverName, protocols, needsTls13 })
    if (seal === null)
      throw new StackError('ERR_ACCESS', `the node has no TLS for calls to ${remote.address}`)
    seal.onSealed = error => error === null && resolve({ peer: seal.peer, protocol: seal.protocol })
  })
}

/** The program's side. It suits clients that write nothing before `onSealed`, as those of RPC. */
export function borrowTrust(runtime: Runtime, plain: readonly string[]): void {
  const refusalOf = (): StackError => new StackError('ERR_ACCESS', "a node's trust is lent only for calls")
  setTrust(runtime, { seal: sealInNode, refusalOf })
  setPlainPeers(runtime, plain)
}

function sealInNode(stream: Stream, options: SealOptions): Seal {
  const seal: Seal = {
    isSealed: false,
    isStale: false,
    peer: null,
    refusal: null,
    protocol: null,
    onSealed: null,
  }
  stream.ioctl(SEAL_REQUEST, options).then(
    handshake => {
      Object.assign(seal, handshake, { isSealed: true })
      if (!stream.isClosed) seal.onSealed?.(null)
    },
    error => {
      seal.onSealed?.(error)
      if (!stream.isClosed) (stream.driverState as ConnectionEnd).abort()
    },
  )
  return seal
}
