/** Joins several nodes into one replicated store. */
import { delay } from '../../../stack/base/delay.ts'
import { RpcError, type SocketHost } from '../../rpc/index.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import {
  type MemberRequest,
  MemberStage,
  type MembersTold,
  MemberWish,
  type StoreV1Client,
} from '../protocol/store-types.ts'
import { Effects } from './effects.ts'
import { LeaderLink, type MemberAddress } from './leader-link.ts'
import { isTemporary } from './sent-changes.ts'

export interface GroupOptions {
  /** Aborts an operation that takes too long. */
  readonly signal?: AbortSignal
  readonly log?: (text: string) => void
}

/** A link to the leader, such as {@link LeaderLink}. */
export interface WayToLeader {
  call<T>(waitsFor: 'answer', act: (api: StoreV1Client) => Promise<T>): Promise<T>
  /** Pauses after a failed call, and looks up the leader meanwhile. */
  backOff(): Promise<void>
  close(): void
}

/** Sends requests to a store's current leader, and retries them while its members change. */
export class Group {
  private readonly link: WayToLeader
  private readonly options: GroupOptions

  constructor(link: WayToLeader, options: GroupOptions = {}) {
    this.link = link
    this.options = options
  }

  /** @throws RpcError if nothing answers at `place` */
  static async at(host: SocketHost, place: MemberAddress, options: GroupOptions = {}): Promise<Group> {
    const link = await LeaderLink.connect(host, [place], { staysWithFirst: true })
    const { clock } = host.runtime
    let [answeredAt, mayHaveRun] = [clock.now(), false]
    const call: WayToLeader['call'] = async (waitsFor, act) => {
      try {
        const answer = await link.call(waitsFor, act)
        answeredAt = clock.now()
        return answer
      } catch (error) {
        mayHaveRun ||= error instanceof RpcError && error.mayHaveRun
        throw link.otherStore(answeredAt, false, mayHaveRun) ?? error
      }
    }
    const backOff = async (): Promise<void> => {
      await link.backOff()
      await delay(host.runtime, POLL_MS)
    }
    return new Group({ call, backOff, close: () => link.close() }, options)
  }

  /** Returns the members as seen by the node that was contacted first. */
  here(): Promise<MembersTold> {
    return this.link.call('answer', api => api.members())
  }

  /**
   * Returns the members as the leader sees them. The contacted node answers instead if it has not joined a store yet,
   * is alone, or finds no leader.
   */
  async members(): Promise<MembersTold> {
    for (let polls = 0; ; polls++) {
      const reported = await this.retry(api => api.members())
      if (reported.stage !== MemberStage.FOLLOWING || polls === POLLS_MAX) return reported
      await this.wait()
    }
  }

  /** Founds a new store with the contacted node as its first member. */
  found(): Promise<void> {
    return Effects.of(async effects => {
      const refusal = await this.retry(api => effects.note(api.found()))
      // An earlier attempt whose reply was lost may have founded the store.
      const hasBegun =
        refusal === FOUNDED && effects.mayHaveRun && (await this.members()).members.length === 1
      if (refusal !== '' && !hasBegun) throw new StoreRefusal(refusal)
      this.options.log?.('founded')
      await this.until(({ stage }) => stage === MemberStage.LEADING)
    })
  }

  /** Adds a node, and waits until it has the log and a vote. */
  async add({ address, port }: MemberAddress): Promise<void> {
    // Wait for exactly one member at this address: an old one whose disk was lost stays listed until it is replaced.
    const isIn = ({ members }: MembersTold): boolean => {
      const there = members.filter(one => one.address === address && one.port === port)
      return there.length === 1 && there[0]!.votes
    }
    await Effects.of(async effects => {
      await this.change(effects, { wish: MemberWish.ADD_MEMBER, name: '', address, port })
      await this.until(isIn)
    })
    this.options.log?.(`${address} has the log, and a vote`)
  }

  async remove(name: string): Promise<void> {
    const isGone = ({ members }: MembersTold): boolean => members.every(one => one.name !== name)
    // A leader that removes itself steps down before it can answer, and never learns the new leader. Any other
    // follower may show a removal that is not committed.
    const isDone = (reported: MembersTold): boolean =>
      isGone(reported) && (reported.stage === MemberStage.LEADING || reported.name === name)
    await Effects.of(async effects => {
      if (isGone(await this.members())) throw new StoreRefusal('member-missing')
      await this.change(effects, { wish: MemberWish.REMOVE_MEMBER, name, address: '', port: 0 }, isDone)
      await this.until(isGone)
    })
  }

  /** @throws StoreRefusal if the member does not take over, perhaps because it is down */
  async lead(name: string): Promise<void> {
    const leads = ({ members }: MembersTold): boolean => members.some(one => one.name === name && one.leads)
    await Effects.of(async effects => {
      for (let requests = 0; requests < REQUESTS_MAX; requests++) {
        await this.change(effects, { wish: MemberWish.LEAD_NEXT, name, address: '', port: 0 })
        for (let polls = 0; polls < POLLS_MAX; polls++) {
          if (leads(await this.members())) return
          await this.wait()
        }
      }
      throw new StoreRefusal('member-late')
    })
  }

  /**
   * @param place - the quorum device: a witness's address, with a port if it is not the default, or a folder; empty for
   * none
   */
  async setWitness(place: string): Promise<void> {
    await Effects.of(async effects => {
      await this.change(effects, { wish: MemberWish.SET_WITNESS, name: '', address: place, port: 0 })
      await this.until(({ witness }) => witness === place)
    })
  }

  private async change(
    effects: Effects,
    request: MemberRequest,
    isDone: (reported: MembersTold) => boolean = () => false,
  ): Promise<void> {
    const refusal = await this.retry(async api =>
      isDone(await api.members()) ? '' : effects.note(api.changeMembers(request)),
    )
    if (refusal !== '') throw new StoreRefusal(refusal)
  }

  private async until(isWanted: (reported: MembersTold) => boolean): Promise<void> {
    while (!isWanted(await this.members())) await this.wait()
  }

  private async retry<T>(act: (api: StoreV1Client) => Promise<T>): Promise<T> {
    for (;;)
      try {
        const answer = await this.link.call('answer', act)
        if (!RETRYABLE.has(answer as string)) return answer
        await this.wait()
      } catch (error) {
        if (!isTemporary(error)) throw error
        await this.wait()
      }
  }

  private async wait(): Promise<void> {
    this.options.signal?.throwIfAborted()
    await this.link.backOff()
  }

  close(): void {
    this.link.close()
  }
}

/** Polling interval during a membership change, in ms. */
const POLL_MS = 20
/** Most polls for the leader while the members elect one. */
const POLLS_MAX = 20
/** Maximum leadership transfer requests. Each lasts for one election timeout. */
const REQUESTS_MAX = 5
const FOUNDED = 'founded-before' satisfies RefusalReason
const RETRYABLE: ReadonlySet<string> = new Set(['not-leader', 'leader-lost', 'members-busy', 'reopening'])

/** Joins waiting nodes into one store. The first node founds it. */
export async function foundGroup(
  host: SocketHost,
  places: readonly [MemberAddress, ...MemberAddress[]],
  options: GroupOptions = {},
): Promise<void> {
  const [first, ...others] = places
  const group = await Group.at(host, first, options)
  try {
    await group.found()
    for (const place of others) await group.add(place)
  } finally {
    group.close()
  }
}
