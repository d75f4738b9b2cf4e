/** One member of a group on a node: its replica, the RAFT program, its health, and the changes of members. */

import { delay, type TimeSource } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import type { RelayConnect } from '../../rpc/channel/relay-call.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { RpcContext } from '../../rpc/stub-types.ts'
import type { MembersReply } from '../protocol/store-types.ts'
import { batchReply } from '../raft/held-calls.ts'
import type { MemberLog } from '../raft/member-log.ts'
import { type Member, ReceiveStatus, raftV1Service } from '../raft/raft-types.ts'
import { CallBacks } from './call-back.ts'
import { diskService } from './disk-report.ts'
import { KnownMembers } from './known-members.ts'
import { MEMBER_PROBLEMS, MemberHealth, type MemberProblem } from './member-health.ts'
import { ReplicaMembership } from './membership.ts'
import { ELECTION_MS, Replica, type ReplicaSettings } from './replica.ts'
import type { ReplicatedKind, ReplicatedState, StateOptions } from './replicated-state.ts'
import { MemberSupervisor, type MemberSupervisorOptions } from './supervisor.ts'

/** Maximum concurrent calls from other members. */
const MEMBER_CALLS = 4_096

export class ReplicaSupervisor<State extends ReplicatedState> extends MemberSupervisor<State> {
  readonly membership: ReplicaMembership
  /** Null while it is being reopened. */
  replica: Replica<State> | null = null
  /** Whether a caller may speak as a member. */
  admits: (context: RpcContext) => boolean = () => true
  private readonly kind: ReplicatedKind<State>
  private readonly settings: ReplicaSettings
  private readonly memberHealth: MemberHealth
  private readonly knownMembers: KnownMembers
  private readonly callBacks: CallBacks

  constructor(
    host: SocketHost,
    kind: ReplicatedKind<State>,
    options: MemberSupervisorOptions & ReplicaSettings,
  ) {
    super(host, kind.wording, options)
    this.kind = kind
    this.settings = options
    this.memberHealth = new MemberHealth(options.electionMs ?? ELECTION_MS)
    this.membership = new ReplicaMembership(
      host,
      kind,
      () => this.member(),
      error => {
        this.ended(error)
        return this.refusal()
      },
      options.electionMs,
    )
    this.knownMembers = new KnownMembers(host.runtime.clock, endpoint => this.membership.membersAt(endpoint))
    this.callBacks = new CallBacks(host, {
      own: () => this.membersReport(),
      endpointOf: member => this.knownMembers.endpointOf(member),
      onVerified: (member, address) => this.knownMembers.noteAddress(member, address),
    })
    this.rpc.add(this.callBacks.service)
    this.rpc.add(diskService(() => this.disk.isHung))
    this.rpc.add(
      raftV1Service({
        send: (batch, context) =>
          this.admits(context) ? this.member().send(batch) : batchReply(ReceiveStatus.NOT_A_MEMBER),
        snapshotChunk: (chunk, context) =>
          this.admits(context) ? this.member().snapshotChunk(chunk) : ReceiveStatus.NOT_A_MEMBER,
        level: () => this.retryAfterReopen(() => this.member().level()),
      }),
      // These calls wait for a disk, or are held until there is a reply.
      { concurrency: MEMBER_CALLS, concurrencyPerConnection: MEMBER_CALLS },
    )
  }

  protected async openState(options: StateOptions): Promise<State> {
    const { host, kind, settings } = this
    const events = {
      onEnded: (error: Error | null) => (error === null ? this.onLogReplaced() : this.ended(error)),
      isDiskHung: () => this.disk.isHung,
      onLeadership: (leads: boolean) =>
        this.report('info', leads ? 'leads' : 'follows', `term ${this.replica?.log.core.term}`),
    }
    this.replica = await Replica.open({ host, kind, options, settings, events })
    return this.replica.state
  }

  /** On the member's own port, it then announces itself to the others. */
  override async listen(port: number, address?: string): Promise<void> {
    await super.listen(port, address)
    if (port === this.settings.port) this.replica?.greet()
  }

  /** @throws StoreRefusal `disk-full`, `reopening` */
  member(): Replica<State> {
    if (this.replica === null || this.state === null) throw this.refusal()
    return this.replica
  }

  override memberAddresses(): readonly string[] {
    this.membersReport()
    return [...super.memberAddresses(), ...this.knownMembers.addresses()]
  }

  private membersReport(): MembersReply | null {
    return this.knownMembers.update(this.replica?.describeMembers() ?? null)
  }

  protected override isOwnId(cluster: bigint): boolean {
    return cluster !== 0n && cluster === this.membersReport()?.cluster
  }

  /** A follower relays only to its leader. */
  protected override routeOf({ group, member }: RelayConnect): Member | null {
    const { replica } = this
    const isLeader = replica?.leader?.id === member && member !== replica.id
    return isLeader && this.isOwnId(group) ? replica.leader : null
  }

  protected override noteForeignStore(): void {
    this.knownMembers.queryPeers()
  }

  protected override noteSender(cluster: bigint, member: bigint, address: string): void {
    if (this.isOwnId(cluster)) void this.callBacks.check(member, address)
  }

  protected override get opened(): Replica<State> | null {
    return this.replica
  }

  protected override get position(): number {
    return this.replica?.log.position ?? 0
  }

  protected override get durableIndex(): number {
    return this.replica?.log.journal.durableIndex ?? 0
  }

  override get isWaiting(): boolean {
    return this.replica?.isWaiting === true
  }

  override get leadership(): MemberSupervisor<State>['leadership'] {
    const isLeader = this.state?.isLeading === true
    return { isLeader, hasLeader: isLeader || this.replica?.log.core.missesLeader === false }
  }

  override health(): string | null {
    const reason = super.health()
    if (reason !== null) return reason
    const { problem } = this
    return problem && MEMBER_PROBLEMS[problem](this.wording.noun)
  }

  get problem(): MemberProblem | null {
    return this.memberHealth.problemAt(this.replica?.healthSample ?? null, this.host.runtime.clock.now())
  }

  protected override periodicWork(): void {
    this.memberHealth.sample(this.replica?.healthSample ?? null, this.host.runtime.clock.now())
    if (this.state?.isLeading === true) this.membership.tick()
    else this.replica?.handOverIfDistrusted()
  }

  protected override closeState(): void {
    super.closeState()
    this.replica = null
  }

  /** A leader first hands over to another member. */
  override async close(): Promise<void> {
    if (this.replica !== null) await handOver(this.replica.log, this.host.runtime)
    await super.close()
  }
}

const HAND_OVER_MS = 500
const POLL_MS = 1

/**
 * Transfers leadership before a leader shuts down, so that the others need not wait for an election timeout. Resolves
 * when another member leads, when no member can take over, or on timeout.
 */
async function handOver(log: MemberLog, { clock, timers }: TimeSource): Promise<void> {
  const { core } = log
  const until = after(clock.now(), milliseconds(HAND_OVER_MS))
  let next: bigint | undefined
  // Stay until the next leader is elected: the others may need this member's vote.
  while (core.role === 'leader' || (next !== undefined && core.leader === null)) {
    const now = clock.now()
    if (now >= until) return
    if (core.role === 'leader') {
      const ready = core.successors(now)
      if (ready.length === 0) return
      if (next === undefined || !ready.includes(next)) {
        next = ready[0]!
        log.transferTo(next)
      }
    }
    await delay({ clock, timers }, POLL_MS)
  }
}
