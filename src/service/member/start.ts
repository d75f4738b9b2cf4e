/** A node as a member of a cluster: it joins as soon as the cluster's store can be reached, and leaves before the node ends. */

import { storeOfService } from '../../cluster/late-store.ts'
import { Member } from '../../cluster/member.ts'
import type { StoreClient } from '../../store/client/client.ts'
import type { ServiceContext } from '../declaration.ts'

/** Which cluster a node belongs to, and where the store of that is. */
export interface MemberConfig {
  readonly cluster: string
  readonly store: readonly string[]
  readonly port: number
  readonly name?: string | undefined
  readonly heartbeatMs: number
}

export class NodeMember {
  readonly member: Member
  readonly store: StoreClient
  private closed: Promise<void> | null = null

  constructor(config: MemberConfig, context: ServiceContext) {
    const { cluster, store, port, name = context.name, heartbeatMs } = config
    const { runtime } = context.host
    this.store = storeOfService(context.host, store, port, 'member', `the store of ${cluster}`)
    this.member = new Member(this.store, runtime, {
      ...{ cluster, name, heartbeatMs },
      address: context.address() ?? '',
      onEvent: (level, event, text) => runtime.event(level, event, text),
    })
  }

  /** May be called twice. */
  close(): Promise<void> {
    this.closed ??= this.member.leave().then(() => this.store.close())
    return this.closed
  }
}
