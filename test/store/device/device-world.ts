/** A Raft with a quorum device, as {@link DeviceRuns} sees it. */
import type { DeviceReading } from '../../../src/distributed/store/device/rule.ts'
import type { LogEnd } from '../../../src/distributed/store/device/witness-types.ts'

/** Of a term. Some name holders, as a set of bits; 0 is nobody, and null is a command. */
export interface Entry {
  readonly term: number
  readonly holders: number | null
}
export type Log = readonly Entry[]

export interface Member {
  readonly term: number
  /** Who got its vote in this term; -1 for nobody. */
  readonly vote: number
  readonly log: Log
  readonly role: 'follower' | 'candidate' | 'leader'
  /** Of a candidate: a set of bits, the device behind the members. */
  readonly votes: number
  /** Of a leader: how long its log was when it last found the device empty; -1 for never. */
  readonly look: number
}

/** What the leader of a term has said, and to whom. */
export interface Term {
  readonly log: Log
  /** How much of it each member has. */
  readonly acked: readonly number[]
  /** The subterm that the device has confirmed last. */
  readonly told: number
}

export interface DeviceWorld {
  readonly members: readonly Member[]
  readonly terms: readonly (Term | null)[]
  readonly device: DeviceReading
  /** Of all leaders together. */
  readonly committed: Log
  /** The last term in which something was. */
  readonly committedIn: number
  /** Of the device's state; it may come back. */
  readonly copy: DeviceReading | null
  /** How often the device may yet be replaced by an empty one. */
  readonly losses: number
  readonly problem: string | null
}

export const idOf = (member: number): bigint => BigInt(member + 1)
export const memberOf = (id: bigint): number => Number(id) - 1
export const bit = (member: number): number => 1 << member
export const has = (set: number, member: number): boolean => (set & bit(member)) !== 0
export const sizeOf = (set: number): number => (set === 0 ? 0 : (set & 1) + sizeOf(set >> 1))
export const nameOf = (member: number): string => 'ABCDEF'[member]!
export const setName = (set: number): string =>
  [...'ABCDEF'].filter((_, member) => has(set, member)).join('') || 'nobody'

/** The entry that named holders last, counted from 1. */
export const subtermOf = (log: Log): number => log.findLastIndex(({ holders }) => holders !== null) + 1
export const endOf = (log: Log): LogEnd => ({ term: log.at(-1)?.term ?? 0, subterm: subtermOf(log) })

/** @returns how many entries two logs begin with alike */
export function commonOf(a: Log, b: Log): number {
  let common = 0
  while (
    common < Math.min(a.length, b.length) &&
    a[common]!.term === b[common]!.term &&
    a[common]!.holders === b[common]!.holders
  )
    common++
  return common
}

const logText = (log: Log): string => log.map(({ term, holders }) => `${term}${holders ?? ''}`).join()

function deviceText({ state }: DeviceReading): string {
  if (state === null) return '-'
  const { term, vote, last, holders } = state
  return `${term} ${vote} ${last.term}.${last.subterm} ${holders.join('')}`
}

export function keyOf({ members, terms, device, committed, committedIn, copy, losses }: DeviceWorld): string {
  return [
    ...members.map(
      ({ term, vote, log, role, votes, look }) => `${term}${vote}${role[0]}${votes} ${look} ${logText(log)}`,
    ),
    ...terms.map(one => (one === null ? '' : `${logText(one.log)}:${one.acked.join('')}:${one.told}`)),
    ...[deviceText(device), copy === null ? '' : deviceText(copy)],
    ...[losses, logText(committed), committedIn],
  ].join('|')
}
