/** The nodes that a centre knows, and their long polls. */

import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { CentreOutcome, type CentreReply } from '../protocol/centre-types.ts'
import type { Report } from '../protocol/messages.ts'
import { doneReply, refusedReply } from '../protocol/replies.ts'
import { GRACE_MS, HOLD_MS } from '../protocol/settings.ts'
import type { Assignments } from './assignments.ts'
import type { NodeRecords } from './node-records.ts'
import type { KnownNode } from './parts.ts'

const UNCHANGED = doneReply(new Uint8Array(0))
/** Time between the reports of a node that is watched closely, in ms. */
const WATCHED_REPORT_MS = 1_000
/** Nodes whose assignments are computed in one turn, so that other calls are served meanwhile. */
const NODES_PER_TURN = 128
/** Most turns for which the next nodes wait until the stack has sent the replies before theirs. */
const WAITED_TURNS_MAX = 64
/** Time for which a name counts as used twice, in ms. */
const DUPLICATE_MS = 120_000
/** Time that nodes get to notice the death of their centre and to find this one, in ms. */
const ARRIVAL_MS = 2 * (HOLD_MS + GRACE_MS)

/** The state of a node that has called this centre. */
interface Follower {
  /** Ends the poll; without one, makes the node absent. */
  readonly timer: Timer
  resolvePoll: ((reply: CentreReply) => void) | null
  /** The incarnation before the current one. If it reports again, two nodes have this name. */
  formerIncarnation: number | null
  duplicateUntil: Instant | null
}

export interface TableCounters {
  reports: number
  assignments: number
}

export class NodeTable {
  readonly nodes = new Map<string, KnownNode>()
  private readonly runtime: Runtime
  private readonly records: NodeRecords
  readonly nodesMax: number
  private readonly counters: TableCounters
  private readonly followers = new Map<string, Follower>()
  private readonly listeners: ((node: KnownNode) => void)[] = []
  /** Number of `watchClosely` calls in force, by node. */
  private readonly watched = new Map<string, number>()
  private readonly outdated = new Set<string>()
  /** Reports that wait until a change has been sent to all nodes. The server bounds its calls, and so this list. */
  private readonly deferred: (() => void)[] = []
  private readonly reassigner = new Timer(() => this.reassignBatch())
  private waitedTurns = 0
  private readonly arrivalEnd: Instant
  /** Set once the parts are open; no node is served earlier. */
  assignments!: Assignments

  constructor(runtime: Runtime, records: NodeRecords, nodesMax: number, counters: TableCounters) {
    this.runtime = runtime
    this.records = records
    this.nodesMax = nodesMax
    this.counters = counters
    this.arrivalEnd = this.deadlineIn(ARRIVAL_MS)
  }

  onNode(listener: (node: KnownNode) => void): void {
    this.listeners.push(listener)
  }

  /** Whether a node may still be on its way from the previous centre. */
  isExpected(name: string): boolean {
    return !this.hasCalled(name) && this.runtime.clock.now() < this.arrivalEnd
  }

  private hasCalled(name: string): boolean {
    return this.followers.has(name)
  }

  hasDuplicate(name: string): boolean {
    return (this.followers.get(name)?.duplicateUntil ?? 0) > this.runtime.clock.now()
  }

  /** @throws StackError `ERR_BUSY` if the table is full */
  follow(
    { own, isUrgent, ...report }: Report,
    groups: readonly string[],
    call: Pick<RpcContext, 'signal' | 'stepAside'>,
  ): CentreReply | Promise<CentreReply> {
    const { name } = report
    const before = this.nodes.get(name)
    if (before === undefined && this.nodes.size >= this.nodesMax)
      throw new StackError('ERR_BUSY', `the centre knows ${this.nodesMax} nodes already`, {
        hint: 'raise services.centre.maxNodes, or remove old ones with "putnext centre forget"',
      })
    const isSameIncarnation = before?.report.life === report.life
    if (own === undefined && !isSameIncarnation) return { outcome: CentreOutcome.NEEDS_NODE_FILE }
    const isNew = before?.isPresent !== true
    // An incarnation that is known only from the store has not called this centre, so it is no sign of a twin.
    const hasCalled = this.hasCalled(name)
    const follower = this.followerOf(name)
    if (before !== undefined && hasCalled && !isSameIncarnation)
      this.changeIncarnation(follower, before, report)
    this.answer(follower, UNCHANGED)
    this.counters.reports++
    const file = own === undefined || JSON.stringify(own) === JSON.stringify(before?.own) ? before!.own : own
    const node = { name, groups, own: file, report, reportedMs: this.runtime.wallMs(), isPresent: true }
    this.arm(follower, HOLD_MS + GRACE_MS)
    this.set(node)
    const update = this.updateFor(node)
    if (update !== null) return update
    if (isUrgent === true) return UNCHANGED
    call.stepAside()
    // Nodes that came together, as after a fail-over, must not go on reporting together.
    const spreadMs = this.runtime.random.below(isNew ? HOLD_MS / 2 : HOLD_MS / 10)
    this.arm(follower, this.watched.has(name) ? WATCHED_REPORT_MS : HOLD_MS - spreadMs)
    return new Promise(resolve => {
      follower.resolvePoll = resolve
      // The connection is gone, so the node counts as absent unless it comes back soon.
      call.signal.onabort = () => {
        if (follower.resolvePoll === resolve) this.answer(follower, UNCHANGED)
      }
    })
  }

  private followerOf(name: string): Follower {
    const known = this.followers.get(name)
    if (known !== undefined) return known
    const timer = new Timer(() => {
      if (follower.resolvePoll !== null) this.answer(follower, UNCHANGED)
      else this.set({ ...this.nodes.get(name)!, isPresent: false })
    })
    const follower: Follower = { timer, resolvePoll: null, formerIncarnation: null, duplicateUntil: null }
    this.followers.set(name, follower)
    return follower
  }

  /** The former incarnation gets an error, so that it pauses if it is still alive. */
  private changeIncarnation(follower: Follower, before: KnownNode, { name, life }: Report): void {
    if (follower.formerIncarnation === life) follower.duplicateUntil = this.deadlineIn(DUPLICATE_MS)
    follower.formerIncarnation = before.report.life
    if (follower.resolvePoll === null) return
    const hint = 'give each node its own name'
    this.answer(
      follower,
      refusedReply(new StackError('ERR_CONFLICT', `another node is called ${name} too`, { hint })),
    )
  }

  private set(node: KnownNode): void {
    this.records.update(this.nodes.get(node.name), node)
    this.nodes.set(node.name, node)
    for (const listener of this.listeners) listener(node)
  }

  /** @returns null if the node has seen its assignment */
  private updateFor(node: KnownNode): CentreReply | null {
    try {
      const { assignment, reply } = this.assignments.forNode(node)
      if (assignment.id === node.report.seen) return null
      this.counters.assignments++
      this.runtime.watcher?.mark({
        kind: 'service',
        text: `sends ${node.name} the assignment ${assignment.id.slice(0, 6)}${assignment.onTrial ? ', on trial' : ''}`,
        name: `assignment ${node.name} ${assignment.id}`,
      })
      return reply
    } catch (error) {
      return refusedReply(error)
    }
  }

  private answer(follower: Follower, reply: CentreReply): void {
    const { resolvePoll } = follower
    if (resolvePoll === null) return
    follower.resolvePoll = null
    // A node checks and stores a new assignment before it reports again.
    this.arm(follower, reply === UNCHANGED ? GRACE_MS : HOLD_MS + GRACE_MS)
    resolvePoll(reply)
  }

  private deadlineIn(ms: number): Instant {
    return after(this.runtime.clock.now(), milliseconds(ms))
  }

  private arm({ timer }: Follower, ms: number): void {
    this.runtime.timers.arm(timer, this.deadlineIn(ms))
  }

  reassign(names: Iterable<string> = this.followers.keys()): void {
    for (const name of names) this.outdated.add(name)
    if (!this.reassigner.armed) this.runtime.timers.arm(this.reassigner, this.deadlineIn(0))
  }

  /** Lets a report wait while a change is being sent, so that the first nodes do not delay the last ones. */
  afterChange(): Promise<void> | null {
    if (this.outdated.size <= NODES_PER_TURN && this.deferred.length === 0) return null
    return new Promise(resolve => this.deferred.push(resolve))
  }

  private reassignBatch(): void {
    // A turn of the stack sends fewer replies than this makes. They would pile up, and leave late in one burst.
    if (!this.runtime.scheduler.idle && this.waitedTurns++ < WAITED_TURNS_MAX)
      return this.runtime.timers.arm(this.reassigner, this.deadlineIn(0))
    this.waitedTurns = 0
    let left = NODES_PER_TURN
    for (const name of this.outdated) {
      if (left-- === 0) return this.runtime.timers.arm(this.reassigner, this.deadlineIn(1))
      this.outdated.delete(name)
      const follower = this.followers.get(name)
      if (follower === undefined || follower.resolvePoll === null) continue
      const update = this.updateFor(this.nodes.get(name)!)
      if (update !== null) this.answer(follower, update)
    }
    for (const resume of this.deferred.splice(0, NODES_PER_TURN)) resume()
    if (this.deferred.length > 0) this.runtime.timers.arm(this.reassigner, this.deadlineIn(1))
  }

  watchClosely(names: Iterable<string>): () => void {
    const watched = [...names]
    for (const name of watched) {
      this.watched.set(name, (this.watched.get(name) ?? 0) + 1)
      const follower = this.followers.get(name)
      if (follower?.resolvePoll && follower.timer.at > this.deadlineIn(WATCHED_REPORT_MS))
        this.arm(follower, WATCHED_REPORT_MS)
    }
    return () => {
      for (const name of watched.splice(0)) {
        const count = this.watched.get(name)! - 1
        if (count === 0) this.watched.delete(name)
        else this.watched.set(name, count)
      }
    }
  }

  /** @param name - of an absent node */
  forget(name: string): void {
    this.nodes.delete(name)
    this.followers.delete(name)
    this.records.forget(name)
  }

  /** Sends the nodes to the next centre. */
  close(): void {
    for (const follower of this.followers.values()) {
      this.answer(follower, { outcome: CentreOutcome.STANDBY, active: null })
      this.runtime.timers.cancel(follower.timer)
    }
    this.runtime.timers.cancel(this.reassigner)
    this.followers.clear()
    for (const resume of this.deferred.splice(0)) resume()
  }
}
