/** Finds the addresses of names for the sockets of a node: in its table of hosts, and then by asking its DNS servers. */
import { formatAddress, fromV4Word, fromWords } from '../../stack/base/address.ts'
import { BoundedMap } from '../../stack/base/bounded-map.ts'
import { u16 } from '../../stack/base/bytes.ts'
import { addressesOfHost, isLocalhost } from '../../stack/base/hosts.ts'
import { after, type Instant, milliseconds } from '../../stack/base/time.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { DNS_PORT, FLAG, HEADER_BYTES, RCODE, TYPE } from './constants.ts'
import { askServers } from './exchange.ts'
import { isDnsName, readName } from './names-text.ts'
import { skipName } from './question.ts'
import { shortestTtl } from './ttl.ts'
import { DnsWriter } from './writer.ts'

/** The name servers, and the search domains for short names. */
export interface Known {
  readonly servers: readonly string[]
  readonly search: readonly string[]
}

const TIMEOUT_MS = 2_000
const NAMES_MAX = 1_000
/** Maximum concurrent queries. */
const ASKED_MAX = 256

type Addresses = readonly string[]
interface Kept {
  readonly found: Addresses
  readonly until: Instant
}

export class DnsResolver {
  private readonly host: SocketHost
  private readonly known: () => Known
  private readonly kept = new BoundedMap<string, Kept>(NAMES_MAX)
  private readonly asked = new Map<string, Promise<Addresses | null>>()

  /** @param known - called for each lookup, since a link may have learned of other servers */
  constructor(host: SocketHost, known: () => Known) {
    this.host = host
    this.known = known
  }

  /**
   * Looks in the table of hosts, and then queries the DNS servers, if there are any.
   * @param family - 0 for both
   * @returns an empty list if there is no such name; null if no server answers
   */
  async find(name: string, family: 0 | 4 | 6 = 0): Promise<Addresses | null> {
    const known = this.inTable(name).filter(
      address => family === 0 || address.includes(':') === (family === 6),
    )
    const { servers, search } = this.known()
    if (known.length > 0 || servers.length === 0 || !isDnsName(name)) return known
    const types = family === 0 ? [TYPE.A, TYPE.AAAA] : [family === 4 ? TYPE.A : TYPE.AAAA]
    let isSure = true
    for (const whole of candidates(name.toLowerCase(), search).filter(isDnsName)) {
      const answers = await Promise.all(types.map(type => this.ask(whole, type, servers)))
      const found = answers.flatMap(answer => answer ?? [])
      if (found.length > 0) return found
      if (answers.includes(null)) isSure = false
    }
    return isSure ? [] : null
  }

  private inTable(name: string): Addresses {
    const found = addressesOfHost(this.host.hosts ?? {}, name)
    return found.length === 0 && isLocalhost(name) ? LOOPBACKS : found
  }

  private ask(name: string, type: number, servers: readonly string[]): Promise<Addresses | null> {
    const key = `${type} ${name} ${servers.join()}`
    const kept = this.kept.get(key)
    if (kept !== undefined && kept.until > this.host.runtime.clock.now()) return Promise.resolve(kept.found)
    const known = this.asked.get(key)
    if (known !== undefined) return known
    if (this.asked.size >= ASKED_MAX) return Promise.resolve(null)
    const asked = this.askServers(key, name, type, servers).finally(() => this.asked.delete(key))
    this.asked.set(key, asked)
    return asked
  }

  private async askServers(
    key: string,
    name: string,
    type: number,
    servers: readonly string[],
  ): Promise<Addresses | null> {
    const places = servers.map(address => ({ address, port: DNS_PORT }))
    const inquiry = { query: queryFor(name, type), isSecure: false, timeoutMs: TIMEOUT_MS }
    const answer = await askServers(this.host, places, inquiry)
    const rcode = answer === null ? RCODE.SERVFAIL : answer[3]! & 15
    if (answer === null || (rcode !== RCODE.NOERROR && rcode !== RCODE.NXDOMAIN)) return null
    const found = addressesIn(answer, name, type)
    this.keep(key, found, shortestTtl(answer))
    return found
  }

  private keep(key: string, found: Addresses, seconds: number): void {
    this.kept.delete(key)
    if (seconds === 0) return
    this.kept.set(key, { found, until: after(this.host.runtime.clock.now(), milliseconds(seconds * 1_000)) })
  }
}

const LOOPBACKS = ['127.0.0.1', '::1']

/**
 * Returns the names to try. A name with a dot is tried unchanged before the search domains; any other name after them.
 */
function candidates(name: string, search: readonly string[]): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)]
  const longer = search.map(domain => `${name}.${domain.toLowerCase()}`)
  return name.includes('.') ? [name, ...longer] : [...longer, name]
}

function queryFor(name: string, type: number): Uint8Array {
  const writer = new DnsWriter()
  writer.question(name, type)
  writer.setU16(2, FLAG.RD)
  writer.setU16(4, 1)
  return writer.take()
}

/** The texts of a name's TXT records, never from a cache. @returns null if no server answers */
export async function findTexts(
  host: SocketHost,
  servers: readonly string[],
  name: string,
): Promise<string[] | null> {
  if (!isDnsName(name)) return []
  const places = servers.map(address => ({ address, port: DNS_PORT }))
  const answer = await askServers(host, places, {
    query: queryFor(name, TYPE.TXT),
    isSecure: false,
    timeoutMs: TIMEOUT_MS,
  })
  const rcode = answer === null ? RCODE.SERVFAIL : answer[3]! & 15
  if (answer === null || (rcode !== RCODE.NOERROR && rcode !== RCODE.NXDOMAIN)) return null
  return recordsIn(answer, name, TYPE.TXT).map(data => {
    let text = ''
    for (let at = 0; at < data.length; at += 1 + data[at]!)
      text += String.fromCharCode(...data.subarray(at + 1, at + 1 + data[at]!))
    return text
  })
}

/** The addresses of a name in an answer, following aliases. */
export const addressesIn = (answer: Uint8Array, name: string, type: number): string[] =>
  recordsIn(answer, name, type)
    .filter(data => data.length === (type === TYPE.A ? 4 : 16))
    .map(data => addressAt(data, 0, data.length))

/** The data of a name's records of one type, following aliases. */
function recordsIn(answer: Uint8Array, name: string, type: number): Uint8Array[] {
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
    } else if (found === type)
      records.set(owner.name, [...(records.get(owner.name) ?? []), answer.subarray(data, at)])
  }
  let last = name
  // A chain that is longer than the number of aliases is a loop.
  for (let left = aliases.size; left > 0 && aliases.has(last); left--) last = aliases.get(last)!
  return records.get(last) ?? []
}

function addressAt(bytes: Uint8Array, at: number, size: number): string {
  const word = (i: number): number => (u16(bytes, at + 4 * i) << 16) | u16(bytes, at + 4 * i + 2)
  return formatAddress(size === 4 ? fromV4Word(word(0)) : fromWords(6, word(0), word(1), word(2), word(3)))
}
