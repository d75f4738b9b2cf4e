/**
 * Checks what a program passes to the Raft core. Most of these mistakes would otherwise lose commands, or keep a group
 * from electing a leader, without any message.
 */

import { StackError } from '../../../stack/base/errors.ts'
import { checkKnownKeys } from '../../../stack/base/text/did-you-mean.ts'
import type { MembersAt, MembersChange, RaftOptions, RaftSettings } from './core-types.ts'
import { MEMBERS_MARK } from './members.ts'
import { VOTE_LOST } from './raft-state.ts'
import { type Entry, RaftKind, type RaftMessage } from './raft-types.ts'
import type { RaftLog } from './recent-log.ts'

const LOG_NUMBERS = ['lastIndex', 'baseIndex', 'durableIndex', 'durableTerm'] as const
const LOG_METHODS = ['termAt', 'append', 'truncate', 'keepVote', 'entries'] as const
const LOG_HINT = 'see the type RaftLog, and the example of putnext/raft. A Journal is no RaftLog'
const WIRE_HINT = 'send messages in a form that keeps bigints and bytes, such as that of v8.serialize()'

export const misuse = (message: string, hint: string): StackError =>
  new StackError('ERR_BAD_ARGUMENT', message, { hint })

function formatValue(value: unknown): string {
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'string') return `the text "${value.slice(0, 20)}"`
  if (typeof value !== 'object' || value === null) return String(value)
  return `an object of the class ${value.constructor?.name ?? 'Object'}`
}

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0
/** Also true for an array of another realm, in which some test runners run a program. */
const isBytes = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array'

export function checkId(id: unknown, label = 'the ID of a member'): void {
  if (typeof id !== 'bigint' || id === 0n || id === VOTE_LOST)
    throw misuse(
      `${label} is a bigint other than 0n and 2n ** 63n - 1n, not ${formatValue(id)}`,
      'write IDs as 1n, 2n, 3n',
    )
}

export function checkIndex(index: unknown, label: string): void {
  if (!isCount(index))
    throw misuse(`${label} is a whole number, not ${formatValue(index)}`, 'entries count from 1')
}

export function checkNow(now: unknown): void {
  if (!Number.isFinite(now))
    throw misuse(
      `"now" is a number of microseconds, not ${formatValue(now)}`,
      'use a clock that never goes back: instant(Math.floor(performance.now() * 1000))',
    )
}

export function checkCommand(data: unknown): void {
  if (!isBytes(data))
    throw misuse(
      `a command is a Uint8Array or a Buffer, not ${formatValue(data)}`,
      'encode it, as with Buffer.from(JSON.stringify(command))',
    )
  if (data.length === 0 || data[0] === MEMBERS_MARK)
    throw misuse(
      `a command ${data.length === 0 ? 'is not empty' : 'does not begin with the byte 255'}: Raft's own entries look like that, and are not applied`,
      'put a byte of your own first, such as the version of your format; all output of v8.serialize() needs one',
    )
}

export function checkRaftOptions(options: RaftOptions): void {
  const { id, log, members, settings, random, now, mayHaveForgotten = false } = options
  checkId(id, '"id"')
  checkLog(log)
  checkSnapshot(members, log, '"members"')
  checkSettings(settings)
  checkNow(now)
  if (typeof random?.below !== 'function' || typeof random.unit !== 'function')
    throw misuse('"random" needs the methods below() and unit()', 'see the type Random')
  if (typeof mayHaveForgotten !== 'boolean')
    throw misuse(
      `"mayHaveForgotten" is true or false, not ${formatValue(mayHaveForgotten)}`,
      'pass a boolean',
    )
}

function checkLog(log: RaftLog): void {
  for (const name of LOG_METHODS)
    if (typeof log?.[name] !== 'function') throw misuse(`the log has no method ${name}()`, LOG_HINT)
  for (const name of LOG_NUMBERS)
    if (!isCount(log[name]))
      throw misuse(`log.${name} is a whole number, not ${formatValue(log[name])}`, LOG_HINT)
  if (!isCount(log.vote?.term) || typeof log.vote.candidate !== 'bigint')
    throw misuse(
      'log.vote has a number as its term, and a bigint as its candidate',
      'a new log has { term: 0, candidate: 0n }; later it has what keepVote() was given last',
    )
  checkDurable(log)
}

/** A log that calls too much durable lets entries commit that a crash can still lose. */
export function checkDurable({ durableIndex, lastIndex }: RaftLog): void {
  if (durableIndex > lastIndex)
    throw misuse(
      `log.durableIndex is ${durableIndex}, but the log ends at ${lastIndex}`,
      'truncate() has to lower durableIndex too',
    )
}

function checkSettings(settings: RaftSettings): void {
  const { electionTimeout, heartbeat, loyalty = electionTimeout } = settings ?? {}
  for (const [name, time] of Object.entries({ electionTimeout, heartbeat, loyalty }))
    if (!Number.isFinite(time) || time < 0 || (time === 0 && name !== 'loyalty'))
      throw misuse(
        `settings.${name} is a positive number of microseconds, not ${formatValue(time)}`,
        'as in { electionTimeout: milliseconds(100), heartbeat: milliseconds(25) }',
      )
  if (heartbeat >= electionTimeout)
    throw misuse(
      'settings.heartbeat is not shorter than settings.electionTimeout, so followers would miss a healthy leader',
      'choose a quarter of the election timeout, or less',
    )
  if (loyalty > electionTimeout)
    throw misuse(
      'settings.loyalty is longer than settings.electionTimeout, so a leader could serve reads after its successor is elected',
      'leave it out, or shorten it',
    )
}

/** Checks the members of a snapshot, and that the log continues where the snapshot ends. */
export function checkSnapshot(snapshot: MembersAt, { baseIndex, lastIndex }: RaftLog, label: string): void {
  const { index, members } = snapshot ?? {}
  const { all, voters, leaving, removed, witness } = members ?? {}
  if (!isCount(index) || ![all, voters, leaving, removed].every(Array.isArray) || witness === undefined)
    throw misuse(
      `${label} lacks a part`,
      'as in { index: 0, members: { all, voters, leaving: [], removed: [], witness: null, level: 0 } }',
    )
  for (const ids of [all.map(({ id }) => id), voters, leaving, removed]) {
    for (const id of ids) checkId(id)
    if (new Set(ids).size < ids.length)
      throw misuse(`${label} lists a member twice: ${ids.join(', ')}`, 'give each member its own ID')
  }
  if (index < baseIndex)
    throw misuse(
      `${label} is as of entry ${index}, but the log is compacted up to ${baseIndex}, and may have changed them`,
      'save membersAsOf(index) with each snapshot, and pass the members and the index of the latest one',
    )
  if (index > lastIndex)
    throw misuse(
      `${label} is as of entry ${index}, but the log ends at ${lastIndex}`,
      'let the log begin behind the snapshot first, with the index of the snapshot as its baseIndex',
    )
}

export function checkMessage({ from, to, term, body }: RaftMessage): void {
  if (typeof from !== 'bigint' || typeof to !== 'bigint')
    throw misuse(
      `a message is from ${formatValue(from)} to ${formatValue(to)}, but IDs are bigints`,
      WIRE_HINT,
    )
  if (typeof term !== 'number' || typeof body?.kind !== 'number')
    throw misuse('a message lacks its term or its body', WIRE_HINT)
  if (body.kind === RaftKind.RAFT_APPEND) checkEntries(body.append.entries, 'a message', WIRE_HINT)
}

/** One codec made all entries, so the first stands for the others. */
export function checkEntries(entries: readonly Entry[], source: string, hint = LOG_HINT): void {
  if (!Array.isArray(entries)) throw misuse(`${source} has ${formatValue(entries)} in place of entries`, hint)
  if (entries.length > 0 && !isBytes(entries[0]?.data))
    throw misuse(`${source} has an entry whose data is ${formatValue(entries[0]?.data)}, not bytes`, hint)
}

export function checkChange(change: MembersChange): void {
  const known = ['add', 'promote', 'demote', 'remove', 'witness', 'level']
  checkKnownKeys('changeMembers()', change, known, 'ERR_BAD_ARGUMENT')
  const { add = [], promote = [], demote = [], remove = [] } = change
  for (const [name, list] of Object.entries({ add, promote, demote, remove }))
    if (!Array.isArray(list))
      throw misuse(`"${name}" is an array, not ${formatValue(list)}`, 'put it in brackets')
  for (const id of [...add.map(member => member?.id), ...promote, ...demote, ...remove]) checkId(id)
}
