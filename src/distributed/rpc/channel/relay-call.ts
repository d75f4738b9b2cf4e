/**
 * The calls that set up a relayed connection, as HTTP's CONNECT does. Each is the first on its connection, in plain text.
 *
 *   client --- RELAY_CONNECT(group, member) ---> relay --- RELAY_FOR(clients) ---> server
 *
 * After the server's reply, the relay only copies bytes. So TLS is between the client and the server, and the server's
 * gate checks the client's address as well as the relay's.
 */
import type { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { ReplyHeader, readReply, writeCall } from '../message.ts'
import { XdrDecoder, XdrEncoder } from '../xdr/index.ts'

export const RELAY_PROGRAM = 0x20706e16
export const RELAY_CONNECT = 1
export const RELAY_FOR = 2

/** The server to which a relay is asked to connect. The relay knows its address. */
export interface RelayConnect {
  readonly group: bigint
  readonly member: bigint
}

function makeCall(arena: Arena, xid: number, procedure: number, put: (encoder: XdrEncoder) => void): Mblk {
  const encoder = new XdrEncoder(arena)
  encoder.start()
  writeCall(encoder, xid, RELAY_PROGRAM, 1, procedure)
  put(encoder)
  return encoder.finish()
}

/** @returns an owned message @throws XdrError `xdr-no-buffers` */
export const makeRelayConnect = (arena: Arena, xid: number, { group, member }: RelayConnect): Mblk =>
  makeCall(arena, xid, RELAY_CONNECT, encoder => {
    encoder.putHyper('group', group)
    encoder.putHyper('member', member)
  })

/** @param clients - as for `readClients` @returns an owned message @throws XdrError `xdr-no-buffers` */
export const makeRelayFor = (arena: Arena, xid: number, clients: string): Mblk =>
  makeCall(arena, xid, RELAY_FOR, encoder => encoder.putLatin1('clients', clients))

/** A server that does not know these calls refuses them. */
export function isRelayAccepted(mp: BorrowedMblk, xid: number): boolean {
  const decoder = new XdrDecoder()
  const reply = new ReplyHeader()
  decoder.start(mp, 'reply')
  const fault = readReply(decoder, reply)
  decoder.abort()
  return fault === null && reply.xid === xid && reply.isSuccess
}
