/**
 * rpcbind's table: the address of each version of each program, by transport. One table serves all three versions of
 * the protocol. Pure: the caller supplies the time and the requester's identity.
 *
 * Only its owner may change an entry. An entry with a lease is removed when the lease expires, so that a dead server is
 * not found for ever; others stay until they are unset. The table is bounded and refuses entries when it is full: a new
 * entry never evicts an existing one.
 */

import {
  type Counters,
  declareCounters,
  plainCounters,
  REQUESTED,
  TALLY,
} from '../../../stack/base/counters.ts'
import { after, type Duration, earlier, type Instant } from '../../../stack/base/time.ts'

export interface RpcbindEntry {
  readonly program: number
  readonly version: number
  readonly netid: string
  /** Universal address. */
  readonly address: string
  readonly owner: string
}

interface Entry extends RpcbindEntry {
  readonly expiresAt: Instant | null
}

/** The owner that may change any entry. */
export const SUPERUSER = 'superuser'
/** The owner name of an anonymous caller. */
export const UNKNOWN_OWNER = 'unknown'

export const REGISTRATIONS_MAX = 1_024

/** Counter names: why setting or unsetting an entry failed, and what happened to the entries that were set. */
const COUNTERS = declareCounters({
  set: TALLY,
  renewed: TALLY,
  unset: TALLY,
  expired: TALLY,
  'refused-taken': REQUESTED,
  'refused-full': REQUESTED,
  'refused-not-owner': REQUESTED,
})

export class Registrations {
  readonly counters: Counters<(typeof COUNTERS.names)[number]> = plainCounters(COUNTERS)
  private readonly maxEntries: number
  /** Entries by program number. No list is empty. */
  private readonly programs = new Map<number, Entry[]>()
  /** Entries that cannot be removed: rpcbind's own. */
  private readonly permanent = new Set<Entry>()
  private count = 0
  /** Lower bound on the earliest lease expiry. */
  private nextExpiry: Instant | null = null

  constructor(maxEntries = REGISTRATIONS_MAX) {
    this.maxEntries = maxEntries
  }

  get size(): number {
    return this.count
  }

  /** Adds an entry that lasts as long as the table. */
  setPermanent(registration: RpcbindEntry): void {
    const entry: Entry = { ...registration, expiresAt: null }
    this.add(entry)
    this.permanent.add(entry)
  }

  /**
   * Adds an entry, or renews an identical one.
   * @param lease - lifetime without renewal; null for until it is unset
   * @returns false if the existing entry has another owner or address, or the table is full
   */
  set(registration: RpcbindEntry, lease: Duration | null, now: Instant): boolean {
    this.expire(now)
    const expiresAt = lease === null ? null : after(now, lease)
    const entry: Entry = { ...registration, expiresAt }
    const there = this.findExact(registration.program, registration.version, registration.netid)
    if (there === null) {
      if (this.count >= this.maxEntries) return this.refuse('refused-full')
      this.add(entry)
      this.counters.set++
      return true
    }
    if (there.address !== registration.address) return this.refuse('refused-taken')
    // Any caller may repeat an existing registration, but only the owner may change its lease.
    if (this.mayChange(there, registration.owner)) this.replace(there, { ...entry, owner: there.owner })
    this.counters.renewed++
    return true
  }

  /**
   * Removes entries.
   * @param netid - the transport; empty for all transports
   * @param owner - the requester
   * @returns whether there were entries, and all of them were removed
   */
  unset(program: number, version: number, netid: string, owner: string, now: Instant): boolean {
    this.expire(now)
    const wanted = (this.programs.get(program) ?? []).filter(
      entry => entry.version === version && (netid === '' || entry.netid === netid),
    )
    const own = wanted.filter(entry => this.mayChange(entry, owner))
    for (const entry of own) {
      this.remove(entry)
      this.counters.unset++
    }
    if (own.length < wanted.length) return this.refuse('refused-not-owner')
    return own.length > 0
  }

  /** Returns the entry for exactly the given version. */
  find(program: number, version: number, netid: string, now: Instant): RpcbindEntry | null {
    this.expire(now)
    return this.findExact(program, version, netid)
  }

  /**
   * Returns this version's entry, or else another version's. A client that calls there gets PROG_MISMATCH, which lists
   * the supported versions.
   */
  findAnyVersion(program: number, version: number, netid: string, now: Instant): RpcbindEntry | null {
    const exact = this.find(program, version, netid, now)
    return exact ?? this.programs.get(program)?.find(entry => entry.netid === netid) ?? null
  }

  /** All entries, or those of a version of a program, in the order in which they were made. */
  list(now: Instant, program?: number, version?: number): readonly RpcbindEntry[] {
    this.expire(now)
    const entries =
      program === undefined ? [...this.programs.values()].flat() : (this.programs.get(program) ?? [])
    return version === undefined ? entries : entries.filter(entry => entry.version === version)
  }

  private findExact(program: number, version: number, netid: string): Entry | null {
    const entries = this.programs.get(program)
    return entries?.find(entry => entry.version === version && entry.netid === netid) ?? null
  }

  private mayChange(entry: Entry, owner: string): boolean {
    return !this.permanent.has(entry) && (owner === SUPERUSER || owner === entry.owner)
  }

  private expire(now: Instant): void {
    if (this.nextExpiry === null || now < this.nextExpiry) return
    this.nextExpiry = null
    for (const entry of [...this.programs.values()].flat()) {
      if (entry.expiresAt === null || now < entry.expiresAt) {
        this.nextExpiry = earlier(this.nextExpiry, entry.expiresAt)
      } else {
        this.remove(entry)
        this.counters.expired++
      }
    }
  }

  private add(entry: Entry): void {
    const entries = this.programs.get(entry.program)
    if (entries === undefined) this.programs.set(entry.program, [entry])
    else entries.push(entry)
    this.count++
    this.nextExpiry = earlier(this.nextExpiry, entry.expiresAt)
  }

  private replace(entry: Entry, by: Entry): void {
    const entries = this.programs.get(entry.program)!
    entries[entries.indexOf(entry)] = by
    this.nextExpiry = earlier(this.nextExpiry, by.expiresAt)
  }

  private remove(entry: Entry): void {
    const entries = this.programs.get(entry.program)!
    entries.splice(entries.indexOf(entry), 1)
    if (entries.length === 0) this.programs.delete(entry.program)
    this.count--
  }

  private refuse(reason: 'refused-taken' | 'refused-full' | 'refused-not-owner'): false {
    this.counters[reason]++
    return false
  }
}
