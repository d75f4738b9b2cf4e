/** Applies a node's rules to the keys that its store reserves for a centre. */

import { CENTRE_KEYS_RULE, RAFT_RULE } from '../../../../distributed/store/protocol/port.ts'
import type { History } from '../../../../distributed/store/state/history.ts'
import { CENTRE_MARK } from '../../../../distributed/store/users/centre-keys.ts'
import type { PeerIdentity, Trust } from '../../../../stack/transport/trust.ts'

/** Callers that only a wildcard admits. */
const WILDCARD_CALLERS = (['node', 'person', 'host'] as const).map(
  (kind): PeerIdentity => ({ kind, name: '*', groups: ['*'], serial: '', untilMs: Number.POSITIVE_INFINITY }),
)

/**
 * Decides whether the centre's keys are closed to a caller. `Permit` also admits the users in the group root.
 * @param peer - null for a caller without a certificate
 */
export function isDeniedCentreKeys(
  trust: Trust | null,
  { history, isReplicated }: { readonly history: History; readonly isReplicated: boolean },
  peer: PeerIdentity | null,
): boolean {
  if (trust === null || history.get(CENTRE_MARK) === null) return false
  if (peer === null) return true
  if (isReplicated && peer.kind === 'node') {
    // Any caller of `raft` can act as the leader. A centre must not work with a store that is open in this way.
    if (WILDCARD_CALLERS.some(one => trust.refusalOf(RAFT_RULE, one) === null)) return true
    if (trust.refusalOf(RAFT_RULE, peer, true) === null) return false
  }
  return trust.refusalOf(CENTRE_KEYS_RULE, peer, true) !== null
}
