/** What the members of a group can all run. The log records it, so that no entry needs more than every member has. */
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import type { StateMachine } from './definition.ts'
import { NAME_LENGTH_MAX } from './limits.ts'

/**
 * The highest format of the log that this release runs. Putnext 0.7.0 runs format 1, and stops at any entry of a later
 * one. So each further kind of entry, and each change to the effect of an entry or to a digest, needs format 2.
 */
export const LOG_FORMAT = 2

export interface Capabilities {
  readonly format: number
  /** The names of the commands of the running version, sorted. Format 1 records none. */
  readonly commands: readonly string[]
}

/** One member's answer to the leader. */
export interface MemberCapabilities {
  readonly name: string
  /** `silent`: it does not answer. `halted`: it applies nothing, or runs Putnext 0.7.0, which does not say. */
  readonly answer: Capabilities | 'silent' | 'halted'
}

export const commandNamesOf = (machine: StateMachine): string[] => Object.keys(machine.commands).sort()

export const commonCommands = (names: readonly string[], members: readonly Capabilities[]): string[] =>
  names.filter(name => members.every(({ commands }) => commands.includes(name)))

/**
 * Anything new needs an answer from every member. A command goes as soon as one member that applies the log lacks it.
 * @returns null if nothing changes
 */
export function nextCapabilities(
  agreed: Capabilities,
  members: readonly MemberCapabilities[],
): Capabilities | null {
  const replies = members.map(({ answer }) => answer).filter(answer => typeof answer === 'object')
  const isComplete = replies.length === members.length
  const format = Math.max(agreed.format, isComplete ? Math.min(...replies.map(one => one.format)) : 1)
  const candidates = isComplete ? replies[0]!.commands : agreed.commands
  const commands = commonCommands(candidates, replies)
  const isSame =
    commands.length === agreed.commands.length && commands.every((name, at) => name === agreed.commands[at])
  return format === 1 || (format === agreed.format && isSame) ? null : { format, commands }
}

/** The names of the members that have answered, and lack a command. */
export const membersWithout = (command: string, members: readonly MemberCapabilities[]): string[] =>
  members.flatMap(({ name, answer }) =>
    typeof answer === 'object' && !answer.commands.includes(command) ? name : [],
  )

/** A name that no definition can have, so that members of every release refuse the call. */
export const unusableName = (command: string): string => command.padEnd(NAME_LENGTH_MAX + 1)

/**
 * Why the group does not run a command.
 * @param members - as far as they are known
 */
export function commandRefusal(
  machine: StateMachine,
  command: string,
  members: readonly MemberCapabilities[] = [],
): StackError {
  const shortName = command.slice(0, NAME_LENGTH_MAX).trimEnd()
  const isKnown =
    Object.hasOwn(machine.commands, shortName) ||
    members.some(({ answer }) => typeof answer === 'object' && answer.commands.includes(shortName))
  if (!isKnown)
    return new StackError(
      'ERR_NOT_FOUND',
      `version ${machine.version} of the state machine ${machine.name} has no command "${shortName}"`,
      { hint: didYouMean(shortName, Object.keys(machine.commands)) },
    )
  const missing = membersWithout(shortName, members)
  const reasons = [
    ...(missing.length > 0 ? [`it is missing on ${missing.join(', ')}`] : []),
    ...members.flatMap(({ name, answer }) =>
      answer === 'silent'
        ? `${name} does not answer`
        : answer === 'halted'
          ? `${name} cannot confirm it`
          : [],
    ),
  ]
  return new StackError(
    'ERR_NOT_SUPPORTED',
    `the state machine ${machine.name} runs "${shortName}" only when all members have it${reasons.length > 0 ? `, and ${reasons.join(', and ')}` : ''}`,
    { hint: 'start every member with code that has the command, or remove those that are gone' },
  )
}
