/** A cluster's state in the store, updated change by change. All decisions depend only on this state. */
import { BoundedMap } from '../../stack/base/bounded-map.ts'
import type { XdrBytes } from '../rpc/xdr/bytes.ts'
import type { XdrCodec } from '../rpc/xdr/index.ts'
import type { ChangesOfRevision, KeyValue } from '../store/protocol/store-types.ts'
import {
  type DropCount,
  dropCountXdr,
  type PieceAssignment,
  type Presence,
  pieceAssignmentXdr,
  presenceXdr,
  type View,
  viewXdr,
} from './member-types.ts'
import type { ClusterKeys } from './names.ts'

/** A registered member, whether or not it is in the view (the current list of admitted members). */
export interface RegisteredMember extends Presence {
  readonly name: string
  /** Unique id of this membership. It is never reused, even when the same member rejoins. */
  readonly incarnation: bigint
}

/** A piece of work, as it was at a revision. */
export interface PieceRecord extends PieceAssignment {
  readonly group: string
  readonly name: string
  readonly revision: bigint
  /** True if the key got an old value back. Its owner must not start: another member may still be working. */
  readonly isStale?: boolean
}

/** Maximum number of dropouts kept in `gone` while they wait to be counted in the store. */
const DROPOUTS_MAX = 1_024

export class Cluster {
  readonly keys: ClusterKeys
  /** Revision of the last change applied here. */
  revision = 0n
  view: View | null = null
  viewRevision = 0n
  /** Highest view number seen. After a restore, the store has a lower one. */
  highestView = 0
  /** Whether the store no longer has {@link view}, so that its master must write it again. */
  isViewOverwritten = false
  /** Registered members by name. */
  readonly registered = new Map<string, RegisteredMember>()
  /** Pieces of work by GROUP/NAME. */
  readonly pieces = new Map<string, PieceRecord>()
  readonly drops = new Map<string, DropCount & { readonly revision: bigint }>()
  /** Incarnations that dropped out, by member name. Excludes members that left cleanly. */
  readonly gone = new BoundedMap<string, bigint>(DROPOUTS_MAX)
  /** Reasons why members cannot do a kind of work now, by MEMBER/KIND. */
  readonly troubles = new Map<string, { readonly incarnation: string; readonly text: string }>()
  private readonly pulses = new Set<string>()
  private readonly xdr: XdrBytes
  private readonly onUnreadable: (key: string) => void

  /**
   * @param onUnreadable - called for a value that cannot be decoded, so no member wrote it; the key counts as missing
   */
  constructor(keys: ClusterKeys, xdr: XdrBytes, onUnreadable: (key: string) => void = () => {}) {
    this.keys = keys
    this.xdr = xdr
    this.onUnreadable = onUnreadable
  }

  /** Whether a member's heartbeats are missing. It may be healthy but partitioned, so it keeps its work. */
  isSuspect({ name }: RegisteredMember): boolean {
    return !this.pulses.has(name)
  }

  /** @returns null if this incarnation is gone */
  find(incarnation: bigint): RegisteredMember | null {
    for (const member of this.registered.values()) if (member.incarnation === incarnation) return member
    return null
  }

  /** Replaces the state with a snapshot at `revision`. Ignores a snapshot older than the current state. */
  load(values: readonly KeyValue[], revision: bigint): void {
    if (revision < this.revision) return
    const found = new Set(values.map(({ key }) => key))
    for (const { name } of [...this.registered.values()])
      if (!found.has(this.keys.here(name))) this.leave(name)
    for (const known of [this.pulses, this.pieces, this.drops, this.troubles]) known.clear()
    for (const value of values) this.set(value)
    if (!found.has(this.keys.view)) this.setView(null, 0n)
    this.revision = revision
  }

  apply({ revision, changes }: ChangesOfRevision): void {
    for (const { now } of changes)
      if (now.createRevision === 0n) this.remove(now.key)
      else this.set(now)
    this.revision = revision
  }

  private set(value: KeyValue): void {
    const { key, createRevision: incarnation, modRevision: revision } = value
    const [folder, name] = this.splitKey(key)
    if (folder === 'view') this.setView(this.read(viewXdr, value), revision)
    else if (folder === 'pulse') this.pulses.add(name)
    else if (folder === 'trouble') {
      const [, writer = '', text = ''] = /^1 (\d+) (.*)/s.exec(Buffer.from(value.value).toString()) ?? []
      this.troubles.set(name, { incarnation: writer, text })
    } else if (folder === 'here') {
      const presence = this.read(presenceXdr, value)
      if (presence === null || value.lease === 0n) this.leave(name)
      else this.registered.set(name, { ...presence, name, incarnation })
    } else if (folder === 'drops') {
      const drops = this.read(dropCountXdr, value)
      if (drops !== null) this.drops.set(name, { ...drops, revision })
      if ((this.gone.get(name) ?? 0n) <= (drops?.last ?? -1n)) this.gone.delete(name)
    } else if (folder === 'work') {
      const piece = this.read(pieceAssignmentXdr, value)
      const [group = '', rest = ''] = name.split(/\/(.*)/s)
      const known = this.pieces.get(name)
      // A new owner's number is at least the revision of the value that it replaces.
      const isStale =
        piece?.owner === known?.owner
          ? known?.isStale === true
          : (piece?.number ?? 0n) < (known?.revision ?? value.createRevision)
      if (piece === null) this.pieces.delete(name)
      else if (rest !== '') this.pieces.set(name, { ...piece, group, name: rest, revision, isStale })
    }
  }

  /**
   * A view that is missing, or has no higher number, was not written by a member: a backup was loaded. A master that is
   * still present keeps its view. Otherwise the stored view counts, since members that start now know no other.
   */
  private setView(view: View | null, revision: bigint): void {
    if (revision === this.viewRevision) return
    this.viewRevision = revision
    const before = this.view
    const isNext = (view?.number ?? 0) > (before?.number ?? 0)
    this.isViewOverwritten = !isNext && before !== null && this.find(before.master) !== null
    if (!this.isViewOverwritten) this.view = view
    this.highestView = Math.max(this.highestView, view?.number ?? 0)
  }

  private remove(key: string): void {
    const [folder, name] = this.splitKey(key)
    if (folder === 'view') this.setView(null, 0n)
    else if (folder === 'pulse') this.pulses.delete(name)
    else if (folder === 'trouble') this.troubles.delete(name)
    else if (folder === 'here') this.leave(name)
    else if (folder === 'drops') this.drops.delete(name)
    else if (folder === 'work') this.pieces.delete(name)
  }

  private leave(name: string): void {
    const member = this.registered.get(name)
    this.registered.delete(name)
    if (member === undefined || member.isLeaving) return
    this.gone.set(name, member.incarnation)
  }

  /** Splits a key into folder and name: `member/CLUSTER/here/n1` gives [`here`, `n1`]. */
  private splitKey(key: string): [folder: string, name: string] {
    const rest = key.slice(this.keys.prefix.length)
    const slash = rest.indexOf('/')
    return slash < 0 ? [rest, ''] : [rest.slice(0, slash), rest.slice(slash + 1)]
  }

  private read<T>(of: XdrCodec<T>, { key, value }: KeyValue): T | null {
    try {
      return this.xdr.decode(of, value)
    } catch {
      this.onUnreadable(key)
      return null
    }
  }
}
