/** Lists, for display, the unfinished cross-store transactions that a store takes part in. */

import {
  type Change,
  type DecisionRecord,
  LISTED_TXNS,
  OpenStage,
  type OpenTxn,
  type Prepare,
  type StorePlace,
} from '../protocol/store-types.ts'
import { reportedKeys } from '../server/reported-keys.ts'
import type { Store } from '../server/store.ts'
import { txnAccess } from '../state/locks.ts'
import type { Coordinator } from './coordinator.ts'
import type { Participant } from './participant.ts'
import type { StoreSites } from './store-sites.ts'

export interface OpenTxnsOptions {
  readonly store: Store
  readonly coordinator: Coordinator
  readonly participant: Participant
  readonly sites: StoreSites
  readonly nowMs: number
}

export function openTxns({ store, coordinator, participant, sites, nowMs }: OpenTxnsOptions): OpenTxn[] {
  const own = { cluster: store.cluster, name: '', address: '', port: 0 }
  const ageMs = (atMs: number): number => Math.max(0, nowMs - atMs)
  const inDoubt = ({ id, coordinator, change, atMs }: Prepare): OpenTxn => ({
    id,
    stage: OpenStage.IN_DOUBT,
    isCommitted: false,
    coordinator,
    ageMs: ageMs(atMs),
    ...keysOf(change),
    evidence:
      coordinator.cluster === 0n ? 'a majority of these stores decides' : participant.lastResultOf(id),
  })
  const manuallyResolved = ({ id, isCommitted, byHand }: DecisionRecord): OpenTxn => {
    const { coordinator, atMs, isContradicted } = byHand!
    const stage = isContradicted ? OpenStage.CONTRADICTED : OpenStage.DECIDED_BY_HAND
    const decision = isCommitted ? 'aborted' : 'committed'
    const isAmong = coordinator.cluster === 0n
    const noDecision = isAmong ? 'these stores have not said what they decided' : participant.lastResultOf(id)
    const evidence = isContradicted ? `the ${isAmong ? 'others' : 'coordinator'} ${decision} it` : noDecision
    return { id, stage, isCommitted, coordinator, ageMs: ageMs(atMs), keys: [], keyCount: 0, evidence }
  }
  const describeOpen = (
    id: Uint8Array,
    atMs: number,
    isCommitted: boolean,
    to: readonly StorePlace[],
  ): OpenTxn => ({
    id,
    stage: OpenStage.NOTIFYING,
    isCommitted,
    coordinator: own,
    ageMs: ageMs(atMs),
    keys: [],
    keyCount: 0,
    evidence: `not confirmed by ${to.map(formatStore).join(', ')}`.slice(0, 1_000),
  })
  const { joint } = store
  return [
    ...joint.prepared.map(inDoubt),
    ...joint.decided.filter(decided => decided.byHand !== null).map(manuallyResolved),
    ...joint.committed.map(commit =>
      describeOpen(commit.id, commit.atMs, true, coordinator.unconfirmedBy(commit)),
    ),
    ...joint.sites
      .filter(({ phase }) => phase === 'committed' || phase === 'aborted')
      .map(site => describeOpen(site.id, site.atMs, site.phase === 'committed', sites.uninformedSites(site))),
  ].slice(0, LISTED_TXNS)
}

const formatStore = ({ name, address, port }: StorePlace): string => `${name} (${address}:${port})`

function keysOf({ txn }: Change) {
  const { reads, writes } = txnAccess(txn)
  return reportedKeys(new Set([...writes, ...reads].map(({ start }) => start)))
}
