/** Makes a node a member of its cluster. */

import type { ServiceContext } from '../../../node/services/declaration.ts'
import { Member } from '../../cluster/member.ts'
import { LIFE_HEARTBEATS } from '../../cluster/seat.ts'
import type { StoreClient } from '../../store/client/client.ts'
import type { StoreLocation } from '../cluster-options.ts'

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
const OUTSIDE_SECONDS = 30

export async function startMember(given: MemberConfig, context: ServiceContext): Promise<RunningMember> {
  const { cluster, name = context.name, heartbeatMs } = given
  const { runtime } = context.host
  const store = await context.store(given, 'member.no-store')
  const nowSeconds = (): number => Number(runtime.clock.now()) / 1e6
  let outSeconds = nowSeconds()
  // It joins as soon as the store can be reached.
  const member = new Member(store, runtime, {
    cluster,
    name,
    heartbeatMs,
    address: context.address() ?? '',
    onEvent(level, event, text) {
      if (event === 'member.out') outSeconds = nowSeconds()
      runtime.event(level, event, text)
    },
  })
  return {
    member,
    store,
    health() {
      if (member.hasLeft) return `it has left the cluster ${cluster}; restart the node to join again`
      // A former membership under this name must expire first.
      const limitSeconds = OUTSIDE_SECONDS + (LIFE_HEARTBEATS * heartbeatMs) / 1_000
      if (member.incarnation !== null || nowSeconds() - outSeconds < limitSeconds) return null
      return `it cannot join the cluster ${cluster}; check that the store answers, and that no other member is called ${name}`
    },
    close: () => member.leave(),
  }
}
