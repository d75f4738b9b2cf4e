/** Distinguishes a new member that is down from one that is only slow, while a call waits for its vote. */

import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { queryMember } from '../../../../distributed/store/client/query-member.ts'
import type { MemberInfo } from '../../../../distributed/store/protocol/store-types.ts'
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'

/** Silence after which the member counts as down, in ms. On a slow link, the wait ends before this has passed. */
const DOWN_MS = 3_000
/** Interval between calls to a member that the leader gets no reply from, in ms. */
const CALL_MS = 1_000

export class NewMemberProbe {
  /** The member as the leader last listed it. */
  member: MemberInfo
  private readonly host: SocketHost
  private observedAt: Instant
  private respondedAt: Instant
  private calledAt: Instant

  constructor(host: SocketHost, member: MemberInfo) {
    this.host = host
    this.member = member
    this.observedAt = this.respondedAt = this.calledAt = host.runtime.clock.now()
  }

  get isDown(): boolean {
    return this.observedAt >= after(this.respondedAt, milliseconds(DOWN_MS))
  }

  observe(member: MemberInfo): void {
    const { clock } = this.host.runtime
    this.member = member
    this.observedAt = clock.now()
    if (!member.silent) this.respondedAt = this.observedAt
    if (!member.silent || this.observedAt < after(this.calledAt, milliseconds(CALL_MS))) return
    // The leader also receives nothing from a member that waits for its disk, or opens a large store.
    this.calledAt = this.observedAt
    queryMember(this.host, member, api => api.leader()).then(
      () => {
        this.respondedAt = clock.now()
      },
      () => {},
    )
  }
}
