/**
 * The law of src/distributed/campaign/recovery.ts for the bare core, which has no world and no promises: a group that lived
 * through faults works as well as a fresh one.
 */

import { mayVote } from '../../../src/distributed/store/raft/members.ts'
import { assert } from '../../../src/stack/base/errors.ts'
import type { Member, World } from './member.ts'

/** In this time somebody leads, and all who are connected vote and have what is written then. */
const RECOVERY_US = 300_000
const LOOK_US = 10_000
const LOOKS_IN_A_ROW = 3

export class Recovery {
  private readonly world: World
  private readonly runUntil: (us: number) => void

  constructor(world: World, runUntil: (us: number) => void) {
    this.world = world
    this.runUntil = runUntil
  }

  private get leader(): Member | undefined {
    const leaders = [...this.world.members.values()].filter(({ raft }) => raft?.role === 'leader')
    return leaders.sort((one, other) => other.raft!.term - one.raft!.term)[0]
  }

  /** The other members that run, and have a link to the leader. */
  private followersOf(leader: Member): Member[] {
    const { members, network } = this.world
    return leader
      .raft!.members.all.map(({ id }) => members.get(id)!)
      .filter(one => one !== leader && one.raft !== null && network.isWhole(one.id, leader.id))
  }

  /** @throws Error unless the group works within the bound, and keeps working */
  judge(): void {
    const { events, history } = this.world
    const endUs = events.now + RECOVERY_US
    const settled = history.committed.length
    for (let looks = 0; looks < LOOKS_IN_A_ROW;) {
      const before = history.committed.length
      this.tick()
      // A write takes a round trip and two flushes, which may be longer than one look.
      this.runUntil(events.now + LOOK_US)
      if (history.committed.length === before) this.runUntil(events.now + LOOK_US)
      const missing = this.missing(before, settled)
      looks = missing === null ? looks + 1 : 0
      if (missing !== null) assert(events.now < endUs, `after ${RECOVERY_US / 1_000} ms, ${missing}`)
    }
  }

  /** Does what a runner does: it writes, and asks for a vote for each member that runs. */
  private tick(): void {
    const { leader } = this
    if (leader === undefined) return
    leader.write(1)
    for (const { id } of this.followersOf(leader))
      if (!leader.raft!.members.voters.includes(id)) leader.change({ promote: [id] }, () => {})
  }

  /**
   * @param before - number of committed entries before the last write
   * @param settled - their number when the world had settled
   */
  private missing(before: number, settled: number): string | null {
    const { leader } = this
    if (leader === undefined) return 'nobody leads, although a majority is connected'
    if (this.world.history.committed.length === before)
      return 'nothing is committed, although a majority is connected'
    for (const { id, raft, hasForgotten } of [leader, ...this.followersOf(leader)]) {
      if (raft!.commitIndex < settled) return `member ${id} does not get what is committed`
      if (!mayVote(leader.raft!.members, id) || hasForgotten) return `member ${id} has no vote`
    }
    return null
  }

  /** Ends the leader, if the group can spare it. @throws Error if a failover is slower than in a fresh group */
  judgeFailover(): void {
    const { network, settings } = this.world
    const leader = this.leader!
    const followers = this.followersOf(leader)
    for (const { id, waitsUs } of followers)
      assert(waitsUs <= 2 * settings.electionTimeout, `member ${id} still waits ${waitsUs} µs for its leader`)
    const { voters, leaving } = leader.raft!.members
    const isMeshed = followers.every(one => followers.every(other => network.isWhole(one.id, other.id)))
    if (!isMeshed || leaving.length > 0 || 2 * followers.length <= voters.length) return
    leader.isDead = true
    leader.crash()
    this.judge()
  }
}
