/** The members of a group: queries about them, and changes to them. */

import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { rpcTransportOf } from '../../rpc/channel/stream-channel.ts'
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import { isRefusedByGate } from '../../rpc/server/gate.ts'
import { formatMemberId, membersMatching } from '../protocol/member-names.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import { type RefusalReason, refuseUnreachable, StoreRefusal } from '../protocol/refusal.ts'
import {
  type LeaderReply,
  MemberAction,
  type MemberRequest,
  MemberStage,
  type MembersReply,
} from '../protocol/store-types.ts'
import type { MembersChange } from '../raft/core-types.ts'
import { LeaderLost } from '../raft/leader-lost.ts'
import { type Member, RaftV1Client } from '../raft/raft-types.ts'
import { createReporter } from './events.ts'
import { formerIdentities, learnersOf, planAddition, replaceableBy } from './learners.ts'
import { queryTimeoutMs } from './query-timeout.ts'
import type { Replica } from './replica.ts'
import type { GroupKind } from './replicated-state.ts'

/** Longest wait for a near quorum device to learn the members, and the polling interval, in ms. */
const DEVICE_MS = 2_000
const POLL_MS = 10

export const NO_ENDPOINT: LeaderReply = { address: '', port: 0 }

const refuse = (reason: RefusalReason): never => {
  throw new StoreRefusal(reason)
}

export class ReplicaMembership {
  private readonly host: SocketHost
  private readonly kind: GroupKind
  private readonly replica: () => Replica
  private readonly toRefusal: (error: StackError) => StoreRefusal
  private readonly electionMs: number
  private raisingLevel: Promise<void> | null = null
  /** Learners that are being asked whether they can take a vote. */
  private readonly promoting = new Set<bigint>()
  /** The commit index at the last call of {@link tick}. A learner that has this entry has caught up. */
  private lastTick = { term: 0, commitIndex: 0 }

  /**
   * @param replica - throws StoreRefusal while it is being reopened
   * @param ended - called if the journal fails while the group is being founded, since a log without members does not
   * notice that. Returns the error for the client
   */
  constructor(
    host: SocketHost,
    kind: GroupKind,
    replica: () => Replica,
    ended: (error: StackError) => StoreRefusal,
    electionMs = 0,
  ) {
    this.electionMs = electionMs
    this.host = host
    this.kind = kind
    this.replica = replica
    this.toRefusal = ended
  }

  leader(): LeaderReply {
    try {
      const { address, port } = this.replica().leader ?? NO_ENDPOINT
      return { address, port }
    } catch (error) {
      // The replica is being reopened.
      if (error instanceof StoreRefusal) return NO_ENDPOINT
      throw error
    }
  }

  members(): MembersReply {
    return this.replica().describeMembers()
  }

  /** Asks another member. @throws StoreRefusal if it does not answer */
  membersAt({ address, port }: LeaderReply): Promise<MembersReply> {
    return this.callMember(address, port, rpc => this.kind.apiOf(rpc).members())
  }

  /** See {@link Replica.untilElected}. */
  untilElected(): Promise<void> | null {
    return this.replica().untilElected()
  }

  /** @throws StoreRefusal */
  async bootstrap(): Promise<void> {
    const replica = this.replica()
    try {
      await replica.bootstrap()
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      if (error.code === 'ERR_ALREADY') refuse('founded-before')
      throw this.toRefusal(error)
    }
  }

  async change(request: MemberRequest): Promise<void> {
    const replica = this.replica()
    if (!replica.state.isLeading) refuse(replica.isWaiting ? 'waiting' : 'not-leader')
    const { wish, name, address } = request
    if (wish === MemberAction.ADD_MEMBER) return this.add(replica, request)
    if (wish === MemberAction.SET_WITNESS) return this.setWitness(replica, address)
    const { id: self, members, membersIndex, commitIndex } = replica.log.core
    const [member, ...others] = membersMatching(members.all, name)
    if (others.length > 0) refuse('member-ambiguous')
    if (member === undefined) return refuse(membersIndex > commitIndex ? 'members-busy' : 'member-missing')
    if (wish !== MemberAction.TRANSFER_LEADERSHIP) {
      if (!this.hasQuorumWithout(replica, member.id)) refuse('members-down')
      return this.commitChange(replica, { remove: [member.id] })
    }
    // Already done: a retried transfer request may reach the member that has taken over.
    if (member.id === self) return
    if (!members.voters.includes(member.id)) refuse('member-learner')
    if (replica.log.isSilent(member.id)) refuse('member-silent')
    replica.log.transferTo(member.id)
  }

  /**
   * Whether enough responding voters would remain without this member. If not, even its removal could not be committed.
   */
  private hasQuorumWithout({ log: { core } }: Replica, id: bigint): boolean {
    const { voters, witness } = core.members
    if (!voters.includes(id)) return true
    const left = voters.filter(one => one !== id)
    const responsive = core.successors(this.host.runtime.clock.now())
    const there = left.filter(one => one === core.id || responsive.includes(one)).length
    return left.length === 0 || there * 2 > left.length || (witness !== null && there * 2 === left.length)
  }

  /** @param endpoint - location of the quorum device; empty for none */
  private async setWitness(replica: Replica, endpoint: string): Promise<void> {
    if (endpoint === '') return this.commitChange(replica, { witness: null })
    const { clock } = this.host.runtime
    const startedAt = clock.now()
    const problem = await replica.tryDevice(endpoint)
    // A new leader first waits for half an election timeout. A distant device needs the time of this probe again.
    const waitMs = Math.max(DEVICE_MS, this.electionMs) + (clock.now() - startedAt) / 1_000
    if (problem === 'witness-unreachable') refuseUnreachable(problem, rpcTransportOf(this.host))
    if (problem !== null) refuse(problem)
    await this.commitChange(replica, { witness: endpoint })
    // A leader that died before this would leave the others without the device's vote.
    for (let ms = 0; ms < waitMs && replica.log.core.awaitsDevice; ms += POLL_MS)
      await delay(this.host.runtime, POLL_MS)
  }

  private async add(replica: Replica, { address, port }: MemberRequest): Promise<void> {
    const { checkCompatible } = this.kind
    const objection =
      checkCompatible === undefined ? null : await this.callMember(address, port, checkCompatible)
    if (objection !== null) throw new StoreRefusal(objection)
    const {
      self: id,
      name,
      stage,
      cluster,
      members,
    } = await this.callMember(address, port, rpc => this.kind.apiOf(rpc).members())
    if (stage === MemberStage.ALONE) refuse('one-node')
    const isMember = replica.log.core.members.all.some(one => one.id === id)
    // A leader may add a node, send it the log, and fall before the change is committed.
    const isLeftOver =
      cluster !== 0n && cluster === replica.state.cluster && members.some(one => one.id === id && !one.votes)
    if (!isMember && !isLeftOver && stage !== MemberStage.WAITING) refuse('member-taken')
    if (isMember && cluster !== 0n && cluster !== replica.state.cluster) refuse('member-taken')
    const level = await this.queryLevel({ id, address, port })
    if (level < replica.log.core.members.level) refuse('member-older')
    const node = { id, name, address, port }
    const dead = await this.deadAmong(replica, replaceableBy(replica.log.core.members, node))
    const displaced = planAddition(
      replica.log.core.members,
      node,
      one => dead.includes(one) && replica.log.isSilent(one),
    )
    if (typeof displaced === 'string') return refuse(displaced)
    if (displaced.length > 0) {
      await this.commitChange(replica, { remove: displaced })
      const text = `removed ${displaced.map(formatMemberId).join(' and ')}, which had no vote and did not answer, to add ${name}`
      createReporter(this.host, this.kind.wording)('warn', 'learner-removed', text)
    }
    await this.commitChange(replica, { add: [node] })
  }

  /** Calls those that are silent, since a member that is new, busy or cut off for a moment is silent too. */
  private async deadAmong({ log }: Replica, members: readonly Member[]): Promise<readonly bigint[]> {
    const unresponsive = members.filter(({ id }) => log.isSilent(id))
    const calls = await Promise.allSettled(
      unresponsive.map(({ address, port }) =>
        this.callMember(address, port, rpc => this.kind.apiOf(rpc).leader()),
      ),
    )
    return unresponsive.filter((_, index) => calls[index]!.status === 'rejected').map(({ id }) => id)
  }

  /** @throws StoreRefusal if the member does not answer, or another node has its address now */
  private queryLevel({ id, address, port }: Omit<Member, 'name'>): Promise<number> {
    return this.callMember(address, port, async rpc => {
      const [{ self }, level] = await Promise.all([
        this.kind.apiOf(rpc).members(),
        new RaftV1Client(rpc).level(),
      ])
      return self === id ? level : refuse('member-unreachable')
    })
  }

  private async callMember<T>(
    address: string,
    port: number,
    request: (rpc: RpcClient) => Promise<T>,
  ): Promise<T> {
    let rpc: RpcClient | null = null
    try {
      rpc = await RpcClient.connect(this.host, {
        address,
        port,
        transport: 'tcp',
        timeoutMs: queryTimeoutMs(this.electionMs),
        serverRule: RAFT_RULE,
      })
      return await request(rpc)
    } catch (error) {
      if (isRefusedByGate(error)) refuse('member-closed')
      return refuseUnreachable('member-unreachable', rpcTransportOf(this.host))
    } finally {
      rpc?.close()
    }
  }

  private async commitChange({ log }: Replica, change: MembersChange): Promise<void> {
    try {
      await log.change(change)
    } catch (error) {
      if (error instanceof LeaderLost) refuse('leader-lost')
      if (error instanceof StackError && error.code === 'ERR_BUSY') refuse('members-busy')
      if (error instanceof StackError && error.code === 'ERR_BAD_ARGUMENT') refuse('last-member')
      throw error
    }
  }

  /**
   * Raises the log's command level to what all members now support. A dead learner does not count: if it
   * returns with an older version, it gets no vote.
   * @throws StoreRefusal if a voter does not answer
   */
  private async raiseLevel(replica: Replica): Promise<void> {
    const { core } = replica.log
    const { members } = core
    if (members.level >= replica.level()) return
    const levels = await Promise.all(
      members.all.map(member =>
        members.voters.includes(member.id)
          ? this.queryLevel(member)
          : this.queryLevel(member).catch(() => replica.level()),
      ),
    )
    const level = Math.min(replica.level(), ...levels)
    // Raise the level only if the membership has not changed while the members were being asked.
    if (level > members.level && core.members === members) await replica.log.change({ level })
  }

  /**
   * Gives a vote to members that have caught up. A node that came back with a new disk replaces its former identity.
   * Called periodically.
   */
  tick(): void {
    const replica = this.replica()
    const { state, log, self } = replica
    const { members, term, commitIndex } = log.core
    const { all, leaving } = members
    const needed = this.lastTick.term === term ? this.lastTick.commitIndex : commitIndex
    this.lastTick = { term, commitIndex }
    if (!state.isLeading || leaving.length > 0) return
    // Raising is refused during a membership change, and retried later.
    this.raisingLevel ??= this.raiseLevel(replica)
      .catch(() => {})
      .finally(() => {
        this.raisingLevel = null
      })
    // Update this member's address in the log if it has changed, or clients would look for their leader at the old one.
    const isMoved = ({ id, address, port }: Member): boolean =>
      id === self.id && (address !== self.address || port !== self.port)
    if (all.some(isMoved)) return void log.change({ add: [self] }).catch(() => {})
    for (const learner of learnersOf(members)) {
      const { id } = learner
      if (this.promoting.has(id) || log.core.matchOf(id) === 0) continue
      this.promoting.add(id)
      // A promotion that fails is tried again by the next call.
      void this.promote(replica, learner, needed)
        .catch(() => {})
        .finally(() => this.promoting.delete(id))
    }
  }

  /**
   * Gives a learner its vote, if it answers now: a vote for one that has just died could cost the group its majority.
   * @param needed - index of the entry that the learner must have
   */
  private async promote({ log }: Replica, learner: Member, needed: number): Promise<void> {
    const level = await this.queryLevel(learner)
    const { members } = log.core
    if (level < members.level || log.core.matchOf(learner.id) < needed) return
    await log.change({ promote: [learner.id], remove: formerIdentities(members, learner) })
  }
}
