/** The gateway's port 53, on UDP and TCP. It checks queries and writes answers; its owner says what a name means. */

import { parseAddress } from '../../../stack/base/address/address.ts'
import { u16 } from '../../../stack/base/bytes.ts'
import { remoteOf, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { REMOTE_PORT } from '../../../stack/transport/unitdata.ts'
import {
  DNS_PORT,
  FLAG,
  HEADER_BYTES,
  MESSAGE_BYTES_MAX,
  OPCODE_MASK,
  RCODE,
  TYPE,
  UDP_BYTES,
} from '../../dns/constants.ts'
import { appendOpt } from '../../dns/edns.ts'
import { readName } from '../../dns/names-text.ts'
import { DnsQuestion } from '../../dns/question.ts'
import { DnsStreams, QUERY_BYTES_MAX } from '../../dns/streams.ts'
import { DnsWriter } from '../../dns/writer.ts'

/** Most addresses in an answer of our own, which then fits 512 bytes with any name. */
const ADDRESSES_MAX = 8

/** A well-formed query with one question. */
export interface GuestQuery {
  /** Name in lower case, in which a dot inside a label is escaped. */
  readonly name: string
  readonly type: number
  readonly bytes: Uint8Array
  /** Largest answer, in bytes. */
  readonly limit: number
  readonly isTcp: boolean
  readonly hasEdns: boolean
}

/** A whole message, a response code, or the name's addresses of both families. */
export type GuestAnswer = Uint8Array | number | readonly string[]
type Resolve = (query: GuestQuery) => Promise<GuestAnswer>

/** @returns a function that closes the ports */
export function serveDns(runtime: Runtime, address: string, resolve: Resolve): () => void {
  const listenAt = { address, port: DNS_PORT }
  const streams = new DnsStreams(runtime, listenAt, bytes => answerQuery(bytes, false, resolve))
  const endpoint = UdpEndpoint.open(runtime, { bind: listenAt }, 'dns')
  endpoint.onMessage = mp => {
    const client = { address: remoteOf(mp), port: mp.dblk.arena.words[(mp.rptr >> 2) + REMOTE_PORT]! }
    const bytes = new Uint8Array(mp.cont === null ? 0 : Math.min(messageBytes(mp.cont), QUERY_BYTES_MAX))
    if (mp.cont !== null) readMessage(mp.cont, 0, bytes, 0, bytes.length, 'edge')
    freemsg(mp)
    answerQuery(bytes, true, resolve)
      .then(
        answer =>
          answer !== null && !endpoint.stream.isClosed && endpoint.sendOwned(answer, client, () => {}),
      )
      // Without a free block the answer is lost, and the client asks again.
      .catch(() => {})
  }
  return () => {
    endpoint.close()
    streams.close()
  }
}

async function answerQuery(bytes: Uint8Array, isUdp: boolean, resolve: Resolve): Promise<Uint8Array | null> {
  const question = new DnsQuestion()
  const rcode = question.read(bytes, 0, bytes.length)
  if (rcode < 0) return null
  const { type, end, udpBytes, hasEdns } = question
  const name = readName(bytes, HEADER_BYTES, 0, end)?.name
  if (rcode !== RCODE.NOERROR || name === undefined)
    return localAnswer(bytes, question, rcode || RCODE.FORMERR)
  const limit = isUdp ? Math.min(udpBytes, UDP_BYTES) : MESSAGE_BYTES_MAX
  const answer = await resolve({ name, type, bytes, limit, isTcp: !isUdp, hasEdns }).catch(
    () => RCODE.SERVFAIL,
  )
  if (answer instanceof Uint8Array) return answer
  return typeof answer === 'number'
    ? localAnswer(bytes, question, answer)
    : localAnswer(bytes, question, RCODE.NOERROR, name, answer)
}

function localAnswer(
  query: Uint8Array,
  question: DnsQuestion,
  rcode: number,
  name = '',
  addresses: readonly string[] = [],
): Uint8Array {
  const { type, end, hasEdns, isDnssecOk, optBytes: ownBytes } = question
  const found = addresses
    .map(text => parseAddress(text)!)
    .filter(({ family }) => type === (family === 4 ? TYPE.A : TYPE.AAAA))
    .slice(0, ADDRESSES_MAX)
  const writer = new DnsWriter()
  writer.setU16(0, u16(query, 0))
  writer.setU16(2, FLAG.QR | FLAG.RA | (u16(query, 2) & (OPCODE_MASK | FLAG.RD)) | (rcode & 15))
  writer.setU16(4, end > HEADER_BYTES ? 1 : 0)
  writer.setU16(6, found.length)
  writer.copyQuestion(query.subarray(HEADER_BYTES, end))
  for (const { family, words } of found)
    writer.record({ name, type, ttl: 0, write: () => writer.words(family === 4 ? words.slice(3) : words) })
  writer.raw(new Uint8Array(ownBytes))
  const answer = writer.take()
  if (hasEdns) appendOpt(answer, 0, answer.length - ownBytes, isDnssecOk, rcode >> 4)
  return answer
}
