/** Asks DNS servers for the records of a name, and reads their answers. */
import { formatAddress, fromV4Word, fromWords } from '../../stack/base/address/address.ts'
import { u16 } from '../../stack/base/bytes.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { DNS_PORT, FLAG, HEADER_BYTES, isDnsName, RCODE, TYPE } from './constants.ts'
import { type DnsLookupResult, queryServers } from './lookup.ts'
import { readName } from './names-text.ts'
import { skipName } from './question.ts'
import { shortestTtl } from './ttl.ts'
import { DnsWriter } from './writer.ts'

/** The C library gives each of its first three servers this time, twice. In ms. */
const TURN_MS = 5_000
const TURNS_MAX = 6
const STEP_MS = 2_000

export function encodeQuery(name: string, type: number): Uint8Array {
  const writer = new DnsWriter()
  writer.question(name, type)
  writer.setU16(2, FLAG.RD)
  writer.setU16(4, 1)
  return writer.take()
}

function queryRecords(
  host: SocketHost,
  servers: () => readonly string[],
  name: string,
  type: number,
  onNegative = (): void => {},
): Promise<DnsLookupResult> {
  return queryServers(host, () => servers().map(address => ({ address, port: DNS_PORT })), {
    query: encodeQuery(name, type),
    isDnssecOk: false,
    staggerMs: STEP_MS,
    graceMs: TURN_MS,
    limitMs: TURN_MS * Math.min(TURNS_MAX, 2 * (servers().length || 1)),
    onNegative,
  })
}

/** What the servers say about the addresses of one type. */
export interface AddressAnswer extends Omit<DnsLookupResult, 'answer'> {
  readonly addresses: readonly string[]
  /** Whether the name has no records of any type. */
  readonly isMissing?: boolean
  /** How long the answer may be kept. */
  readonly ttlSeconds: number
}

/** @param onDenied - see `Inquiry` */
export async function queryAddresses(
  host: SocketHost,
  servers: () => readonly string[],
  name: string,
  type: number,
  onDenied: () => void,
): Promise<AddressAnswer> {
  const { answer, ...how } = await queryRecords(host, servers, name, type, onDenied)
  if (answer === null || how.failure !== undefined) return { addresses: [], ttlSeconds: 0, ...how }
  const isMissing = (answer[3]! & 15) === RCODE.NXDOMAIN
  return { addresses: addressesIn(answer, name, type), isMissing, ttlSeconds: shortestTtl(answer) }
}

/** The texts of a name's TXT records, never from a cache. @returns null if no server answers */
export async function findTexts(
  host: SocketHost,
  servers: readonly string[],
  name: string,
): Promise<string[] | null> {
  if (!isDnsName(name)) return []
  const { answer, failure } = await queryRecords(host, () => servers, name, TYPE.TXT)
  if (answer === null || failure !== undefined) return null
  return recordsIn(answer, name, TYPE.TXT).map(data => {
    let text = ''
    for (let at = 0; at < data.length; at += 1 + data[at]!)
      text += String.fromCharCode(...data.subarray(at + 1, at + 1 + data[at]!))
    return text
  })
}

/** The addresses of a name in an answer, following aliases. @param chain - receives the names that these lead to */
export const addressesIn = (answer: Uint8Array, name: string, type: number, chain?: string[]): string[] =>
  recordsIn(answer, name, type, chain)
    .filter(data => data.length === (type === TYPE.A ? 4 : 16))
    .map(data => addressAt(data, 0, data.length))

/** The data of a name's records of one type, following aliases. */
function recordsIn(answer: Uint8Array, name: string, type: number, chain?: string[]): Uint8Array[] {
  const aliases = new Map<string, string>()
  const records = new Map<string, Uint8Array[]>()
  let at = skipName(answer, HEADER_BYTES, answer.length) + 4
  for (let left = u16(answer, 6); left > 0; left--) {
    const owner = readName(answer, at, 0, answer.length)
    if (owner === null || owner.next + 10 > answer.length) break
    const data = owner.next + 10
    at = data + u16(answer, owner.next + 8)
    if (at > answer.length) break
    const found = u16(answer, owner.next)
    if (found === TYPE.CNAME) {
      const target = readName(answer, data, 0, answer.length)
      if (target !== null) aliases.set(owner.name, target.name)
    } else if (found === type) records.getOrInsert(owner.name, []).push(answer.subarray(data, at))
  }
  let last = name
  // A chain that is longer than the number of aliases is a loop.
  for (let left = aliases.size; left > 0 && aliases.has(last) && !records.has(last); left--) {
    last = aliases.get(last)!
    chain?.push(last)
  }
  return records.get(last) ?? []
}

function addressAt(bytes: Uint8Array, at: number, size: number): string {
  const word = (i: number): number => (u16(bytes, at + 4 * i) << 16) | u16(bytes, at + 4 * i + 2)
  return formatAddress(size === 4 ? fromV4Word(word(0)) : fromWords(6, word(0), word(1), word(2), word(3)))
}
