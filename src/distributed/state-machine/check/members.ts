/** The members of a simulated group: it starts them with their nodes, restarts them, and changes who belongs to the group. */

import { chance, pick } from '../../../lab/sim/fault-kinds.ts'
import type { NodeHost } from '../../../node/node-host.ts'
import { delay } from '../../../stack/base/delay.ts'
import type { Random } from '../../../stack/base/prng.ts'
import type { Survivor } from '../../campaign/recovery.ts'
import { Group } from '../../store/client/group.ts'
import { linkToLeader } from '../client/link.ts'
import type { StateMachine } from '../definition.ts'
import type { MemberInfo } from '../machine-types.ts'
import { type StateMachineMember, startStateMachine } from '../member/start.ts'
import { STATE_MACHINE_PORT } from '../port.ts'

export const INITIAL_MEMBERS = ['n1', 'n2', 'n3']
/** It joins during the run, and so gets its state from a snapshot. */
export const JOINING_MEMBER = 'n4'
export const MEMBERS = [...INITIAL_MEMBERS, JOINING_MEMBER]

/** Small, so that a run of seconds has many elections and snapshots. */
const SETTINGS = { directory: '/machine', electionMs: 300, snapshotBytes: 2_048 }
const RETRY_MS = 200
/** How often a member polls for an order to restart. Its own timer does that, so a paused or dead node does not. */
const POLL_MS = 50

export class SimulatedMembers {
  private readonly machine: StateMachine
  private readonly addressOf: (name: string) => string
  /** By node. A member is missing until its node's latest incarnation has started it. */
  private readonly running = new Map<string, StateMachineMember>()
  private readonly startErrors = new Map<string, unknown>()
  /** By node, the last order to restart, with the code that it starts from then on. */
  private readonly restartRequests = new Map<string, { readonly machine: StateMachine }>()
  /** The orders that the running members were started by. */
  private readonly appliedRequests = new Map<string, object | undefined>()
  /** By node, why a member once stopped because of its code. */
  private readonly halts = new Map<string, string | null>()
  private isClosed = false
  private removed: string | null = null
  private changed: Promise<void> = Promise.resolve()
  private changeError: unknown = null

  constructor(machine: StateMachine, addressOf: (name: string) => string) {
    this.machine = machine
    this.addressOf = addressOf
  }

  /** Call it each time a node starts. */
  async begin(node: NodeHost): Promise<void> {
    const { name, runtime } = node
    const members = name === JOINING_MEMBER ? undefined : INITIAL_MEMBERS.map(this.addressOf)
    while (!this.isClosed) {
      const order = this.restartRequests.get(name)
      this.running.delete(name)
      try {
        const member = await startStateMachine(node, order?.machine ?? this.machine, { ...SETTINGS, members })
        this.running.set(name, member)
        this.appliedRequests.set(name, order)
        while (this.restartRequests.get(name) === order) {
          await delay(runtime, POLL_MS)
          if (this.isClosed) return
          if (member.status().fault === 'version') this.halts.set(name, member.health())
        }
        await member.close()
      } catch (error) {
        // Its disk may be failing.
        this.startErrors.set(name, error)
        await delay(runtime, RETRY_MS)
      }
    }
  }

  /** Lets a member stop cleanly and start again, as soon as its node runs. */
  restart(name: string, machine = this.restartRequests.get(name)?.machine ?? this.machine): void {
    this.restartRequests.set(name, { machine })
  }

  /** The nodes that believe that they lead. */
  get leaders(): string[] {
    return MEMBERS.filter(name => this.running.get(name)?.status().role === 'leader')
  }

  /** Adds the newcomer at some time within `ms`, and then mostly removes a founder. */
  change(operator: NodeHost, random: Random, ms: number): void {
    this.removed = chance(random, 0.75) ? pick(random, INITIAL_MEMBERS) : null
    const { removed, addressOf } = this
    this.changed = delay(operator.runtime, random.below(ms)).then(async () => {
      const address = addressOf(JOINING_MEMBER)
      await this.retryChange(operator, async (group, members) => {
        if (!members.some(one => one.address === address && one.votes))
          await group.add({ address, port: STATE_MACHINE_PORT })
      })
      if (removed === null) return
      await this.retryChange(operator, async (group, members) => {
        for (const { id, address } of members) if (address === addressOf(removed)) await group.remove(id)
      })
    })
  }

  /** Tries a change until it is done. */
  private async retryChange(
    operator: NodeHost,
    change: (group: Group, members: readonly MemberInfo[]) => Promise<void>,
  ): Promise<void> {
    const endpoints = MEMBERS.map(name => ({ address: this.addressOf(name), port: STATE_MACHINE_PORT }))
    for (;;) {
      let group: Group | undefined
      try {
        const link = await linkToLeader(operator, this.machine.name, endpoints, {
          isFinished: false,
          lastError: null,
        })
        group = Group.fromLink(operator, link!)
        await change(group, (await group.membersFromLeader()).members)
        this.changeError = null
        return
      } catch (error) {
        this.changeError = error
      } finally {
        group?.close()
      }
      await delay(operator.runtime, RETRY_MS)
    }
  }

  /** The changes must be complete. */
  get operator(): Survivor {
    return {
      name: 'the change of members',
      use: () => (this.changeError === null ? this.changed : Promise.reject(this.changeError)),
    }
  }

  /** Each member must be healthy, run its latest code, and have all commands that any member had when it was first asked. */
  survivors(): Survivor[] {
    const due = Math.max(...[...this.running.values()].map(member => member.status().applied))
    const check = (name: string): void => {
      const member = this.running.get(name)
      if (member === undefined) throw this.startErrors.get(name) ?? new Error('it does not start')
      if (this.appliedRequests.get(name) !== this.restartRequests.get(name))
        throw new Error('it does not stop')
      // The newcomer may have been refused with its old code.
      if (name !== JOINING_MEMBER && this.halts.has(name))
        throw new Error(`it had halted: ${this.halts.get(name)}`)
      const { version, runningVersion } = member.status()
      if (runningVersion !== version) throw new Error(`it does not change to version ${version}`)
      const problem = member.health()
      if (problem !== null) throw new Error(problem)
      if (member.status().applied < due) throw new Error('it lacks commands that others have applied')
    }
    return MEMBERS.filter(name => name !== this.removed).map(name => ({
      name: `the member ${name}`,
      use: () => check(name),
    }))
  }

  async close(): Promise<void> {
    this.isClosed = true
    await Promise.all([...this.running.values()].map(member => member.close()))
  }
}
