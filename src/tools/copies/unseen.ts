/** Names what a program uses that may copy where the profiler cannot see it. */
import { basename } from 'node:path'
import { decimalBytesText } from '../../stack/base/text/quantities.ts'
import type { CountedRow, RowKey, UnseenKind } from './table.ts'

export interface UnseenCopies {
  readonly kind: UnseenKind
  /** The lines that use WebAssembly or shared memory, the files of the addons, or the names of the programs. */
  readonly where: readonly string[]
  /** The bytes that the kernel has read or written, for `files`; those that passed the standard streams, for `programs`. */
  readonly bytes: number | null
}

/** A program reads its own code too. Files and streams matter from this size, and from this share of the payload. */
const FILES_NAMED = { bytes: 1_000_000, share: 0.05 }
const PLACES_SHOWN = 3

const DESCRIPTIONS: Readonly<Record<UnseenKind, string>> = {
  files: "the kernel's copies for files and pipes",
  'file-text': 'text for files, under --permission',
  webassembly: 'copies within WebAssembly',
  'shared-memory': 'new typed arrays that copy shared memory',
  addons: 'loops in native addons',
  http2: 'text for HTTP/2 that is not ASCII',
  programs: 'programs other than Node.js',
}

type OriginOf = (
  key: RowKey,
) => { readonly kind: string; readonly file: string | null; readonly line: number | null } | null

export function findUnseen(
  rows: readonly CountedRow[],
  originOf: OriginOf,
  payloadBytes = 0,
): UnseenCopies[] {
  /** @returns null for a use by Node or Putnext, which the user cannot change */
  const locationOf = (kind: UnseenKind, details: readonly string[]): readonly string[] | null => {
    if (kind !== 'webassembly' && kind !== 'shared-memory') return details
    const origin = originOf(['script', kind, ...details])
    return origin?.kind === 'program' ? [`${origin.file}:${origin.line}`] : null
  }
  const leastBytes = Math.max(FILES_NAMED.bytes, FILES_NAMED.share * payloadBytes)
  const found = new Map<UnseenKind, UnseenCopies>()
  for (const { key, bytes } of rows) {
    if (key[0] !== 'unseen') continue
    const [, kind, ...details] = key
    const location = locationOf(kind, details)
    if (location === null) continue
    if (kind === 'files' && bytes < leastBytes) continue
    const where = [...new Set([...(found.get(kind)?.where ?? []), ...location])].sort()
    const before = found.get(kind)?.bytes ?? null
    found.set(kind, { kind, where, bytes: bytes < leastBytes ? before : bytes + (before ?? 0) })
  }
  return Object.keys(DESCRIPTIONS).flatMap(kind => found.get(kind as UnseenKind) ?? [])
}

/**
 * The reasons why the total in user space may be too low. A shell or a load generator is none, since the figures are
 * about Node.js processes. Another program is one if the data passes its standard streams.
 */
export function gapsInTotal(profile: {
  uncounted: readonly string[]
  unseen: readonly UnseenCopies[]
}): string[] {
  const gaps = profile.unseen.filter(({ kind, bytes }) =>
    kind === 'programs' ? bytes !== null : kind !== 'files',
  )
  return [...profile.uncounted, ...gaps.map(({ kind }) => DESCRIPTIONS[kind])]
}

/** The end of a report. */
export function unseenLines(unseen: readonly UnseenCopies[], shortestBytes: number, cwd: string): string[] {
  const line = ({ kind, where, bytes }: UnseenCopies): string => {
    const details = [
      ...(bytes === null ? [] : [decimalBytesText(bytes)]),
      ...where
        .slice(0, PLACES_SHOWN)
        .map(path => (kind === 'addons' ? basename(path) : path.replace(`${cwd}/`, ''))),
      ...(where.length > PLACES_SHOWN ? [`${where.length - PLACES_SHOWN} more`] : []),
    ]
    return `  ${DESCRIPTIONS[kind]}${details.length > 0 ? ` (${details.join(', ')})` : ''}`
  }
  return [
    `Not counted: ${shortestBytes > 1 ? `copies of less than ${shortestBytes} bytes, and ` : ''}loops that copy byte by byte.`,
    ...(unseen.length > 0 ? ['Also not counted, and used by this program:', ...unseen.map(line)] : []),
  ]
}
