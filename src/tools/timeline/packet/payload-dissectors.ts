/** TLS, HTTP and DNS at the beginning of a packet's payload, in plain words. */
import { u16 } from '../../../stack/base/bytes.ts'
import type { PacketHead } from './head.ts'

export type PacketFieldList = readonly (readonly [name: string, value: string])[]

export interface Dissection {
  /** A few words: "SYN", "Raft: vote request for term 3". */
  readonly summary: string
  readonly fields: PacketFieldList
  /** Matches the name of the sender's mark that this message brings the news of. */
  readonly step?: RegExp | undefined
}

const TLS_RECORDS: Readonly<Record<number, string>> = {
  20: 'change cipher spec',
  21: 'alert',
  22: 'handshake',
  23: 'encrypted data',
}
const TLS_HELLOS: Readonly<Record<number, string>> = { 1: 'client hello', 2: 'server hello' }
const TLS_RECORD_BYTES_MAX = 2 ** 14 + 2_048

const HTTP_REQUEST = /^(?:GET|HEAD|POST|PUT|DELETE|PATCH|OPTIONS|CONNECT) [!-~]+(?= HTTP\/1|$)/
const HTTP_RESPONSE = /(?<=^HTTP\/1\.[01] )\d{3}[ -~]*/
const HTTP_LINE_MAX = 60

export const DNS_PORT = 53
const DNS_HEADER_SIZE = 12
const DNS_LABEL_MAX = 63
const DNS_TYPES: Readonly<Record<number, string>> = {
  1: 'A',
  2: 'NS',
  5: 'CNAME',
  6: 'SOA',
  12: 'PTR',
  15: 'MX',
  16: 'TXT',
  28: 'AAAA',
  33: 'SRV',
}
const DNS_ERRORS = ['', 'format error', 'server failure', 'no such name', 'not implemented', 'refused']

/** The bytes as ASCII, with a middle dot for each that is not printable. */
export const printable = (bytes: Uint8Array): string =>
  Array.from(bytes, byte => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·')).join('')

export function dissectTls({ isTcp, payload }: PacketHead): Dissection | null {
  const record = TLS_RECORDS[payload[0]!]
  const length = u16(payload, 3)
  if (!isTcp || record === undefined || payload.length < 5) return null
  if (payload[1] !== 3 || payload[2]! > 4 || length > TLS_RECORD_BYTES_MAX) return null
  // An encrypted handshake message may begin with any byte, but its length will not fit the record.
  const isHello = record === 'handshake' && payload[6] === 0 && u16(payload, 7) + 4 <= length
  return {
    summary: `TLS: ${(isHello && TLS_HELLOS[payload[5]!]) || record}`,
    fields: [['TLS record', `${record}, ${length} bytes`]],
  }
}

export function dissectHttp({ isTcp, payload }: PacketHead): Dissection | null {
  const text = isTcp ? printable(payload) : ''
  const line = (HTTP_REQUEST.exec(text) ?? HTTP_RESPONSE.exec(text))?.[0]
  if (line === undefined) return null
  return {
    summary: `HTTP: ${line.length > HTTP_LINE_MAX ? `${line.slice(0, HTTP_LINE_MAX)}…` : line}`,
    fields: [],
  }
}

export function dissectDns(head: PacketHead): Dissection | null {
  // Over TCP a length stands before the message.
  const message = head.payload.subarray(head.isTcp ? 2 : 0)
  if (head.sourcePort !== DNS_PORT && head.destinationPort !== DNS_PORT) return null
  if (message.length < DNS_HEADER_SIZE || u16(message, 4) !== 1) return null
  const labels: string[] = []
  let at = DNS_HEADER_SIZE
  for (; message[at]! > 0 && message[at]! <= DNS_LABEL_MAX; at += message[at]! + 1)
    labels.push(printable(message.subarray(at + 1, at + 1 + message[at]!)))
  const type = u16(message, at + 1)
  const name = labels.join('.') || '.'
  const question = at + 3 > message.length ? `${name}…` : `${DNS_TYPES[type] ?? `type ${type}`} ${name}`
  const code = message[3]! & 15
  const count = u16(message, 6)
  const outcome =
    code === 0 ? `${count} record${count === 1 ? '' : 's'}` : (DNS_ERRORS[code] ?? `error ${code}`)
  return {
    summary: message[2]! < 0x80 ? `DNS: query ${question}` : `DNS: answer ${question}, ${outcome}`,
    fields: [['DNS id', String(u16(message, 0))]],
  }
}
