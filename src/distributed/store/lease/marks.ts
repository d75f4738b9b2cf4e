/** Marks of leases, at the store and at the holder. A lease's number names them on both sides. */
import type { Mark } from '../../../stack/base/mark.ts'
import { keyText } from '../protocol/bytes.ts'
import { parseLeaseId } from '../protocol/queue.ts'
import type { Grant } from '../protocol/store-types.ts'

export const leaseMarkName = (lease: bigint, step: 'granted' | 'held' | 'given up' | 'ended'): string =>
  `lease ${lease} ${step}`

/** The last digits of a lease's number, which are enough to follow it. */
export const shortLease = (lease: bigint): string => BigInt.asUintN(24, lease).toString(16).padStart(6, '0')

/** A place in the queue of a named lease: its root, the name, and the number of the lease. */
const QUEUE_KEY = /^[^/]+\/([^/]+)\/(?:putnext-)?[0-9a-f]{16}$/

export const grantedMark = ({ lease, ttlMs }: Grant): Mark => ({
  kind: 'lease',
  text: `grants lease ${shortLease(lease)} for ${ttlMs} ms`,
  name: leaseMarkName(lease, 'granted'),
})

/** @param logged - the lease's time and keys; null if the store does not have it */
export function endedMark(
  lease: bigint,
  logged: { readonly ttlMs: number; readonly keys: ReadonlySet<string> } | null,
  cause: 'released' | 'broken' | 'expired',
): Mark {
  const mark = { kind: 'lease', name: leaseMarkName(lease, 'ended') } as const
  if (logged === null)
    return { ...mark, text: `is asked to end lease ${shortLease(lease)}, and does not have it` }
  const [first] = logged.keys
  const key =
    first &&
    keyText(first)
      .replace(QUEUE_KEY, '$1')
      .replace(/%2F|%25/g, decodeURIComponent)
  const label = `lease ${shortLease(lease)}${key ? ` on ${key}` : ''}`
  const text = {
    released: `ends ${label}: its holder has released it`,
    broken: `breaks ${label}, on request`,
    expired: `lets ${label} expire: no renewal came for ${logged.ttlMs} ms`,
  }[cause]
  const because = [leaseMarkName(lease, cause === 'released' ? 'given up' : 'granted')]
  return { ...mark, text, because, ...(key && { key }) }
}

/** @param name - of the lease; sessions and registrations have none */
export function holderMark(lease: bigint, name: string | undefined, text: (label: string) => string): Mark {
  const description = `lease ${shortLease(lease)}${name === undefined ? '' : ` on ${name}`}`
  return { kind: 'lease', text: text(description), ...(name && { key: name }) }
}

/** @param before - key of the place before this one in the queue */
export function waitsMark(lease: bigint, name: string, before: string): Mark {
  const other = parseLeaseId(before)
  const text = `waits for ${name}${other === null ? '' : `, behind lease ${shortLease(other)}`}`
  return { kind: 'lease', text, key: name, because: [leaseMarkName(lease, 'granted')] }
}

/** @param before - key of the last place that this one waited for; null if it did not wait */
export function holdsMark(lease: bigint, name: string, number: bigint, before: string | null): Mark {
  const other = before === null ? null : parseLeaseId(before)
  return {
    ...holderMark(lease, name, label => `holds ${label}, with the fencing number ${number}`),
    name: leaseMarkName(lease, 'held'),
    because: [other === null ? leaseMarkName(lease, 'granted') : leaseMarkName(other, 'ended')],
  }
}
