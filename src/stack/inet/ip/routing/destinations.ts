/**
 * The route cache: a direct-mapped table with {@link ENTRY_WORDS} int32 words per address, used for both sources and
 * destinations. An entry is valid while its generation matches the table's, so any change to addresses, routes or
 * interfaces invalidates all entries at once.
 */

import {
  type AddressWords,
  type Family,
  isLinkLocalV4,
  isLinkLocalV6,
  isMapped,
  MAPPED_WORD,
} from '../../../base/address/address.ts'
import { hasZone, LINK_LOCAL_WORD } from '../../../base/address/zone.ts'
import type { Random } from '../../../base/prng.ts'
import { callGuarded } from '../../../base/rethrow.ts'
import { NEXT_HOP_ALL } from '../../../streams/mblk/mblk.ts'
import {
  type AddressTable,
  KIND_BROADCAST,
  KIND_JOINED_GROUP,
  KIND_LOCAL,
  KIND_LOOPBACK,
  KIND_MULTICAST,
  KIND_UNICAST,
  KIND_UNREACHABLE,
  KIND_ZONE_UNKNOWN,
  LOOPBACK_BROADCAST,
} from '../addresses/addresses.ts'
import type { GroupTable } from '../addresses/groups.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import type { EqualRoutes, Multipath } from './multipath.ts'
import type { PathMtuCache } from './path-mtu.ts'
import type { InstalledRoute, RouteTable } from './routes.ts'
import { selectAmongAll, selectForPath } from './source-selection.ts'

const ENTRIES = 4_096
/** Destinations of sent packets that are remembered after their entries have gone. */
const DISPLACED = 256
const ENTRY_SHIFT = 4
export const ENTRY_WORDS = 1 << ENTRY_SHIFT
const ADDRESS = 0
const SCOPE = 4
const GENERATION = 5
/** A `KIND_*` value from `addresses.ts`. */
export const DEST_KIND = 6
/** Number of the outgoing interface, or 0 if there is no route. */
export const DEST_INTERFACE = 7
/** Path MTU in bytes. */
export const DEST_MTU = 8
/** The second at which a learnt path MTU expires; 0 for the MTU of the link. */
export const MTU_EXPIRES = 9
/** Four words: the source address to use; all zero if there is none. */
export const DEST_SOURCE = 10
/** Bit 0 is {@link SENT}. The higher bits hold the next hop; see {@link nextHopOf}. */
export const DEST_HOP = 14
/** Set once a packet was sent to the address. Only then is an ICMP error about it plausible. */
export const SENT = 1
/**
 * Last identification used for an unfragmented IPv4 packet. RFC 6864 allows any value, but merging packets needs
 * consecutive values.
 */
export const DEST_ID = 15

/** The tables from which entries are computed. */
export interface RoutingTables {
  readonly addresses: AddressTable
  readonly routes: RouteTable
  readonly groups: GroupTable
  readonly pathMtu: PathMtuCache
  /** Interfaces by number. Unused numbers are null. */
  readonly interfaces: readonly (IpInterface | null)[]
  /** The loopback interface. Null until it is linked. */
  readonly loopback: IpInterface | null
  /** The link that stands for all others in broadcasts, if any. */
  readonly lan: IpInterface | null
  readonly forwarding: boolean
  readonly multipath: Multipath | null
  readonly random: Random
  nowSeconds(): number
}

/** The `Mblk.nextHop` for packets to a destination. @param at - where its entry begins */
export const nextHopOf = (table: Int32Array, at: number): number => table[at + DEST_HOP]! >> 1

/** The next hop of an entry whose route is a blackhole. Such an entry has no interface. */
export const HOP_BLACKHOLE = -3

/** Notes that an IPv4 packet is sent to a destination. @returns its identification */
export function nextIpId(table: Int32Array, at: number): number {
  const id = table[at + DEST_ID]! & 0xffff
  table[at + DEST_ID] = id + 1
  table[at + DEST_HOP]! |= SENT
  return id
}

export class Destinations {
  /** The entries. Callers must read `table[entry + DEST_*]` before the next lookup, which may overwrite the entry. */
  readonly table = new Int32Array(ENTRIES * ENTRY_WORDS)
  private generation = 1
  /** Hashes of the addresses whose entries were overwritten while marked {@link SENT}. */
  private readonly displaced = new Int32Array(DISPLACED)
  private readonly tables: RoutingTables
  private readonly seed: number
  /** The address that is being looked up, without its zone. */
  private readonly target: [number, number, number, number] = [0, 0, 0, 0]
  /** The next hop that {@link findEgress} found. */
  private hop = 0
  private gateway: AddressWords | null = null
  /** With multipath: the routes of each entry that has several, and those equal to each route that was found. */
  private readonly multipathByEntry = new Map<number, EqualRoutes | null>()
  private readonly equalRoutes = new Map<InstalledRoute, EqualRoutes | null>()
  /** The addresses of {@link cacheInput4}, and the generation in which they were looked up. */
  private inputSource = 0
  private inputDestination = 0
  private inputGeneration = 0
  /** Lookups that the cache could not answer. */
  misses = 0
  /** Changes whenever an entry may have. */
  edits = 0
  /** Kind of a unicast address without a route. */
  unrouted: number = KIND_UNREACHABLE
  /** Called when addresses, routes or links may have changed. */
  readonly watchers: (() => void)[] = []
  /** Called when a path MTU has been learnt. */
  onLowerMtu: (() => void) | null = null

  constructor(tables: RoutingTables) {
    this.tables = tables
    this.seed = tables.random.int32()
  }

  /** Changes with each {@link invalidate}. */
  get version(): number {
    return this.generation
  }

  /** Invalidates all entries. */
  invalidate(): void {
    // A new lookup draws a random number, so the moment at which a deferred link opens would change the run.
    if (this.tables.routes.owner.deferred?.isOpening) return
    this.generation = (this.generation + 1) | 0 || 1
    this.edits++
    this.equalRoutes.clear()
    for (const watcher of this.watchers) callGuarded(watcher)
  }

  /**
   * Looks up the entry of an address.
   * @param scope - number of the interface to leave by; 0 for the routes' choice
   * @returns where the entry begins in {@link table}; valid until the next call
   */
  find(w0: number, w1: number, w2: number, w3: number, scope: number): number {
    const table = this.table
    const at = this.slot(w0, w1, w2, w3, scope)
    if (
      table[at + ADDRESS + 3] === w3 &&
      table[at + ADDRESS + 2] === w2 &&
      table[at + ADDRESS + 1] === w1 &&
      table[at + ADDRESS] === w0 &&
      table[at + SCOPE] === scope &&
      table[at + GENERATION] === this.generation &&
      (table[at + MTU_EXPIRES] === 0 || table[at + MTU_EXPIRES]! > this.tables.nowSeconds())
    ) {
      return at
    }
    return this.fill(at, w0, w1, w2, w3, scope)
  }

  find4(word: number): number {
    return this.find(0, 0, MAPPED_WORD, word, 0)
  }

  /**
   * The routes that share the flows to an entry's address; null if there is only one. The entry itself holds one of
   * them with its source, for packets that belong to no flow, and the lowest MTU of all.
   */
  sharedAt(at: number): EqualRoutes | null {
    return this.tables.multipath === null ? null : (this.multipathByEntry.get(at) ?? null)
  }

  /** Remembers that IPv4 packets with these addresses come from another host, and are for this one. */
  cacheInput4(source: number, destination: number): void {
    this.inputSource = source
    this.inputDestination = destination
    this.inputGeneration = this.generation
  }

  /** True if these are the addresses of the last {@link cacheInput4}, and nothing has changed since. */
  isLastInput4(source: number, destination: number): boolean {
    return (
      source === this.inputSource &&
      destination === this.inputDestination &&
      this.generation === this.inputGeneration
    )
  }

  /**
   * Whether a packet was recently sent to an address, by any link. The address may have lost its entry since: an ICMP
   * error's own addresses are looked up first, and one of them may have the same slot.
   */
  wasSentTo(w0: number, w1: number, w2: number, w3: number): boolean {
    const hash = this.hash(w0, w1, w2, w3)
    if (this.displaced[hash & (DISPLACED - 1)] === hash) return true
    for (let scope = 0; scope < this.tables.interfaces.length; scope++) {
      const at = this.slot(w0, w1, w2, w3, scope)
      if ((this.table[at + DEST_HOP]! & SENT) !== 0 && this.hashAt(at) === hash) return true
    }
    return false
  }

  /** Tells addresses apart for {@link wasSentTo}. */
  private hash(w0: number, w1: number, w2: number, w3: number): number {
    return mix(mix(mix(mix(this.seed, w0), w1), w2), w3)
  }

  private hashAt(at: number): number {
    const { table } = this
    return this.hash(
      table[at + ADDRESS]!,
      table[at + ADDRESS + 1]!,
      table[at + ADDRESS + 2]!,
      table[at + ADDRESS + 3]!,
    )
  }

  /** Drops an address's unscoped entry, so that the next packet is routed afresh. */
  evict(w0: number, w1: number, w2: number, w3: number): void {
    const at = this.slot(w0, w1, w2, w3, 0)
    const { table } = this
    const holds =
      table[at + ADDRESS + 3] === w3 &&
      table[at + ADDRESS + 2] === w2 &&
      table[at + ADDRESS + 1] === w1 &&
      table[at + ADDRESS] === w0 &&
      table[at + SCOPE] === 0
    // Generation 0 is never current, so this invalidates the entry.
    if (holds) table[at + GENERATION] = 0
    this.edits++
  }

  /** Lowers the path MTU in all entries for an address. Other entries stay valid. */
  lowerMtu(w0: number, w1: number, w2: number, w3: number, mtu: number, expiresAt: number): void {
    const { table } = this
    for (let at = 0; at < table.length; at += ENTRY_WORDS) {
      if (table[at + ADDRESS + 3] !== w3 || table[at + ADDRESS + 2] !== w2) continue
      if (table[at + ADDRESS + 1] !== w1 || table[at + ADDRESS] !== w0 || table[at + DEST_MTU]! <= mtu)
        continue
      table[at + DEST_MTU] = mtu
      table[at + MTU_EXPIRES] = expiresAt
      this.edits++
    }
    this.onLowerMtu?.()
  }

  private slot(w0: number, w1: number, w2: number, w3: number, scope: number): number {
    let h = Math.imul(w3 ^ this.seed ^ (scope << 20), 0x9e3779b1)
    h = Math.imul(h ^ (h >>> 15) ^ w2 ^ Math.imul(w1, 0x27d4eb2f) ^ w0, 0x85ebca77)
    return ((h ^ (h >>> 14)) & (ENTRIES - 1)) << ENTRY_SHIFT
  }

  private fill(at: number, w0: number, w1: number, w2: number, w3: number, scope: number): number {
    this.misses++
    this.edits++
    const { table, tables } = this
    if ((table[at + DEST_HOP]! & SENT) !== 0) {
      const hash = this.hashAt(at)
      this.displaced[hash & (DISPLACED - 1)] = hash
    }
    table[at + ADDRESS] = w0
    table[at + ADDRESS + 1] = w1
    table[at + ADDRESS + 2] = w2
    table[at + ADDRESS + 3] = w3
    table[at + SCOPE] = scope
    table[at + GENERATION] = this.generation
    table[at + MTU_EXPIRES] = 0
    table.fill(0, at + DEST_SOURCE, at + DEST_ID)
    table[at + DEST_ID] = tables.random.int32() & 0xffff
    if (tables.multipath !== null) this.multipathByEntry.set(at, null)
    const { target: wanted } = this
    const zone = hasZone(w0) ? w1 : 0
    wanted[0] = w0
    wanted[1] = zone === 0 ? w1 : 0
    wanted[2] = w2
    wanted[3] = w3
    const link = zone === 0 ? null : this.linkOf(zone)
    if (zone !== 0 && link === null) {
      table[at + DEST_KIND] = KIND_ZONE_UNKNOWN
      table[at + DEST_INTERFACE] = table[at + DEST_MTU] = 0
      return at
    }
    const family: Family = isMapped(w0, w1, w2) ? 4 : 6
    const kind = this.kindOf(w0, w0 === LINK_LOCAL_WORD ? w1 : wanted[1], w2, w3, scope)
    const out = this.findEgress(at, kind, family, scope === 0 && link !== null ? link.index : scope)
    table[at + DEST_HOP] = this.hop << 1
    const unrouted = w0 === LINK_LOCAL_WORD || this.hop === HOP_BLACKHOLE ? KIND_UNREACHABLE : this.unrouted
    table[at + DEST_KIND] = kind === KIND_UNICAST && out === null ? unrouted : kind
    table[at + DEST_INTERFACE] = out === null ? 0 : out.index
    table[at + DEST_MTU] = out === null ? 0 : out.mtuOf(family)
    if (out !== null) this.fillPath(at, family, out)
    return at
  }

  private kindOf(w0: number, w1: number, w2: number, w3: number, scope: number): number {
    const { addresses, forwarding, groups } = this.tables
    const kind = addresses.kindOf(w0, w1, w2, w3)
    if (kind === KIND_UNICAST && forwarding && addresses.isAnycast(w0, w1, w2, w3)) return KIND_LOCAL
    return kind === KIND_MULTICAST && groups.has(scope, w0, w1, w2, w3) ? KIND_JOINED_GROUP : kind
  }

  private linkOf(zone: number): IpInterface | null {
    for (const each of this.tables.interfaces) if (each !== null && each.zone === zone) return each
    return null
  }

  /** Finds the outgoing interface for `wanted`, or null. */
  private findEgress(at: number, kind: number, family: Family, scope: number): IpInterface | null {
    const { tables, target: wanted } = this
    this.hop = kind === KIND_BROADCAST ? NEXT_HOP_ALL : 0
    this.gateway = null
    const only = scope === 0 ? null : (tables.interfaces[scope] ?? null)
    if (scope !== 0 && only === null) return null
    switch (kind) {
      case KIND_LOCAL:
      case KIND_LOOPBACK:
        return tables.loopback
      case KIND_UNICAST: {
        const best = tables.routes.match(family, wanted, only)
        if (best === null) return null
        if (best.type === 'blackhole') {
          this.hop = HOP_BLACKHOLE
          return null
        }
        const route =
          tables.multipath === null || only !== null
            ? best
            : this.recordEqualRoutes(at, best, tables.multipath)
        this.hop = route.nextHop
        this.gateway = route.gateway?.words ?? null
        return route.interface
      }
      case KIND_BROADCAST: {
        if (wanted[3] === LOOPBACK_BROADCAST) return tables.loopback
        const way = tables.addresses.subnetOf(wanted[3]) ?? tables.routes.find(family, wanted, null)
        const out = only ?? way?.interface ?? tables.lan ?? this.onlyInterface()
        return out?.up === true ? out : null
      }
      case KIND_JOINED_GROUP:
      case KIND_MULTICAST:
        return only ?? tables.routes.find(family, wanted, null)?.interface ?? this.firstInterface()
      default:
        return null
    }
  }

  /** Notes the routes that are as good as `best`. @returns the one for the entry itself */
  private recordEqualRoutes(at: number, best: InstalledRoute, multipath: Multipath): InstalledRoute {
    let routes = this.equalRoutes.get(best)
    if (routes === undefined) {
      const equal = this.tables.routes.equalTo(best)
      routes = equal.length > 1 ? multipath.share(equal) : null
      this.equalRoutes.set(best, routes)
    }
    this.multipathByEntry.set(at, routes)
    return routes === null ? best : multipath.choose(routes, this.target[2] ^ this.target[3])
  }

  /** The interface for 255.255.255.255 if none is given and no route leads there: there must be just one link. */
  private onlyInterface(): IpInterface | null {
    let found: IpInterface | null = null
    for (const each of this.tables.interfaces) {
      if (each === null || !each.up || each.loopback || each.isKernelLink) continue
      if (found !== null) return null
      found = each
    }
    return found
  }

  /** The default interface for multicast groups that have no route. */
  firstInterface(): IpInterface | null {
    const { interfaces, loopback } = this.tables
    for (const each of interfaces) if (each?.up && !each.loopback && !each.isKernelLink) return each
    return loopback
  }

  private fillPath(at: number, family: Family, out: IpInterface): void {
    const { table, tables, target: wanted } = this
    const w1 = table[at + ADDRESS + 1]!
    const shared = this.sharedAt(at)
    if (shared !== null)
      for (const { route } of shared)
        table[at + DEST_MTU] = Math.min(table[at + DEST_MTU]!, route.interface.mtuOf(family))
    const known = tables.pathMtu.find(wanted[0], w1, wanted[2], wanted[3], tables.nowSeconds())
    if (known >= 0 && tables.pathMtu.mtu(known) < table[at + DEST_MTU]!) {
      table[at + DEST_MTU] = tables.pathMtu.mtu(known)
      table[at + MTU_EXPIRES] = tables.pathMtu.expiresAt(known)
    }
    const select = table[at + DEST_KIND] === KIND_UNICAST ? selectForPath : selectAmongAll
    const source = select(tables.addresses, family, wanted, out, this.gateway)
    if (source === null) return
    const { words } = source.prefix.address
    for (let i = 0; i < 4; i++) table[at + DEST_SOURCE + i] = words[i]!
    if (words[0] !== LINK_LOCAL_WORD) return
    // A packet to one of our own link-local addresses gets that address and zone as its source, even if another link
    // has the same address.
    const isOwnLinkLocal = out.loopback && w1 !== 0 && wanted[0] === LINK_LOCAL_WORD
    table[at + DEST_SOURCE + 1] = isOwnLinkLocal ? w1 : source.interface.zone
  }
}

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1)
  return product ^ (product >>> 15)
}

/** Whether an address is valid on its own link only, so that no router may forward it. */
export function isLinkScoped(w0: number, w1: number, w2: number, w3: number): boolean {
  return isMapped(w0, w1, w2) ? isLinkLocalV4(w3) : isLinkLocalV6(w0)
}
