/**
 * Finds the addresses of names for the sockets of a node: in its table of hosts, and then by asking its DNS servers.
 *
 * - A query to a silent server is repeated after 1, 2, 4 and then every 8 s, and the next server is asked too after
 *   2 s. A late answer still counts.
 * - After an error, a referral or an unreachable server, the next server is asked at once, and this one again later.
 * - If a later server knows no such name, an earlier, silent server gets 5 s to answer.
 * - When a carrier returns, or a link learns other addresses, routes or DNS settings, all answers are forgotten. A
 *   lookup that is under way then asks again.
 */

import { addressesOfHost, isLocalhost } from '../../stack/base/address/hosts.ts'
import { BoundedMap } from '../../stack/base/bounded-map.ts'
import { pause } from '../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../stack/base/time.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { networkChanges } from '../../stack/transport/network-changes.ts'
import { isDnsName, TYPE } from './constants.ts'
import type { AddressAnswer } from './queries.ts'

/** The name servers, and the search domains for short names. */
export interface ResolverConfig {
  readonly servers: readonly string[]
  readonly search: readonly string[]
}

const NAMES_MAX = 1_000
/** Most questions that are out at once, and most that there are with those that wait for their turn. */
const IN_FLIGHT_MAX = 256
const PENDING_MAX = 8_192
/** Wait for AAAA once A has addresses, in ms. Some servers ignore that type (RFC 4074). */
const AAAA_MS = 3_000
/** Longest time for which the lack of an address is cached, in seconds. */
const NEGATIVE_TTL_SECONDS_MAX = 5
const FAILURES_MAX = 256
const WARN_MS = 60_000

type Queries = typeof import('./queries.ts')
type Addresses = readonly string[]
interface CacheEntry {
  readonly answer: AddressAnswer
  readonly until: Instant
}
interface PendingQuery {
  readonly answer: Promise<AddressAnswer>
  /** Resolves if a server knows no such address, while the answer waits for an earlier server. */
  readonly negative: Promise<unknown>
}

export class DnsResolver {
  private readonly host: SocketHost
  private readonly config: () => ResolverConfig
  private readonly cache = new BoundedMap<string, CacheEntry>(NAMES_MAX)
  private readonly pending = new Map<string, PendingQuery>()
  private readonly waiting: (() => void)[] = []
  private readonly failures = new BoundedMap<string, string>(FAILURES_MAX)
  private quietUntil: Instant | null = null
  private queries: Queries | null = null

  /** @param known - called for each lookup, since a link may have learned of other servers */
  constructor(host: SocketHost, known: () => ResolverConfig) {
    this.host = host
    this.config = known
  }

  /** Loads the code for queries ahead of the first one. */
  async load(): Promise<Queries> {
    this.queries = await import('./queries.ts')
    return this.queries
  }

  /**
   * Looks in the table of hosts, and then queries the DNS servers, if there are any.
   * @param family - 0 for both
   * @returns an empty list if there is no such name; null if no server answers
   */
  async find(name: string, family: 0 | 4 | 6 = 0): Promise<Addresses | null> {
    const known = this.findInHosts(name).filter(
      address => family === 0 || address.includes(':') === (family === 6),
    )
    const before = this.config()
    if (known.length > 0 || before.servers.length === 0 || !isDnsName(name)) return known
    const types = family === 0 ? [TYPE.A, TYPE.AAAA] : [family === 4 ? TYPE.A : TYPE.AAAA]
    const { runtime } = this.host
    const changes = networkChanges(runtime)
    let result = await this.search(name.toLowerCase(), before.search, types)
    const { search } = this.config()
    const isUnfound = typeof result === 'string' || result.length === 0
    // A result combines several answers, and some may be those of the former network.
    if (changes !== networkChanges(runtime) || (isUnfound && search.join() !== before.search.join()))
      result = await this.search(name.toLowerCase(), search, types)
    if (typeof result !== 'string') return result
    this.failures.set(name, result)
    const now = runtime.clock.now()
    if (this.quietUntil === null || now >= this.quietUntil) {
      this.quietUntil = after(now, milliseconds(WARN_MS))
      runtime.event('warn', 'dns.failed', this.explainFailure(name))
    }
    return null
  }

  /** Says what each server did, after {@link find} has returned null for this name. */
  explainFailure(name: string): string {
    return `no DNS server resolves ${name}: ${this.failures.get(name) ?? this.config().servers.join(', ')}`
  }

  /** @returns addresses, or the first failure */
  private async search(
    name: string,
    domains: readonly string[],
    types: number[],
  ): Promise<Addresses | string> {
    let failure: string | undefined
    let isSilent = false
    for (const fullName of candidates(name, domains).filter(isDnsName)) {
      // As in the C library, silence ends the search list: a later domain may have another host of that name.
      if (isSilent && fullName !== name) continue
      const answers = await this.queryTypes(fullName, types)
      const found = answers.flatMap(answer => answer.addresses)
      if (found.length > 0) return found
      if (!answers.some(answer => answer.isMissing))
        failure ??= answers.find(answer => answer.failure)?.failure
      isSilent ||= fullName !== name && answers.every(answer => answer.isSilent)
    }
    return failure ?? []
  }

  /** @returns the answers in the order of the types, without a late one for AAAA if A has addresses */
  private async queryTypes(name: string, types: readonly number[]): Promise<AddressAnswer[]> {
    const queries = types.map(type => this.query(name, type))
    const answers: AddressAnswer[] = []
    const all = queries.map(({ answer }, i) => answer.then(given => (answers[i] = given)))
    if ((await Promise.race(all)).addresses.length === 0) return Promise.all(all)
    const done = new AbortController()
    const [first, second] = queries.map(({ negative }, i) => Promise.race([all[i], negative]))
    await first
    await Promise.race([second, pause(this.host.runtime, AAAA_MS, done.signal)])
    done.abort()
    return answers.flat()
  }

  private findInHosts(name: string): Addresses {
    const found = addressesOfHost(this.host.hosts ?? {}, name)
    return found.length === 0 && isLocalhost(name) ? LOOPBACKS : found
  }

  private query(name: string, type: number): PendingQuery {
    const { runtime } = this.host
    const keyNow = (): string => `${type} ${name} ${networkChanges(runtime)} ${this.config().servers.join()}`
    const key = keyNow()
    const { clock } = runtime
    const cached = this.cache.get(key)
    if (cached !== undefined && cached.until > clock.now()) return settled(cached.answer)
    const known = this.pending.get(key)
    if (known !== undefined) return known
    if (this.pending.size >= PENDING_MAX)
      return settled({
        addresses: [],
        ttlSeconds: 0,
        failure: `${PENDING_MAX} queries are waiting already (the limit)`,
      })
    const { promise: negative, resolve: onDenied } = Promise.withResolvers<void>()
    const query = async (): Promise<AddressAnswer> => {
      if (this.pending.size >= IN_FLIGHT_MAX) await new Promise<void>(resolve => this.waiting.push(resolve))
      const { queryAddresses } = this.queries ?? (await this.load())
      const answer = await queryAddresses(this.host, () => this.config().servers, name, type, onDenied)
      const seconds =
        answer.addresses.length > 0
          ? answer.ttlSeconds
          : Math.min(answer.ttlSeconds, NEGATIVE_TTL_SECONDS_MAX)
      this.cache.delete(key)
      // After a change of the network or the servers, the answer may be that of either.
      if (seconds > 0 && key === keyNow())
        this.cache.set(key, { answer, until: after(clock.now(), milliseconds(seconds * 1_000)) })
      return answer
    }
    const answer = query().finally(() => {
      this.pending.delete(key)
      this.waiting.shift()?.()
    })
    const pending = { answer, negative }
    this.pending.set(key, pending)
    return pending
  }
}

const settled = (answer: AddressAnswer): PendingQuery => ({
  answer: Promise.resolve(answer),
  negative: new Promise(() => {}),
})

const LOOPBACKS = ['127.0.0.1', '::1']

/**
 * Returns the names to try. A name with a dot is tried unchanged before the search domains; any other name after them.
 */
function candidates(name: string, search: readonly string[]): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)]
  const longer = search.map(domain => `${name}.${domain.toLowerCase()}`)
  return name.includes('.') ? [name, ...longer] : [...longer, name]
}
