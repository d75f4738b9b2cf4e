/**
 * Brings a member that has no log into the group of its `members`. If one of them leads, the member asks to be added,
 * and so replaces its former self after the loss of a disk. The first listed member founds a group only if all others
 * answer that they are in none. The leader accepts no command until all of them vote, so a group that has ever accepted
 * one is known to all, and an empty disk cannot lead to a second group.
 */

import type { MemberAddress } from '../../store/client/identity.ts'
import { StoreRefusal } from '../../store/protocol/refusal.ts'
import { formatEndpoint } from '../addresses.ts'
import { withoutProcedure } from '../client/failure.ts'
import { type DescribeReply, MachineV1Client, MemberAction, MemberStage } from '../machine-types.ts'
import { describeMember, messageWithHint } from '../refusal.ts'
import { machineGroupWording } from '../wording.ts'
import type { Peers } from './peers.ts'

/** What a listed member has answered, or why it has not. */
export interface MemberReply {
  readonly endpoint: MemberAddress
  readonly reply: DescribeReply | Error
}

export type BootstrapStep =
  | { readonly kind: 'found' }
  | { readonly kind: 'join'; readonly leader: MemberAddress }
  | { readonly kind: 'wait'; readonly reason: string }

const wait = (reason: string): BootstrapStep => ({ kind: 'wait', reason })

/** @param peers - all listed members but this one, in their order */
export function nextStep(isFirst: boolean, peers: readonly MemberReply[]): BootstrapStep {
  const replies = peers.flatMap(({ endpoint, reply }) =>
    reply instanceof Error ? [] : [{ endpoint, ...reply }],
  )
  const inGroup = replies.filter(({ group }) => group.stage !== MemberStage.WAITING)
  if (new Set(inGroup.map(({ group }) => group.cluster).filter(id => id !== 0n)).size > 1)
    return wait('the listed members belong to different groups: list the members of one')
  const leader =
    inGroup.find(({ group }) => group.stage === MemberStage.LEADING)?.endpoint ??
    inGroup.flatMap(({ group }) => group.members).find(({ leads }) => leads)
  if (leader !== undefined) return { kind: 'join', leader }
  if (inGroup[0] !== undefined)
    return wait(
      `${formatEndpoint(inGroup[0].endpoint)} is in a group that has no leader: start a majority of its members. If their disks are lost, rescue its data with "putnext kv save --survivor"`,
    )
  for (const { endpoint, reply: answer } of peers)
    if (answer instanceof Error)
      return wait(
        `a new group needs all listed members. ${formatEndpoint(endpoint)}: ${describeFailure(answer)}`,
      )
  const founder = replies.find(({ mayFound }) => mayFound)
  if (isFirst && founder === undefined) return { kind: 'found' }
  if (isFirst)
    return wait(
      `${formatEndpoint(founder!.endpoint)} does not list this member first: give all members the same list`,
    )
  return wait(
    `${formatEndpoint(peers[0]!.endpoint)} is listed first, and has not founded the group: see its log`,
  )
}

const describeFailure = (error: Error & { readonly code?: string }): string =>
  error.code === 'ERR_BAD_CONFIG' || error.code === 'ERR_ACCESS'
    ? messageWithHint(error)
    : withoutProcedure(error)

export interface BootstrapOptions {
  readonly machine: string
  readonly listed: readonly MemberAddress[]
  /** The entry of `listed` that is known to be this member. Without it, the member recognizes its own answer. */
  readonly own: MemberAddress | undefined
  readonly peers: Peers
  readonly found: () => Promise<void>
}

export class Bootstrap {
  /** What this member waits for. */
  waitReason = 'it is asking the listed members'
  private readonly options: BootstrapOptions
  private own: MemberAddress | undefined

  constructor(options: BootstrapOptions) {
    this.options = options
    this.own = options.own
  }

  get canBootstrap(): boolean {
    return this.own === undefined || this.own === this.options.listed[0]
  }

  /** Asks the listed members, and founds or joins if it can. Never rejects. @param self - this member's id */
  async attempt(self: bigint): Promise<void> {
    const { listed, found } = this.options
    const replies = await Promise.all(
      listed.filter(endpoint => endpoint !== this.own).map(endpoint => this.queryMember(endpoint)),
    )
    const isSelf = ({ reply }: MemberReply): boolean => !(reply instanceof Error) && reply.group.self === self
    this.own ??= replies.find(isSelf)?.endpoint
    const peerReplies = replies.filter(({ endpoint }) => endpoint !== this.own)
    try {
      const step = this.configMismatch(peerReplies.find(isSelf)) ?? nextStep(this.canBootstrap, peerReplies)
      if (step.kind === 'wait') this.waitReason = step.reason
      else await (step.kind === 'found' ? found() : this.join(step.leader))
    } catch (error) {
      this.waitReason = describeFailure(error as Error)
    }
  }

  private configMismatch(duplicate: MemberReply | undefined): BootstrapStep | null {
    if (this.own === undefined)
      return wait('it does not answer at any address in members: list it, with its port')
    return duplicate
      ? wait(
          `members lists it twice, as ${formatEndpoint(this.own)} and ${formatEndpoint(duplicate.endpoint)}`,
        )
      : null
  }

  private async queryMember(endpoint: MemberAddress): Promise<MemberReply> {
    const { peers, machine } = this.options
    const reply = await peers
      .call(endpoint, rpc => describeMember(rpc, machine))
      .catch((error: Error) => error)
    return { endpoint, reply }
  }

  private async join(leader: MemberAddress): Promise<void> {
    const request = { wish: MemberAction.ADD_MEMBER, name: '', ...this.own! }
    const refusal = await this.options.peers.call(leader, rpc =>
      new MachineV1Client(rpc).changeMembers(request),
    )
    this.waitReason =
      refusal === ''
        ? 'it was added, and waits for the log'
        : `${formatEndpoint(leader)} does not add it: ${messageWithHint(new StoreRefusal(refusal, undefined, machineGroupWording(this.options.machine)))}`
  }
}
