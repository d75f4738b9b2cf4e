/** Makes a node a member of its cluster. */

import { Member } from '../../../../distributed/cluster/member.ts'
import { TTL_HEARTBEATS } from '../../../../distributed/cluster/member-session.ts'
import type { StoreLocation } from '../../../../distributed/serving/cluster-options.ts'
import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'

interface MemberConfig extends StoreLocation {
  readonly cluster: string
  readonly name?: string | undefined
  readonly heartbeatMs: number
}

export interface RunningMember {
  readonly member: Member
  readonly store: StoreClient
  health?(): string | null
  close(): Promise<void>
}

/** Longest time outside the cluster that still counts as healthy, in seconds. A store's election is shorter. */
const UNJOINED_SECONDS = 30
/** The same before the member has first joined. An upgrade must notice within its watch that a member cannot join. */
const STARTING_SECONDS = 5

export async function startMember(
  given: MemberConfig,
  context: ClusterServiceContext,
): Promise<RunningMember> {
  const { cluster, name = context.name, heartbeatMs } = given
  const { runtime } = context.host
  const store = await context.store(given, 'member.no-store')
  const nowSeconds = (): number => Number(runtime.clock.now()) / 1e6
  // A former membership under this name must expire first.
  const lifetimeSeconds = (TTL_HEARTBEATS * heartbeatMs) / 1_000
  let joinBySeconds = nowSeconds() + STARTING_SECONDS + lifetimeSeconds
  // It joins as soon as the store can be reached.
  const member: Member = new Member(store, runtime, {
    cluster,
    name,
    heartbeatMs,
    address: context.address() ?? '',
    onEvent(level, event, text) {
      // A member that drops out again and again is kept out of the view, and gets no work.
      if (event === 'member.out' && member.view?.members.some(entry => entry.name === name))
        joinBySeconds = nowSeconds() + UNJOINED_SECONDS + lifetimeSeconds
      runtime.event(level, event, text)
    },
  })
  return {
    member,
    store,
    health() {
      if (member.hasLeft) return `it has left the cluster ${cluster}; restart the node to join again`
      const { incarnation, view } = member
      const isInView = view?.members.some(entry => entry.incarnation === incarnation) === true
      if (isInView || nowSeconds() < joinBySeconds) return null
      if (incarnation !== null)
        return `the cluster ${cluster} keeps it out, since it has dropped out too often or the cluster is full; check its link to the store`
      return `it cannot join the cluster ${cluster}; check that the store answers, and that no other member is called ${name}`
    },
    close: () => member.leave(),
  }
}
