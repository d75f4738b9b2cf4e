/** The faults and roles of a lab, each with the events between which it is in force. */

import type { FaultEntry, MarkEntry } from '../../node/watch/entries.ts'
import { IMPAIRED_ROLE } from '../../stack/base/mark.ts'

/** Most conditions that have ended, and most that are in force. With more, the oldest ones go. */
const ENDED_MAX = 50_000
const ACTIVE_MAX = 20_000

export type FaultKind = 'dead' | 'paused' | 'cut' | 'impair' | 'partition' | 'clock' | 'disk' | 'module'

interface Period {
  /** The node or link; empty for a partition. */
  readonly target: string
  /** Ids of the event that began it, and of the one that ended it: `Infinity` while there is none. */
  readonly from: number
  until: number
}

export type FaultSpec = Pick<FaultEntry, 'action' | 'targets' | 'options'>

export interface FaultCondition extends Period {
  readonly kind: FaultKind
  readonly fault: FaultSpec
}

interface RoleCondition extends Period {
  readonly kind: 'role'
  readonly part: string
  readonly role: string
  readonly term: number | undefined
}

interface PingCondition extends Period {
  readonly kind: 'ping'
  readonly peer: string
}

export type LabCondition = FaultCondition | RoleCondition | PingCondition

export const FATAL_ACTIONS = ['kill', 'stop', 'power-off', 'rot', 'restore', 'restart']
const STARTING_ACTIONS: ReadonlyMap<string, FaultKind> = new Map([
  ...FATAL_ACTIONS.map(action => [action, 'dead'] as const),
  ...(['cut', 'impair', 'partition', 'clock', 'disk'] as const).map(action => [action, action] as const),
  ['pause', 'paused'],
])
const ENDING_ACTIONS: ReadonlyMap<string, FaultKind> = new Map([
  ['start', 'dead'],
  ['restart', 'dead'],
  ['continue', 'paused'],
  ['join', 'cut'],
  ['clear', 'impair'],
  ['heal', 'partition'],
])

/** False for the start and the end of a program. */
export const isFaultOrRepair = ({ action }: FaultSpec): boolean =>
  STARTING_ACTIONS.has(action) || ENDING_ACTIONS.has(action)

/** The number of a node's group. Nodes that no group names form one more. */
export const groupOf = ({ targets }: FaultSpec, node: string): number =>
  targets.findIndex(group => group.split(',').includes(node))

const keyOf = (kind: string, target: string, part = ''): string => `${kind}\n${target}\n${part}`

export class Conditions {
  private readonly active = new Map<string, LabCondition>()
  /** By their ends. */
  private readonly ended: LabCondition[] = []

  addFault(id: number, fault: FaultEntry): void {
    const [node = '', peer = ''] = fault.targets
    if (fault.action === 'stop-ping') this.end(id, keyOf('ping', node, peer))
    if (fault.action === 'ping')
      this.begin(keyOf('ping', node, peer), {
        kind: 'ping',
        target: node,
        peer,
        from: id,
        until: Number.POSITIVE_INFINITY,
      })
    const [startedKind, ended] = [STARTING_ACTIONS.get(fault.action), ENDING_ACTIONS.get(fault.action)]
    const kind = startedKind ?? ended
    if (kind === undefined) return
    const target = kind === 'partition' ? '' : (fault.targets[0] ?? '')
    const sender = kind === 'impair' ? fault.options['from'] : undefined
    const key = keyOf(kind, target, sender)
    // The values of one direction, even none, hide those of its link until the whole link gets new ones.
    if (sender !== undefined)
      return void this.begin(key, { kind, target, fault, from: id, until: Number.POSITIVE_INFINITY })
    if (kind === 'impair')
      for (const other of this.active.keys()) if (other.startsWith(key)) this.end(id, other)
    // A dead node can neither die nor pause.
    const isVoid = (kind === 'dead' || kind === 'paused') && this.active.has(keyOf('dead', target))
    // These two end their fault when they have no options.
    const isMended = (kind === 'clock' || kind === 'disk') && Object.keys(fault.options).length === 0
    if (startedKind !== undefined && !isVoid && !isMended) {
      if (kind === 'dead') this.endProcess(id, target)
      this.begin(key, { kind, target, fault, from: id, until: Number.POSITIVE_INFINITY })
    }
    if (ended !== undefined || isMended) this.end(id, key)
  }

  addRole(id: number, node: string, [part, role]: NonNullable<MarkEntry['role']>, term?: number): void {
    const key = keyOf('role', node, part)
    const moduleKey = keyOf('module', node, part)
    if (role === IMPAIRED_ROLE) {
      const fault = { action: 'plumb', targets: [node, 'push', part, 'impair'], options: {} }
      this.begin(moduleKey, {
        kind: 'module',
        target: node,
        fault,
        from: id,
        until: Number.POSITIVE_INFINITY,
      })
    } else this.end(id, moduleKey)
    if (role === null) this.end(id, key)
    else
      this.begin(key, {
        kind: 'role',
        target: node,
        part,
        role,
        term,
        from: id,
        until: Number.POSITIVE_INFINITY,
      })
  }

  /** The conditions that are in force right after an event, by their beginnings. */
  at(id: number): LabCondition[] {
    return this.where(({ from, until }) => from <= id && until > id)
  }

  /** The faults that are in force at any time between two events, or end with the first, by their beginnings. */
  faultsBetween(firstId: number, lastId: number): FaultCondition[] {
    const isWanted = (one: LabCondition): boolean =>
      'fault' in one && one.from <= lastId && one.until >= firstId
    return this.where(isWanted) as FaultCondition[]
  }

  private where(test: (condition: LabCondition) => boolean): LabCondition[] {
    return [...this.ended.filter(test), ...[...this.active.values()].filter(test)].sort(
      (a, b) => a.from - b.from,
    )
  }

  private endProcess(id: number, node: string): void {
    for (const [key, { kind, target }] of this.active)
      if (target === node && (kind === 'role' || kind === 'paused' || kind === 'module')) this.end(id, key)
  }

  private begin(key: string, condition: LabCondition): void {
    this.end(condition.from, key)
    if (this.active.set(key, condition).size > ACTIVE_MAX)
      this.end(condition.from, this.active.keys().next().value!)
  }

  private end(id: number, key: string): void {
    const condition = this.active.get(key)
    if (condition === undefined) return
    condition.until = id
    this.active.delete(key)
    if (this.ended.push(condition) > ENDED_MAX) this.ended.splice(0, ENDED_MAX / 4)
  }
}
