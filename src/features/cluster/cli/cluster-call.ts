/** `putnext cluster call`: runs one command or query of a state machine. */

import { StackError } from '../../../stack/base/errors.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { isDisconnected } from '../../shared/cli/remote/node-calls.ts'
import type { MachineCallAnswer, MachineCallRequest } from '../../state-machine/control-call.ts'

export const clusterCall: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const [machine, call, given] = [args.required('MACHINE'), args.required('CALL'), args.optional('ARGUMENT')]
  const argument = given === undefined ? undefined : parseArgument(given)
  const request: MachineCallRequest = { machine, call, argument }
  try {
    const client = nodeClient(invocation)
    for await (const answer of client.follow<MachineCallAnswer>(
      'POST',
      '/state-machines/call',
      request,
      signal,
    )) {
      if ('thrown' in answer) throw new StackError('ERR_HOST', `${call} ran, and threw: ${answer.thrown}`)
      return out.report(answer, answer.text)
    }
  } catch (error) {
    if (!signal.aborted && !isDisconnected(error)) throw error
  }
  throw new StackError('ERR_CONN_ABORTED', `${call} got no answer, and may have run`, {
    mayHaveRun: true,
    hint: 'before you repeat a command, ask another node what the state is',
  })
}

/** Only a plain word counts as a string without quotes, so that mistyped JSON is not sent as text. */
function parseArgument(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    if (/^\p{L}[\p{L}\d ._-]*$/u.test(text)) return text
    throw new UsageError(
      `the argument ${text} is not JSON`,
      `write it as 2, anna, '"a: b"' or '{"seats": 2}'`,
    )
  }
}
