/** Finds the payload of a profile in the rows of the table. */
import type { CountedRow, SocketGroup } from './table.ts'

export interface ProfiledPayload {
  /** The bytes by which copies are divided: the larger of `sentBytes` and `receivedBytes`, unless they were given. */
  readonly bytes: number
  readonly source: 'network' | 'unix' | 'putnext' | 'given'
  /** The traffic of the programs on the busiest kind of socket. */
  readonly sentBytes: number
  readonly receivedBytes: number
  /** The part of that traffic that had both of its ends in the counted processes. */
  readonly bothEndsBytes: number
  /** The payload, if the same bytes passed each server in those processes, as they do with a proxy and its origin. */
  readonly oneHopBytes: number
}

/** The first wins a tie: a host on the kernel's sockets shows the same bytes in `network` and `hosted`. */
const SOURCES = { network: 'network', unix: 'unix', putnext: 'putnext', hosted: 'putnext' } as const
/** Share of the payload below which a difference deserves no note. */
const SHARE_NOTED = 0.1

const total = (rows: readonly CountedRow[]): number => rows.reduce((sum, { bytes }) => sum + bytes, 0)

function groupPayload(group: SocketGroup, all: readonly CountedRow[]): ProfiledPayload {
  const rows = all.filter(({ key }) => key[1] === group)
  const bytesOf = (kind: string, direction: string): number =>
    total(rows.filter(({ key }) => key[0] === kind && key[2] === direction))
  const sentBytes = bytesOf('traffic', 'sent') - bytesOf('carried', 'sent')
  const receivedBytes = bytesOf('traffic', 'received') - bytesOf('carried', 'received')
  // The larger, not the sum: a proxy, or a test with both ends, receives the same bytes that it sends.
  const bytes = Math.max(sentBytes, receivedBytes)
  const served = new Set(rows.flatMap(({ key }) => (key[0] === 'serves' ? key[2] : [])))
  const hops = rows.filter(({ key }) => key[0] === 'calls' && served.has(key[2]))
  const bothEndsBytes = Math.min(total(hops), sentBytes, receivedBytes)
  const busiestHop = hops.reduce((most, hop) => Math.max(most, hop.bytes), 0)
  const oneHopBytes = Math.min(bytes, Math.max(busiestHop, bytes - bothEndsBytes))
  return { bytes, source: SOURCES[group], sentBytes, receivedBytes, bothEndsBytes, oneHopBytes }
}

/** @returns null if no payload was given, and no program's socket carried data */
export function measurePayload(
  rows: readonly CountedRow[],
  givenBytes: number | undefined,
): ProfiledPayload | null {
  const busiest = (Object.keys(SOURCES) as SocketGroup[])
    .map(group => groupPayload(group, rows))
    .reduce((most, one) => (one.bytes > most.bytes ? one : most))
  if (givenBytes !== undefined) return { ...busiest, bytes: givenBytes, source: 'given' }
  return busiest.bytes > 0 ? busiest : null
}

export const hasBothEnds = ({ sentBytes, receivedBytes, bothEndsBytes }: ProfiledPayload): boolean =>
  bothEndsBytes > SHARE_NOTED * Math.max(sentBytes, receivedBytes)

/** Whether bytes may have counted once for each hop, so that the copies per byte are too low. */
export const hasSeveralHops = ({ source, bytes, oneHopBytes }: ProfiledPayload): boolean =>
  source !== 'given' && oneHopBytes < (1 - SHARE_NOTED) * bytes
