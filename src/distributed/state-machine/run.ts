/** Runs one command or query, from the bytes of its argument to those of its reply. Nothing here throws. */
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import {
  decodeArgument,
  encodingError,
  noResultReply,
  refusalReply,
  resultReply,
  thrownReply,
} from './calls.ts'
import type { StateMachine, StateMachineContext } from './definition.ts'
import { NAME_LENGTH_MAX } from './limits.ts'
import { describeThrown, dismissPromise } from './thrown.ts'
import { timeLimitOf, withinLimit } from './time-limit.ts'

type Handlers = Readonly<Record<string, (state: unknown, argument: unknown, context?: unknown) => unknown>>

export const runCommand = (
  machine: StateMachine,
  state: unknown,
  name: string,
  argument: Uint8Array,
  context: StateMachineContext,
): Uint8Array =>
  withinLimit(name, timeLimitOf(machine, 'command'), () => run(machine, state, name, argument, context))

export const runQuery = (
  machine: StateMachine,
  state: unknown,
  name: string,
  argument: Uint8Array,
): Uint8Array => run(machine, state, name, argument, undefined)

function run(
  machine: StateMachine,
  state: unknown,
  name: string,
  bytes: Uint8Array,
  context: StateMachineContext | undefined,
): Uint8Array {
  const isCommand = context !== undefined
  const handlers = (isCommand ? machine.commands : machine.queries) as Handlers
  if (!Object.hasOwn(handlers, name)) return refusalReply(notFound(machine, name, isCommand))
  let argument: unknown
  try {
    argument = decodeArgument(machine, bytes)
  } catch (error) {
    const text = `the argument of ${machine.name}.${name} cannot be decoded: ${describeThrown(error).message}`
    return refusalReply(new StackError('ERR_BAD_ARGUMENT', text))
  }
  let result: unknown
  try {
    result = handlers[name]!(state, argument, context)
  } catch (error) {
    return thrownReply(error, isCommand)
  }
  const failureReply = isCommand ? noResultReply : refusalReply
  try {
    if (!dismissPromise(result)) return resultReply(machine, result)
    const hint = 'wait for what you need in the client, and pass it as the argument'
    return failureReply(
      new StackError('ERR_BAD_ARGUMENT', `${machine.name}.${name} returned a Promise`, { hint }),
    )
  } catch (error) {
    return failureReply(encodingError(error, `${machine.name}.${name} ran, but its result`, 'result'))
  }
}

function notFound(machine: StateMachine, name: string, isCommand: boolean): StackError {
  const shortName = name.slice(0, NAME_LENGTH_MAX)
  const known = Object.keys(isCommand ? machine.commands : machine.queries)
  return new StackError(
    'ERR_NOT_FOUND',
    `version ${machine.version} of the state machine ${machine.name} has no ${isCommand ? 'command' : 'query'} "${shortName}"`,
    { hint: didYouMean(shortName, known) },
  )
}
