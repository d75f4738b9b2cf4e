/** Answers the calls of a state machine's clients, and the questions of its other members. */
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { trustOf } from '../../../stack/transport/trust.ts'
import { GARBAGE_ARGS, RpcStatusError } from '../../rpc/index.ts'
import { clientAddressOf } from '../../rpc/server/relays.ts'
import type { RpcContext } from '../../rpc/stub-types.ts'
import { type RefusalReason, StoreRefusal } from '../../store/protocol/refusal.ts'
import { type GroupService, groupService } from '../../store/replication/group-service.ts'
import type { PlainReplica } from '../../store/replication/plain-replica.ts'
import { randomId } from '../../store/replication/random-id.ts'
import type { ReplicaSupervisor } from '../../store/replication/replica-supervisor.ts'
import { CLIENT_LIMITS } from '../../store/server/client-limits.ts'
import { ClientQuotas } from '../../store/server/client-quotas.ts'
import { ROOT } from '../../store/users/records.ts'
import { loadEntry } from '../backup/loading.ts'
import { BackupSaving, currentSnapshot } from '../backup/saving.ts'
import type { StateMachine } from '../definition.ts'
import { type CommandCall, callsEntry, closeEntry, openEntry } from '../entries.ts'
import { REPLIES_BYTES } from '../limits.ts'
import {
  type CallsReply,
  type CapabilitiesReply,
  type CloseRequest,
  type CommandsRequest,
  type DescribeReply,
  type LoadReply,
  type LoadRequest,
  type MachineLabel,
  type MachineRefusal,
  type MachineV1Service,
  type MemberRequest,
  type OpenReply,
  type QueriesRequest,
  REASON_BYTES,
  type ReportRequest,
  type SaveReply,
  type SaveRequest,
  type StoppingRequest,
  type TimedQueriesRequest,
  type WaitRequest,
} from '../machine-types.ts'
import { type MachineReason, messageWithHint } from '../refusal.ts'
import type { AppliedMachine } from './applied.ts'
import type { LeaderAvailability } from './leader-availability.ts'
import type { Negotiation } from './negotiation.ts'
import type { Query, QueryRunner } from './query-runner.ts'
import { describeCapabilities } from './survey.ts'
import type { Timekeeper } from './timekeeper.ts'
import type { WaitingQueries } from './waiting-queries.ts'

export type MachineSupervisor = ReplicaSupervisor<PlainReplica<AppliedMachine>>

/** Bytes counted for a call, in addition to its argument. */
const CALL_BYTES = 100
const SESSION_IDS = BigInt(Number.MAX_SAFE_INTEGER)
const NO_REPORT = new Uint8Array(0)
const NOT_ADMINISTRATOR = 'not-administrator' satisfies RefusalReason
/** A group that is founded by hand beside the listed one would split the clients. */
const BOOTSTRAPS_ITSELF = 'this member founds or joins a group by its list of members'

/** What the service needs to know of its member. */
export interface ServedMember {
  readonly isListed: boolean
  readonly canBootstrap: boolean
  /** What the member waits for before its group begins; null if nothing. */
  readonly bootstrapBlocker: string | null
  readonly hasNoSuccessor: boolean
  /** Null unless the member leads. */
  readonly negotiation: Negotiation | null
  /** Whether calls are refused, because this member or the majority is stopping. */
  readonly isDraining: boolean
  /** As `MachineLeader.compareForStop`; 0 unless this member leads. */
  compareForStop(member: bigint): Promise<number> | number
  readonly queryRunner: QueryRunner
  readonly time: Timekeeper
  /** Null unless the member leads. */
  readonly leader: { readonly waiting: WaitingQueries; readonly availability: LeaderAvailability } | null
}

type RefusalReply = { readonly isDone: false; readonly refusal: MachineRefusal }

/** UTF-8 has at most three bytes for each code unit. */
const truncateDetail = (text: string): string => text.slice(0, Math.floor(REASON_BYTES / 3))

/** Carries a refusal to the reply. */
class Refusal extends Error {
  readonly reply: RefusalReply

  constructor(reason: MachineReason, detail = '', mayHaveRun = false) {
    super(reason)
    this.reply = { isDone: false, refusal: { reason, detail: truncateDetail(detail), mayHaveRun } }
  }
}

/** Clients of every release repeat a call that is refused for this reason. */
const queryMustWait = (): Refusal =>
  new Refusal('requests-limit', 'slow queries take turns, so that commands go on, and this one still waits')

function toRefusalReply(error: unknown): RefusalReply {
  if (error instanceof Refusal) return error.reply
  if (!(error instanceof StoreRefusal)) throw error
  return { isDone: false, refusal: { reason: error.reason, detail: '', mayHaveRun: error.mayHaveRun } }
}

export class MachineService implements MachineV1Service {
  readonly leader: GroupService['leader']
  readonly members: GroupService['members']
  readonly backups: BackupSaving
  private readonly runtime: Runtime
  private readonly machine: StateMachine
  private readonly supervisor: MachineSupervisor
  private readonly member: ServedMember
  private readonly group: GroupService
  private readonly quotas = new ClientQuotas(CLIENT_LIMITS)

  constructor(runtime: Runtime, machine: StateMachine, supervisor: MachineSupervisor, member: ServedMember) {
    this.backups = new BackupSaving(runtime)
    this.runtime = runtime
    this.machine = machine
    this.supervisor = supervisor
    this.member = member
    this.group = groupService(supervisor.membership)
    this.leader = this.group.leader
    this.members = this.group.members
  }

  async describe(): Promise<DescribeReply> {
    const { machine, member, supervisor } = this
    const group = await this.group.members()
    const fault = supervisor.state?.plain.fault
    return {
      machine: machine.name,
      machineVersion: machine.version,
      mayFound: member.canBootstrap,
      fault: truncateDetail(fault ? messageWithHint(fault) : (supervisor.state?.distrust ?? '')),
      founding: truncateDetail(member.bootstrapBlocker ?? ''),
      group,
    }
  }

  openSession(label: MachineLabel, context: RpcContext): Promise<OpenReply> {
    return this.withQuota(context, [], async () => {
      const session = Number(randomId(this.runtime.identity) % SESSION_IDS) + 1
      await this.requireServing(label).log.propose(openEntry(this.nowMs(), session))
      return { isDone: true, session }
    })
  }

  commands(request: CommandsRequest, context: RpcContext): Promise<CallsReply> {
    const { label, session, firstOpen } = request
    const calls = unpackCalls(request)
    return this.withQuota(context, calls, async () => {
      const applied = this.requireServing(label)
      const batch = { session, version: label.machineVersion, firstOpen, calls }
      const { negotiation } = this.member
      if (negotiation === null) throw new Refusal('not-leader')
      const replies = await negotiation.submit(batch, async admitted => {
        const entry = callsEntry(this.nowMs(), [admitted])
        return (await applied.log.propose(entry)).replies[0]!
      })
      this.refuseOnFault(applied, true)
      return firstReplies(replies)
    })
  }

  /** For a client that cannot ask for a long run. */
  async queries(request: QueriesRequest, context: RpcContext): Promise<CallsReply> {
    const reply = await this.runQueries({ ...request, isSlow: false }, context)
    const isSlow = reply.isDone && reply.replies.length === 0
    return isSlow ? this.runQueries({ ...request, isSlow }, context) : reply
  }

  timedQueries(request: TimedQueriesRequest, context: RpcContext): Promise<CallsReply> {
    return this.runQueries(request, context)
  }

  private runQueries(
    { label, calls, isSlow }: TimedQueriesRequest,
    context: RpcContext,
  ): Promise<CallsReply> {
    return this.withQuota(context, calls, async () => {
      const { queryRunner: runner, leader } = this.member
      const applied = this.requireServing(label)
      const [first] = calls
      if (first === undefined) return { isDone: true, replies: [] }
      if (isSlow) {
        const known = runner.cachedReply(first)
        if (known !== null) return { isDone: true, replies: [known] }
        if (!runner.mayRunLong || !(await leader?.availability.canBlock())) throw queryMustWait()
      }
      await applied.log.confirm()
      this.refuseOnFault(applied, false)
      const replyTo = ({ name, argument }: Query, limitMs: number): Uint8Array =>
        applied.applier.query(name, argument, label.machineVersion, limitMs)
      if (isSlow ? !runner.mayRunLong : runner.mustWait(first) && !runner.isSlow(first)) throw queryMustWait()
      const replies = isSlow ? [runner.longReply(first, replyTo)] : runner.briefReplies(calls, replyTo)
      return { isDone: true, replies }
    })
  }

  async awaitChange(request: WaitRequest, context: RpcContext): Promise<CallsReply> {
    try {
      const applied = this.requireServing(request.label)
      const waiting = this.member.leader?.waiting
      if (waiting === undefined) throw new Refusal('not-leader')
      if (this.member.queryRunner.mustWait(request.call)) throw queryMustWait()
      context.stepAside()
      const caller = { address: clientAddressOf(context), peer: context.peer, signal: context.signal }
      const reply = await waiting.wait(request, caller, async () => {
        await applied.log.confirm()
        this.refuseOnFault(applied, false)
      })
      return { isDone: true, replies: reply === null ? [] : [reply] }
    } catch (error) {
      return toRefusalReply(error)
    }
  }

  cancelWait(number: number, { peer }: RpcContext): void {
    this.member.leader?.waiting.cancel(peer, number)
  }

  clock(): number {
    return this.member.time.readWallClock()
  }

  private nowMs(): number {
    const { time, leader } = this.member
    if (leader === null) throw new Refusal('not-leader')
    if (!time.hasTime) throw new Refusal('waiting', "its new leader asks for the other members' clocks")
    return time.nowMs
  }

  async closeSession({ label, session }: CloseRequest, context: RpcContext): Promise<void> {
    await this.withQuota(context, [], () => this.requireServing(label).log.propose(closeEntry(session)))
  }

  report({ cluster, member, index }: ReportRequest, context: RpcContext): Uint8Array {
    const { state, replica } = this.supervisor
    const isValidRequest = state?.cluster === cluster && replica?.id === member && this.isNode(context)
    return (isValidRequest ? state.plain.applier.report(index) : null) ?? NO_REPORT
  }

  capabilities(version: number): CapabilitiesReply {
    const { id, state } = this.supervisor.member()
    return describeCapabilities(id, state.plain.applier, version)
  }

  stopping({ cluster, member }: StoppingRequest, context: RpcContext): Promise<number> | number {
    const isValidRequest = this.supervisor.state?.cluster === cluster && this.isNode(context)
    return isValidRequest ? this.member.compareForStop(member) : 0
  }

  found(context: RpcContext): Promise<string> | string {
    if (!this.mayManage(context)) return NOT_ADMINISTRATOR
    return this.member.isListed && this.supervisor.isWaiting ? BOOTSTRAPS_ITSELF : this.group.found()
  }

  changeMembers(request: MemberRequest, context: RpcContext): Promise<string> | string {
    return this.mayManage(context) ? this.group.changeMembers(request) : NOT_ADMINISTRATOR
  }

  save(request: SaveRequest, context: RpcContext): Promise<SaveReply> {
    return this.withQuota(context, [], async () => {
      if (!this.mayManage(context)) throw new Refusal(NOT_ADMINISTRATOR)
      const { unsaveable } = this.requireServing(request.label).applier
      if (unsaveable !== null) throw new Refusal('state-differs', messageWithHint(unsaveable))
      const part = await this.backups.part(request, () => currentSnapshot(this.supervisor.member()))
      if (typeof part === 'string') throw new Refusal(part)
      return { isDone: true, part }
    })
  }

  load(request: LoadRequest, context: RpcContext): Promise<LoadReply> {
    return this.withQuota(context, [{ argument: request.chunk }], async () => {
      if (!this.mayManage(context)) throw new Refusal(NOT_ADMINISTRATOR)
      const { applier, log } = this.requireServing(request.label)
      if (applier.format < 2) throw new Refusal('backup-unfit', 'upgrade Putnext on all members first')
      const { refusal } = await log.propose(loadEntry(request))
      if (refusal) throw new Refusal(refusal.reason, refusal.detail)
      return { isDone: true }
    })
  }

  /** Without `trust`, every caller counts as one. */
  private isNode({ principal }: RpcContext): boolean {
    return trustOf(this.runtime) === null || principal.identity?.kind === 'node'
  }

  private mayManage(context: RpcContext): boolean {
    return this.isNode(context) || context.principal.identity?.groups.includes(ROOT) === true
  }

  /** @throws unless this member answers the calls of that machine now */
  private requireServing(label: MachineLabel): AppliedMachine {
    const { machine, supervisor, member } = this
    if (label.machine !== machine.name)
      throw new Refusal(
        'other-machine',
        `the state machine ${machine.name} answers at the address of its leader`,
      )
    // A member that reopens its files has not seen this call.
    if (supervisor.state === null) throw new Refusal(supervisor.isDiskFull ? 'disk-full' : 'reopening')
    if (!supervisor.state.isLeading && supervisor.state.distrust !== null)
      throw new Refusal('handing-over', supervisor.state.distrust)
    const { plain } = supervisor.current()
    this.refuseOnFault(plain, false)
    if (member.isDraining) throw new Refusal('handing-over')
    if (plain.applier.version === 0) throw new Refusal('waiting', member.bootstrapBlocker ?? '')
    return plain
  }

  private refuseOnFault({ applier: { fault } }: AppliedMachine, mayHaveRun: boolean): void {
    if (fault === null) return
    const permanentReason = fault.kind === 'version' ? 'other-version' : 'state-differs'
    throw new Refusal(
      this.member.hasNoSuccessor ? permanentReason : 'handing-over',
      messageWithHint(fault.error),
      mayHaveRun,
    )
  }

  /** Counts a request against the limits of its caller's address. */
  private async withQuota<T>(
    context: RpcContext,
    calls: readonly { readonly argument: Uint8Array }[],
    action: () => Promise<T>,
  ): Promise<T | RefusalReply> {
    const client = clientAddressOf(context)
    let bytes = 0
    for (const { argument } of calls) bytes += CALL_BYTES + argument.length
    const limit = this.quotas.acquireRequest(client, bytes)
    if (limit !== null) return toRefusalReply(new StoreRefusal(limit))
    try {
      return await action()
    } catch (error) {
      return toRefusalReply(error)
    } finally {
      this.quotas.releaseRequest(client, bytes)
    }
  }
}

/** @throws RpcStatusError unless the sizes of the arguments add up */
function unpackCalls({ calls, allArguments }: CommandsRequest): CommandCall[] {
  let end = 0
  const unpacked = calls.map(({ number, name, argumentBytes }) => {
    end += argumentBytes
    return { number, name, argument: allArguments.subarray(end - argumentBytes, end) }
  })
  if (end !== allArguments.length) throw RpcStatusError.accepted(GARBAGE_ARGS)
  return unpacked
}

function firstReplies(all: readonly Uint8Array[]): CallsReply {
  const replies: Uint8Array[] = []
  for (let at = 0, bytes = 0; at < all.length && bytes < REPLIES_BYTES; at++) {
    replies.push(all[at]!)
    bytes += replies[at]!.length
  }
  return { isDone: true, replies }
}
