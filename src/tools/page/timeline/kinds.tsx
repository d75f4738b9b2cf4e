/** The name and the sign of each kind of event. kinds.css has the colours. */
import type { VNode } from 'preact'
import type { EventKind } from '../../timeline/api-types.ts'

/** In the order of the filter's buttons. A sign is a path of strokes in a square of 16. */
export const KINDS: Readonly<Record<EventKind, { readonly label: string; readonly sign: string }>> = {
  fault: { label: 'faults', sign: 'M9.5 1.5 3.5 9H8l-1.5 5.5 6-7.5H8z' },
  election: { label: 'elections', sign: 'M3 13 2 4.5l3.5 3L8 3l2.5 4.5 3.5-3-1 8.5z' },
  vote: { label: 'votes', sign: 'm2.5 8.5 4 4 7-9' },
  member: { label: 'members', sign: 'M5.5 5a2.5 2.5 0 1 0 5 0 2.5 2.5 0 1 0-5 0M3 14a5 4.5 0 0 1 10 0' },
  lease: { label: 'leases', sign: 'M3.5 7.5h9v6h-9zM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5' },
  transaction: { label: 'transactions', sign: 'M2.5 5h11l-3-3M13.5 11h-11l3 3' },
  job: { label: 'jobs', sign: 'M2 5.5h12V13H2zM5.5 5.5V3h5v2.5' },
  trust: { label: 'trust', sign: 'M8 2l5 2v4c0 3-2 5-5 6-3-1-5-3-5-6V4z' },
  service: { label: 'services', sign: 'M8 2v6M4.5 4.5a5.2 5.2 0 1 0 7 0' },
  finding: { label: 'findings', sign: 'M4 14V2.5h9l-2 3 2 3H4' },
  gap: { label: 'gaps', sign: 'm2 6 3-2.5L8 6l3-2.5L14 6M2 12l3-2.5L8 12l3-2.5 3 2.5' },
  log: { label: 'log', sign: 'M2.5 3h11v8H8l-3 3v-3H2.5z' },
  entry: { label: 'entries', sign: 'M3 4h10M3 8h10M3 12h6' },
  call: { label: 'calls', sign: 'M6 2.5c-3 3-3 8 0 11M10 2.5c3 3 3 8 0 11' },
  link: { label: 'waits for ARP', sign: 'M4 2h8L4 14h8z' },
  packet: { label: 'packets', sign: 'M2 4h12v8.5H2zM2 4.5 8 9l6-4.5' },
}

export const ALL_KINDS = Object.keys(KINDS) as readonly EventKind[]

export const Sign = ({ path }: { readonly path: string }): VNode => (
  <svg class="sign" viewBox="0 0 16 16" aria-hidden="true">
    <path d={path} />
  </svg>
)
