/** Puts TLS with a user's ticket on any stream, such as one that passes through a node. */

import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import { connect, type TLSSocket } from 'node:tls'
import { peerChainOf } from '../../../distributed/trust/tls/peer-chain.ts'
import type { TicketPaths } from '../../../node/control/signing/ticket-paths.ts'
import { isLoopback, parseAddress } from '../../../stack/base/address/address.ts'
import { isLocalhost } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { CachedRevocations, readTicket } from '../../trust/ticket/ticket.ts'

interface ExpectedServer {
  readonly address: string
  /** The name that was called, which the certificate must contain in place of the address. */
  readonly serverName?: string
  /** The name of the node; without it, the certificate must contain the address. */
  readonly node?: string
}

/** @throws StackError `ERR_ACCESS` */
export async function secureWithTicket(
  socket: Duplex,
  paths: TicketPaths,
  { address, node, serverName = address }: ExpectedServer,
  signal: AbortSignal,
): Promise<TLSSocket> {
  const { credentials } = readTicket(paths)
  const controller = new AbortController()
  socket.on('close', () => controller.abort())
  await CachedRevocations.load(paths, credentials).follow(controller.signal)
  const { key, chain: cert } = credentials.own!
  // The chain is verified below, by the same rules as everywhere else, before anything is sent.
  const sealed = connect({ socket, key, cert, rejectUnauthorized: false })
  sealed.on('error', () => {}).on('close', () => socket.destroy())
  await once(sealed, 'secureConnect', { signal }).catch((cause: Error) => {
    throw new StackError('ERR_ACCESS', `the console at ${address} did not complete TLS`, {
      cause,
      hint: 'you are logged in, so commands use only TLS; PUTNEXT_TICKET_DIR=none calls in plain text',
    })
  })
  const parsed = parseAddress(isLocalhost(serverName) ? address : serverName)
  const needsAddress = node === undefined && (parsed === null || !isLoopback(parsed))
  const peer = credentials.verify(peerChainOf(sealed), 'server', needsAddress ? serverName : undefined)
  credentials.onRevocations = () => {
    // A node's stream outlives its certificate.
    const lapse = credentials.lapseOf({ ...peer, untilMs: Number.POSITIVE_INFINITY })
    if (lapse !== null) sealed.destroy(lapse)
  }
  const { kind, name } = peer
  if (kind === 'node' && name === (node ?? name)) return sealed
  const wanted = node === undefined ? 'a node' : `the node ${node}`
  throw new StackError('ERR_ACCESS', `the server at ${address} is the ${kind} ${name}, not ${wanted}`)
}
