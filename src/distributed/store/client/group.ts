/** Joins several nodes into one group, of a store or a state machine, and changes its members. */
import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { RpcError, type SocketHost } from '../../rpc/index.ts'
import { type GroupWording, STORE_GROUP } from '../protocol/group-wording.ts'
import { formatMemberId, membersMatching } from '../protocol/member-names.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import {
  MemberAction,
  type MemberInfo,
  type MemberRequest,
  MemberStage,
  type MembersReply,
} from '../protocol/store-types.ts'
import type { GroupApi } from '../replication/group-api.ts'
import { EffectTracker } from './effects.ts'
import { chooseMember, formatMemberName, hasJoined, type MemberName, notJoinedReason } from './group-state.ts'
import { type Blocker, GroupWait } from './group-wait.ts'
import { LeaderLink, type MemberAddress } from './leader-link.ts'
import { asMayHaveRun, inStoreWording, isTemporary, withCause } from './unanswered.ts'
import { NOT_LEADER } from './unavailable.ts'

export interface GroupOptions {
  /** Aborts an operation that takes too long. */
  readonly signal?: AbortSignal
  /** Receives a line for each finished step, and every few seconds while an operation waits. */
  readonly log?: (text: string) => void
  /** Called before each request of a group from {@link Group.fromLink}. It ends the operation by throwing. */
  readonly beforeCall?: () => void
  /** How messages speak of the group. Default: as of a store. */
  readonly wording?: GroupWording | undefined
}

/** A link to the leader, such as {@link LeaderLink}. */
export interface LeaderCaller {
  call<T>(waitsFor: 'answer', action: (api: GroupApi) => Promise<T>): Promise<T>
  /** Pauses after a failed call, and looks up the leader meanwhile. */
  backOff(): Promise<void>
  /** The caller's monotonic clock, in ms. */
  nowMs(): number
  close(): void
}

/** The part of a {@link LeaderLink}, for any RPC program, that a {@link Group} uses. */
export type LinkToGroup = Pick<LeaderCaller, 'call' | 'backOff' | 'close'> &
  Pick<LeaderLink, 'otherStore' | 'leaderlessReason'>

/**
 * Sends requests to a group's current leader, and retries them while its members change. Each operation ends: see
 * {@link GroupWait}.
 */
export class Group {
  private readonly link: LeaderCaller
  private readonly options: GroupOptions
  private readonly wording: GroupWording

  constructor(link: LeaderCaller, options: GroupOptions = {}) {
    this.link = link
    this.options = options
    this.wording = options.wording ?? STORE_GROUP
  }

  /** Connects to the group of a store. @throws RpcError if nothing answers at `endpoint` */
  static async connect(
    host: SocketHost,
    endpoint: MemberAddress,
    options: GroupOptions = {},
  ): Promise<Group> {
    return Group.fromLink(host, await LeaderLink.connect(host, [endpoint], { staysWithFirst: true }), options)
  }

  /** @param link - owned from now on; made with `staysWithFirst` */
  static fromLink(host: SocketHost, link: LinkToGroup, options: GroupOptions = {}): Group {
    const { clock } = host.runtime
    let [repliedAt, mayHaveRun] = [clock.now(), false]
    const call: LeaderCaller['call'] = async (waitsFor, action) => {
      options.beforeCall?.()
      try {
        const reply = await link.call(waitsFor, action)
        repliedAt = clock.now()
        return reply
      } catch (error) {
        mayHaveRun ||= error instanceof RpcError && error.mayHaveRun
        throw (
          link.otherStore(repliedAt, false, mayHaveRun, options.wording) ??
          withCause(error, link.leaderlessReason, options.wording)
        )
      }
    }
    const backOff = async (): Promise<void> => {
      await link.backOff()
      await delay(host.runtime, POLL_MS)
    }
    return new Group({ call, backOff, nowMs: () => clock.now() / 1_000, close: () => link.close() }, options)
  }

  /** Returns the members as seen by the node that was contacted first. */
  localMembers(): Promise<MembersReply> {
    return this.link.call('answer', api => api.members())
  }

  /**
   * Returns the members as the leader sees them. The contacted node answers instead if it has not joined a store yet,
   * is alone, or finds no leader.
   */
  members(): Promise<MembersReply> {
    return this.queryMembers(this.waitFor('the list of members'))
  }

  /** Like {@link members}, but waits for a leader. */
  membersFromLeader(): Promise<MembersReply> {
    return this.queryLeader(this.waitFor('the list of members'))
  }

  /** Founds a new store with the contacted node as its first member. */
  bootstrap(): Promise<void> {
    const wait = this.waitFor(`${this.wording.theGroup} to be founded`)
    return EffectTracker.track(async effects => {
      const refusal = await this.retry(wait, api => effects.record(api.found()))
      // An earlier attempt whose reply was lost may have founded the store.
      const hasBootstrapped =
        refusal === ALREADY_BOOTSTRAPPED &&
        effects.mayHaveRun &&
        (await this.queryMembers(wait)).members.length === 1
      if (refusal !== '' && !hasBootstrapped) throw this.refusal(refusal)
      this.options.log?.('founded')
      await this.pollUntil(wait, ({ stage }) =>
        stage === MemberStage.LEADING ? null : this.refusal('not-leader'),
      )
    })
  }

  /** Adds a node, and waits until it has the log and a vote. */
  async add(endpoint: MemberAddress): Promise<void> {
    const { log } = this.options
    // A dead learner may give way to the node.
    const learners = log === undefined ? [] : (await this.members()).members.filter(({ votes }) => !votes)
    await this.untilJoined(await this.addLearner(endpoint), (_, members) => {
      for (const { id, name } of learners.splice(0))
        if (members.every(one => one.id !== id))
          log?.(`${name} (${formatMemberId(id)}) had no vote, and is no longer a member`)
    })
    log?.(`${endpoint.address} has the log, and a vote`)
  }

  /** Adds a node. The leader gives it a vote when it has caught up. */
  async addLearner({ address, port }: MemberAddress): Promise<MemberInfo> {
    const wait = this.waitFor(`${this.wording.theGroup} to add ${address}`)
    let added: MemberInfo | undefined
    await EffectTracker.track(async effects => {
      await this.change(wait, effects, { wish: MemberAction.ADD_MEMBER, name: '', address, port })
      // Members are listed in the order in which they were added, and dead ones may have this address too.
      added = (await this.queryLeader(wait)).members.findLast(
        one => one.address === address && one.port === port,
      )
      if (added === undefined) throw removedMeanwhile(address)
    })
    return added!
  }

  /**
   * Waits until a member that was added has its vote. It stays a member if this fails.
   * @param onSeen - receives the leader's view at each poll
   */
  async untilJoined(
    { id, name, address }: MemberInfo,
    onSeen?: (member: MemberInfo, all: readonly MemberInfo[]) => void,
  ): Promise<void> {
    const wait = this.waitFor(`${name} (${formatMemberId(id)}) to get its vote`, true)
    let closest = { behind: Number.POSITIVE_INFINITY, atMs: 0 }
    const obstacleIn = ({ stage, members }: MembersReply): Blocker | null => {
      if (stage !== MemberStage.LEADING) return this.refusal('not-leader')
      // If the node has been replaced meanwhile, its successor is the one that answers.
      const member =
        members.find(one => one.id === id) ??
        members.find(one => one.name === name && one.address === address && !one.silent)
      if (member === undefined) throw removedMeanwhile(name)
      onSeen?.(member, members)
      if (hasJoined(members, member)) return null
      const nowMs = this.link.nowMs()
      if (member.behind < closest.behind) closest = { behind: member.behind, atMs: nowMs }
      if (!member.silent && member.behind > 0 && nowMs - closest.atMs < COPY_MS) wait.progressed()
      return notJoinedReason(member, this.wording)
    }
    await this.pollUntil(wait, obstacleIn).catch(error => {
      throw asMayHaveRun(error)
    })
  }

  async remove(member: MemberName): Promise<void> {
    const wait = this.waitFor(`the removal of ${formatMemberName(member)}`)
    await EffectTracker.track(async effects => {
      const id = await this.identify(wait, member)
      const isGone = ({ members }: MembersReply): boolean => members.every(one => one.id !== id)
      // A leader that removes itself steps down before it can answer, and never learns the new leader. Any other
      // follower may show a removal that is not committed.
      const isDone = (reported: MembersReply): boolean =>
        isGone(reported) && (reported.stage === MemberStage.LEADING || reported.self === id)
      await this.changeMember(wait, effects, MemberAction.REMOVE_MEMBER, id, isDone)
      await this.pollUntil(wait, reported => (isGone(reported) ? null : this.refusal('members-busy')))
    })
  }

  /** @throws StoreRefusal if the member does not take over, perhaps because it is down */
  async transferLeadership(member: MemberName): Promise<void> {
    const wait = this.waitFor(`${formatMemberName(member)} to lead`)
    await EffectTracker.track(async effects => {
      const id = await this.identify(wait, member)
      for (let requests = 0; requests < REQUESTS_MAX; requests++) {
        await this.changeMember(wait, effects, MemberAction.TRANSFER_LEADERSHIP, id)
        for (let polls = 0; polls < POLLS_MAX; polls++) {
          if ((await this.queryMembers(wait)).members.some(one => one.id === id && one.leads)) return
          await this.pause(wait, this.refusal('member-late'))
        }
      }
      throw this.refusal('member-late')
    })
  }

  /**
   * @param endpoint - the quorum device: a witness's address, with a port if it is not the default, or a folder; empty for
   * none
   */
  async setWitness(endpoint: string): Promise<void> {
    const wait = this.waitFor('the change of the quorum device')
    await EffectTracker.track(async effects => {
      await this.change(wait, effects, {
        wish: MemberAction.SET_WITNESS,
        name: '',
        address: endpoint,
        port: 0,
      })
      await this.pollUntil(wait, ({ witness }) =>
        witness === endpoint ? null : this.refusal('members-busy'),
      )
    })
  }

  /** Resolves a name once, so that a repeated request cannot hit another member of that name. */
  private async identify(wait: GroupWait, member: MemberName): Promise<bigint> {
    const { stage, members } = await this.queryLeader(wait)
    // A store that is not replicated, or not bootstrapped, says in its refusal why it has no members.
    if (stage !== MemberStage.LEADING)
      await this.request(wait, api =>
        api.changeMembers({ wish: MemberAction.TRANSFER_LEADERSHIP, name: '', address: '', port: 0 }),
      )
    return chooseMember(members, member, this.wording).id
  }

  private change(wait: GroupWait, effects: EffectTracker, request: MemberRequest): Promise<void> {
    return this.request(wait, api => effects.record(api.changeMembers(request)))
  }

  private changeMember(
    wait: GroupWait,
    effects: EffectTracker,
    memberAction: MemberAction,
    id: bigint,
    isDone: (reported: MembersReply) => boolean = () => false,
  ): Promise<void> {
    return this.request(wait, async api => {
      const before = await api.members()
      if (isDone(before)) return ''
      // An ID that is also another member's name would be ambiguous.
      const isAmbiguous = membersMatching(before.members, formatMemberId(id)).some(one => one.id !== id)
      const name = isAmbiguous ? chooseMember(before.members, id, this.wording).name : formatMemberId(id)
      const refusal = await effects.record(
        api.changeMembers({ wish: memberAction, name, address: '', port: 0 }),
      )
      if (refusal !== MISSING) return refusal
      const reported = await api.members()
      if (isDone(reported)) return ''
      if (reported.stage !== MemberStage.LEADING) return NOT_LEADER
      // A leader that lists the member and does not find it by its ID is too old.
      return reported.members.some(one => one.id === id)
        ? ('member-upgrade' satisfies RefusalReason)
        : refusal
    })
  }

  /** @param action - returns a refusal; empty for none */
  private async request(wait: GroupWait, action: (api: GroupApi) => Promise<string>): Promise<void> {
    const refusal = await this.retry(wait, action)
    if (refusal !== '') throw this.refusal(refusal)
  }

  private async queryMembers(wait: GroupWait): Promise<MembersReply> {
    for (let polls = 0; ; polls++) {
      const reported = await this.retry(wait, api => api.members())
      if (reported.stage !== MemberStage.FOLLOWING || polls === POLLS_MAX) return reported
      await this.pause(wait, this.refusal('not-leader'))
    }
  }

  private queryLeader(wait: GroupWait): Promise<MembersReply> {
    return this.pollUntil(wait, ({ stage }) =>
      stage === MemberStage.FOLLOWING ? this.refusal('not-leader') : null,
    )
  }

  /** @param findBlocker - returns null when the wait is over */
  private async pollUntil(
    wait: GroupWait,
    findBlocker: (reported: MembersReply) => Blocker | null,
  ): Promise<MembersReply> {
    for (;;) {
      const reported = await this.queryMembers(wait)
      const blocker = findBlocker(reported)
      if (blocker === null) return reported
      await this.pause(wait, blocker)
    }
  }

  private async retry<T>(wait: GroupWait, action: (api: GroupApi) => Promise<T>): Promise<T> {
    for (;;) {
      let blocker: Blocker
      try {
        const reply = await this.link.call('answer', action)
        if (!RETRYABLE.has(reply as string)) return reply
        blocker = this.refusal(reply as string)
      } catch (error) {
        if (!isTemporary(error)) throw error
        blocker = inStoreWording(error, 'read', this.wording) as StackError
      }
      await this.pause(wait, blocker)
    }
  }

  private refusal(message: string): StoreRefusal {
    return new StoreRefusal(message, undefined, this.wording)
  }

  private waitFor(goal: string, hasChanged = false): GroupWait {
    return new GroupWait({
      goal,
      hasChanged,
      wording: this.wording,
      nowMs: () => this.link.nowMs(),
      log: this.options.log,
    })
  }

  private async pause(wait: GroupWait, blocker: Blocker): Promise<void> {
    this.options.signal?.throwIfAborted()
    wait.check(blocker)
    await this.link.backOff()
  }

  close(): void {
    this.link.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }
}

/** Polling interval during a membership change, in ms. */
const POLL_MS = 20
/** Most polls for the leader while the members elect one. */
const POLLS_MAX = 20
/** Maximum leadership transfer requests. Each lasts for one election timeout. */
const REQUESTS_MAX = 5
/** Time in ms for which a member that answers counts as catching up while it gets no closer, as during a snapshot. */
const COPY_MS = 300_000
const MISSING = 'member-missing' satisfies RefusalReason
const ALREADY_BOOTSTRAPPED = 'founded-before' satisfies RefusalReason
const RETRYABLE: ReadonlySet<string> = new Set(['not-leader', 'leader-lost', 'members-busy', 'reopening'])

const removedMeanwhile = (name: string): StackError =>
  new StackError('ERR_NOT_FOUND', `${name} was added, and has been removed again`, {
    mayHaveRun: true,
    hint: 'to add it again, start it with a new directory',
  })

/** Joins waiting nodes into one store. The first node founds it. */
export async function foundGroup(
  host: SocketHost,
  endpoints: readonly [MemberAddress, ...MemberAddress[]],
  options: GroupOptions = {},
): Promise<void> {
  const [first, ...others] = endpoints
  const group = await Group.connect(host, first, options)
  try {
    await group.bootstrap()
    for (const endpoint of others) await group.add(endpoint)
  } finally {
    group.close()
  }
}
