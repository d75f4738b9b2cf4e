/** Asks the centre about a name that is no node of this machine. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { callCentre, centreControl } from '../../centre/cli/call-centre.ts'

/** @returns the answer, and the control socket of the centre's node if that runs here */
export async function queryCentre<Answer>(
  invocation: Invocation,
  node: string,
  command: string,
  more: object = {},
): Promise<{ answer: Answer; control: string | null }> {
  const control = await centreControl(invocation).catch(cause => {
    if (!(cause instanceof StackError) || cause.code !== 'ERR_NOT_FOUND') throw cause
    const { message, hint = '' } = cause
    throw new StackError('ERR_NOT_FOUND', `only a centre could know "${node}", but ${message}`, {
      cause,
      hint,
    })
  })
  return { answer: await callCentre<Answer>(invocation, command, { node, ...more }), control }
}
