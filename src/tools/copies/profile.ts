/** Adds up the rows of the table to a profile. */
import { isHousekeeping } from './housekeeping.ts'
import { measurePayload, type ProfiledPayload } from './payload.ts'
import type { CountedRow, RowKey, TrafficChannel } from './table.ts'
import { findUnseen, type UnseenCopies } from './unseen.ts'

export interface CopyOrigin {
  /**
   * The owner of the code that copies:
   * - `program`: the user's JavaScript, or a package that it uses
   * - `putnext`: a module of Putnext
   * - `node`: Node's own JavaScript
   * - `native`: a function of Node, V8, OpenSSL or an addon
   */
  readonly kind: 'program' | 'putnext' | 'node' | 'native' | 'unattributed'
  /** The call that copies, Putnext's module with its function, or the native function. */
  readonly name: string
  readonly file: string | null
  readonly line: number | null
  /** The user's file and line that led to a copy in a package or in Node's JavaScript. */
  readonly calledFrom?: string
}

interface CopyAmount {
  readonly bytes: number
  readonly calls: number
  /** Copies of each byte of payload. Null without a payload. */
  readonly perByte: number | null
}

export type ProfiledPlace = CopyOrigin & CopyAmount

export interface ChannelTraffic extends CopyAmount {
  readonly channel: TrafficChannel
  readonly direction: 'received' | 'sent'
}

export interface CopyProfile {
  readonly version: 1
  /** The bytes by which copies are divided, and where that number comes from. */
  readonly payload: ProfiledPayload | null
  /** Bytes copied in user space: the sum of all places. */
  readonly copiedBytes: number
  /** That sum divided by the payload, which `--limit` checks. Null without a payload. */
  readonly perByte: number | null
  /** Largest first. */
  readonly places: readonly ProfiledPlace[]
  /** The kernel's copies at sockets and devices. */
  readonly kernel: readonly ChannelTraffic[]
  /** Copies of the runtime's own structures, which are not in the total. Older profiles lack it. */
  readonly housekeepingBytes?: number
  /** Length of the shortest copy that was counted. */
  readonly shortestBytes: number
  /** Number of Node.js processes that were counted. */
  readonly processes: number
  /** Programs that were started without the profiler's environment. */
  readonly uncounted: readonly string[]
  /** What the program uses whose copies cannot be seen. */
  readonly unseen: readonly UnseenCopies[]
  /** The table was full, so some copies are unattributed for that reason. */
  readonly hasOverflowed: boolean
}

interface ProfileSettings {
  readonly shortestBytes: number
  readonly payloadBytes: number | undefined
  /** @returns null for a row that counts no copies */
  originOf(key: RowKey): CopyOrigin | null
}

const largestFirst = (one: { bytes: number }, other: { bytes: number }): number => other.bytes - one.bytes

export function buildProfile(rows: readonly CountedRow[], settings: ProfileSettings): CopyProfile {
  const kernel = rows
    .flatMap(({ key, ...amount }) =>
      key[0] === 'traffic' && key[1] !== 'putnext' && key[1] !== 'hosted'
        ? { channel: key[1], direction: key[2], ...amount }
        : [],
    )
    .filter(({ bytes }) => bytes > 0)
    .sort(largestFirst)
  const payload = measurePayload(rows, settings.payloadBytes)
  const perByte = (bytes: number): number | null => (payload === null ? null : bytes / payload.bytes)

  const byOrigin = new Map<string, ProfiledPlace>()
  let housekeepingBytes = 0
  for (const row of rows) {
    const origin = settings.originOf(row.key)
    if (origin === null) continue
    if (origin.kind === 'native' && isHousekeeping(origin.name, row.key[0] === 'short')) {
      housekeepingBytes += row.bytes
      continue
    }
    const identity = JSON.stringify(origin)
    const before = byOrigin.get(identity)
    const bytes = row.bytes + (before?.bytes ?? 0)
    byOrigin.set(identity, {
      ...origin,
      bytes,
      calls: row.calls + (before?.calls ?? 0),
      perByte: perByte(bytes),
    })
  }
  const places = [...byOrigin.values()].sort(largestFirst)
  const copiedBytes = places.reduce((sum, { bytes }) => sum + bytes, 0)
  return {
    version: 1,
    payload,
    copiedBytes,
    perByte: perByte(copiedBytes),
    places,
    kernel: kernel.map(one => ({ ...one, perByte: perByte(one.bytes) })),
    housekeepingBytes,
    shortestBytes: settings.shortestBytes,
    processes: rows.find(({ key }) => key[0] === 'process')?.calls ?? 0,
    uncounted: rows.flatMap(({ key }) => (key[0] === 'uncounted' ? key[1] : [])).sort(),
    unseen: findUnseen(rows, settings.originOf, payload?.bytes),
    hasOverflowed: rows.some(({ key }) => key[0] === ''),
  }
}
