/**
 * Solicits the routers of a link, and keeps what they have advertised, each statement with its lifetime (RFC 4861 §6.3,
 * RFC 4862 §5.5, RFC 4191, RFC 8106). A state machine without I/O, like `neighbours.ts`. `configuration.ts` says what
 * follows from the statements.
 *
 * When the carrier returns, the link may be on another network. Nothing changes until a router answers. If it repeats
 * a known prefix, this is the network on which that was learned (compare RFC 6059). Statements from other networks are
 * stale: they rank last, and are soon dropped.
 *
 * The node asks for routers until one answers, at intervals from 4 s to an hour (RFC 7559). An advertised MTU or hop
 * limit applies only to IPv6, and `limits.ttl` takes precedence.
 */
import {
  type AddressWords,
  isLinkLocalV6,
  isMulticastV6,
  maskWord,
  sameWords,
} from '../../base/address/address.ts'
import { backoff } from '../../base/delay.ts'
import type { Random } from '../../base/prng.ts'
import { IPV6_MTU_MIN } from '../../base/wire.ts'
import type { AdvertisedPrefix, AdvertisedRoute, Advertisement } from '../wire/router.ts'

/** Maximum default routers per link. Further ones are ignored. */
export const ROUTERS_MAX = 8
/** Maximum prefixes per link that are on the link, and that give an address. Further ones are ignored. */
export const PREFIXES_MAX = 16
/** Maximum statements of each kind. A further name replaces the one that expires first. */
const LIMITS = {
  router: ROUTERS_MAX,
  route: 64,
  'on-link': PREFIXES_MAX,
  address: PREFIXES_MAX,
  server: 8,
  search: 8,
  mtu: 1,
  'hop-limit': 1,
} as const

const SECOND = 1_000_000
// RFC 4861 §10
const SOLICITATION_DELAY = SECOND
const SOLICITATION_INTERVAL = 4 * SECOND
/** RFC 7559 §2: the interval doubles up to this, since a switch may drop the first solicitations. */
const SOLICITATION_INTERVAL_MAX = 3_600 * SECOND
const TWO_HOURS = 7_200 * SECOND
/** How long stale statements wait for a slower router to confirm them. */
const STALE_WAIT = 10 * SECOND
/** Lifetime of the MTU and hop limit of a router that has no lifetime: three times the longest MaxRtrAdvInterval. */
const PARAMETER_SECONDS = 5_400
/** RFC 4291 §2.5.1: an interface identifier has 64 bits. */
const PREFIX_LENGTH = 64

type Content =
  | (AdvertisedRoute & { kind: 'router' | 'route'; router: AddressWords; mac: string })
  | { kind: 'on-link'; words: AddressWords; length: number }
  | { kind: 'address'; words: AddressWords; preferredUntil: number; routers: readonly AddressWords[] }
  | { kind: 'server' | 'search'; name: string }
  | { kind: 'mtu' | 'hop-limit'; value: number }

export type RouterStatement = Readonly<Content> & {
  /** End of the lifetime; may be infinite. */
  readonly until: number
  /** Number of the attachment to a network in which the statement was last confirmed. */
  attachment: number
}

export interface RouterStatements {
  /** Oldest first. */
  readonly all: readonly RouterStatement[]
  /** The latest attachment in which a router has spoken. Statements of earlier ones are stale. */
  readonly attachment: number
}

/** Services that {@link Routers} needs from its link. */
export interface RouterHost {
  solicitRouters(): void
  /** Called when the statements may have changed, or one of their lifetimes has ended. */
  onChange(): void
  /** Requests a call to {@link Routers.expire} no later than `at`. */
  schedule(at: number): void
}

export class Routers {
  private readonly host: RouterHost
  private readonly random: Random
  /** The latest statement on each subject. */
  private readonly bySubject = new Map<string, RouterStatement>()
  /** Counts the returns of the carrier. */
  private attachment = 0
  private lastRaAttachment = 0
  private solicitations = 0
  private solicitedAt = -Infinity
  /** Times of the next solicitation, the next end of a lifetime, and the end of stale statements. */
  private solicitAt = Infinity
  private changeAt = Infinity
  private staleUntil = Infinity

  constructor(host: RouterHost, random: Random) {
    this.host = host
    this.random = random
  }

  get statements(): RouterStatements {
    return { all: [...this.bySubject.values()], attachment: this.lastRaAttachment }
  }

  /** Solicits routers: at the start, and whenever the carrier is back (RFC 4861 §6.3.7). */
  start(now: number): void {
    this.attachment++
    this.solicitations = 0
    const at = Math.max(now + this.random.below(SOLICITATION_DELAY), this.solicitedAt + SOLICITATION_INTERVAL)
    this.solicitAt = Math.min(this.solicitAt, at)
    this.host.schedule(this.solicitAt)
  }

  /** Discards all state without notifying the host. */
  clear(): void {
    this.bySubject.clear()
    this.solicitAt = this.changeAt = this.staleUntil = Infinity
  }

  /** @param router - the sender, a link-local address */
  onAdvertisement(router: AddressWords, advertisement: Advertisement, now: number): void {
    const { lifetimeSeconds, preference, routes, mtu, hopLimit } = advertisement
    const prefixes = advertisement.prefixes.filter(isUsable).map(withoutHostBits)
    const mac = JSON.stringify(advertisement.mac)
    // RFC 4861 §6.3.7: solicit at least once, so that all routers answer.
    if (this.solicitations > 0 && lifetimeSeconds > 0) this.solicitAt = Infinity
    if (this.lastRaAttachment !== this.attachment) this.staleUntil = now + STALE_WAIT
    this.lastRaAttachment = this.attachment
    this.detectSameNetwork(router, mac, prefixes)
    // RFC 4191 §3.1: a route option for ::/0 overrides the router lifetime and preference in the header.
    const own: AdvertisedRoute = { words: [0, 0, 0, 0], length: 0, preference, lifetimeSeconds }
    for (const route of (routes.some(({ length }) => length === 0) ? routes : [own, ...routes]).filter(
      isUsable,
    )) {
      const kind = route.length === 0 ? 'router' : 'route'
      this.record(
        [route.words, route.length, router],
        { ...route, kind, router, mac },
        route.lifetimeSeconds * SECOND,
        now,
      )
    }
    for (const prefix of prefixes) this.recordPrefix(router, prefix, now)
    for (const [kind, names] of [
      ['server', advertisement.servers],
      ['search', advertisement.search],
    ] as const)
      for (const { name, lifetimeSeconds: seconds } of names)
        this.record(name, { kind, name }, seconds * SECOND, now)
    const lifetime = (lifetimeSeconds || PARAMETER_SECONDS) * SECOND
    if (mtu >= IPV6_MTU_MIN) this.record('', { kind: 'mtu', value: mtu }, lifetime, now)
    if (hopLimit > 0) this.record('', { kind: 'hop-limit', value: hopLimit }, lifetime, now)
    this.prune(now)
  }

  /** Removes the routes of a router that no longer forwards. */
  removeRouter(router: AddressWords, now: number): void {
    if (this.drop(each => 'router' in each && sameWords(each.router, router))) this.prune(now)
  }

  /** Confirms all that was learned on a network, if this advertisement shows that the link is on it again. */
  private detectSameNetwork(router: AddressWords, mac: string, prefixes: readonly AdvertisedPrefix[]): void {
    const { all } = this.statements
    // Routers of different networks may share both addresses, so these count only where there is no prefix.
    const isRepeated = (each: RouterStatement): boolean =>
      'router' in each
        ? prefixes.length === 0 && each.mac === mac && sameWords(each.router, router)
        : 'words' in each && prefixes.some(({ words }) => sameWords(words, each.words))
    const recognized = new Set(all.filter(isRepeated).map(each => each.attachment))
    for (const each of all) if (recognized.has(each.attachment)) each.attachment = this.attachment
  }

  /** The flags are independent, and one that is clear withdraws nothing (RFC 4861 §6.3.4, RFC 4862 §5.5.3). */
  private recordPrefix(router: AddressWords, prefix: AdvertisedPrefix, now: number): void {
    const { words, length, validSeconds, preferredSeconds } = prefix
    const valid = validSeconds * SECOND
    if (prefix.onLink) this.record([words, length], { kind: 'on-link', words, length }, valid, now)
    if (!prefix.autonomous || length !== PREFIX_LENGTH || preferredSeconds > validSeconds) return
    const before = this.bySubject.get(`address ${words}`)
    // RFC 4862 §5.5.3 e: a forged advertisement must not end an address within two hours.
    const least = Math.min(TWO_HOURS, (before?.until ?? now) - now)
    const previousRouters = before?.kind === 'address' ? before.routers : []
    const routers = previousRouters.some(each => sameWords(each, router))
      ? previousRouters
      : [...previousRouters, router].slice(-ROUTERS_MAX)
    const preferredUntil = now + preferredSeconds * SECOND
    this.record(words, { kind: 'address', words, preferredUntil, routers }, Math.max(valid, least), now)
  }

  /** Replaces the statement on a subject. @param lifetime - in µs; 0 withdraws it */
  private record(
    subject: string | readonly unknown[],
    content: Content,
    lifetime: number,
    now: number,
  ): void {
    const { bySubject: known, attachment } = this
    const { kind } = content
    const key = `${kind} ${subject}`
    if (lifetime === 0) return void known.delete(key)
    known.set(key, { ...content, until: now + lifetime, attachment })
    const sameKind = [...known.values()].filter(each => each.kind === kind)
    if (sameKind.length <= LIMITS[kind]) return
    const spare =
      sameKind.find(each => each.attachment !== attachment) ??
      ('name' in content ? sameKind.reduce((a, b) => (b.until < a.until ? b : a)) : known.get(key))
    this.drop(each => each === spare)
  }

  private drop(matches: (statement: RouterStatement) => boolean): boolean {
    const { size } = this.bySubject
    for (const [key, each] of this.bySubject) if (matches(each)) this.bySubject.delete(key)
    return this.bySubject.size < size
  }

  /** Drops what has ended, and notifies the host. */
  private prune(now: number): void {
    const endOf = ({ attachment, until }: RouterStatement): number =>
      attachment < this.lastRaAttachment ? Math.min(until, this.staleUntil) : until
    this.drop(each => endOf(each) <= now)
    const ends = this.statements.all.flatMap(each =>
      each.kind === 'address' ? [endOf(each), each.preferredUntil] : endOf(each),
    )
    this.changeAt = Math.min(...ends.filter(at => at > now))
    if (this.changeAt < Infinity) this.host.schedule(this.changeAt)
    this.host.onChange()
  }

  /** Runs due actions. @returns when to call again, or -1 */
  expire(now: number): number {
    if (this.solicitAt <= now) {
      this.solicitedAt = now
      this.solicitAt = now + backoff(SOLICITATION_INTERVAL, SOLICITATION_INTERVAL_MAX, this.solicitations++)
      this.host.solicitRouters()
    }
    if (this.changeAt <= now) this.prune(now)
    const at = Math.min(this.solicitAt, this.changeAt)
    return at < Infinity ? at : -1
  }
}

const isUsable = ({ words, length }: AdvertisedPrefix | AdvertisedRoute): boolean =>
  !isLinkLocalV6(words[0]) && !isMulticastV6(words[0]) && length <= 128

/** RFC 4861 §4.6.2: the bits after the prefix length are ignored. */
function withoutHostBits(prefix: AdvertisedPrefix): AdvertisedPrefix {
  const word = (i: number): number => prefix.words[i]! & maskWord(prefix.length - 32 * i)
  return { ...prefix, words: [word(0), word(1), word(2), word(3)] }
}
