/** Computes copies per datagram at each place from the node's counters, to verify "zero copy". */
import { StackError } from '../../../stack/base/errors.ts'
import type { CopyPlace } from '../../../stack/streams/mblk/copy.ts'

interface CopyTotal {
  readonly calls: number
  readonly bytes: number
}

/** Copy totals per place since the stack started. */
export type CopiesByPlace = Readonly<Record<CopyPlace, CopyTotal>>

const SAMPLE = /^(putnext_copies_total|putnext_copied_bytes_total)\{place="(\w+)"\} (\S+)$/gm

/**
 * @param metrics - a node's response to `GET /metrics`
 * @throws StackError `ERR_PROTOCOL` if a place is missing
 */
export function copiesByPlace(metrics: string): CopiesByPlace {
  const found = new Map<string, number>()
  for (const [, name, place, value] of metrics.matchAll(SAMPLE)) found.set(`${name} ${place}`, Number(value))
  const read = (name: string, place: CopyPlace): number => {
    const value = found.get(`${name} ${place}`)
    if (value === undefined)
      throw new StackError('ERR_PROTOCOL', `the node reports nothing about ${name} at ${place}`)
    return value
  }
  const totalAt = (place: CopyPlace): CopyTotal => ({
    calls: read('putnext_copies_total', place),
    bytes: read('putnext_copied_bytes_total', place),
  })
  return { stack: totalAt('stack'), edge: totalAt('edge'), kernel: totalAt('kernel') }
}

/** Copies made while a number of datagrams were echoed. */
export interface CopiesPerDatagram {
  readonly datagrams: number
  readonly perDatagram: CopiesByPlace
  /** Total copies in the stack and at its edge. Must be 0. */
  readonly userSpaceCalls: number
}

export function copiesPerDatagram(
  before: CopiesByPlace,
  after: CopiesByPlace,
  datagrams: number,
): CopiesPerDatagram {
  const averageAt = (place: CopyPlace): CopyTotal => ({
    calls: (after[place].calls - before[place].calls) / Math.max(1, datagrams),
    bytes: (after[place].bytes - before[place].bytes) / Math.max(1, datagrams),
  })
  const calls = (place: CopyPlace): number => after[place].calls - before[place].calls
  return {
    datagrams,
    perDatagram: { stack: averageAt('stack'), edge: averageAt('edge'), kernel: averageAt('kernel') },
    userSpaceCalls: calls('stack') + calls('edge'),
  }
}
