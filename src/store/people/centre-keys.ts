/**
 * A caller that can write a centre's keys controls all its nodes. So under `trust`, a store that has had a centre
 * reserves those keys for a few callers, and with them its users and members, which are other ways to the same keys.
 */
import type { PeerIdentity, Trust } from '../../transport/trust.ts'
import { prefixEnd } from '../protocol/bytes.ts'
import { CENTRE_KEYS_RULE, RAFT_RULE } from '../protocol/port.ts'
import { type History, rangeEnd } from '../state/history.ts'
import type { KeySpan } from './rights.ts'

/** Each centre writes this key before it uses a store. Without it, no key is reserved. */
export const CENTRE_MARK = 'centre/reserved-by-putnext'

const RESERVED = ['centre/', 'lease/centre/'].map(start => ({ start, end: prefixEnd(start) }))

/** Callers that only a wildcard admits. */
const STRANGERS = (['node', 'person', 'host'] as const).map(
  (kind): PeerIdentity => ({ kind, name: '*', groups: ['*'], serial: '', untilMs: Number.POSITIVE_INFINITY }),
)

export function hasCentreKeys(span: KeySpan): boolean {
  const end = rangeEnd(span.key, span.end)
  return RESERVED.some(one => span.key < one.end && (end === null || end > one.start))
}

/**
 * Decides whether the centre's keys are closed to a caller. `Permit` also admits the users in the group root.
 * @param peer - null for a caller without a certificate
 */
export function isBarred(
  trust: Trust | null,
  { history, isReplicated }: { readonly history: History; readonly isReplicated: boolean },
  peer: PeerIdentity | null,
): boolean {
  if (trust === null || history.get(CENTRE_MARK) === null) return false
  if (peer === null) return true
  if (isReplicated && peer.kind === 'node') {
    // Any caller of `raft` can act as the leader. A centre must not work with a store that is open in this way.
    if (STRANGERS.some(one => trust.refusalOf(RAFT_RULE, one) === null)) return true
    if (trust.refusalOf(RAFT_RULE, peer, true) === null) return false
  }
  return trust.refusalOf(CENTRE_KEYS_RULE, peer, true) !== null
}
