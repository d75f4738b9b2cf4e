/** Sends a command to one centre. */

import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import {
  type ActiveCentre,
  CentreOutcome,
  commandsV1Procedures,
  REQUEST_BYTES,
} from '../protocol/centre-types.ts'
import { parseJson } from '../protocol/parse.ts'
import { bodyOfReply } from '../protocol/replies.ts'

/** The centre is not the active one, and has done nothing. */
export class CentreOnStandby extends StackError {
  readonly active: ActiveCentre | null

  constructor(active: ActiveCentre | null) {
    super('ERR_BUSY', active === null ? 'no centre is active' : `the active centre is ${active.node}`, {
      hint:
        active === null
          ? 'a centre needs its store: see "putnext node status NODE --events" on its machine'
          : 'name it with --centre; if it has died, another one takes over within seconds',
    })
    this.active = active
  }
}

/**
 * A command is first sent as a question, which is safe to repeat. So a change only goes to a centre that has just
 * answered.
 * @param user - the name under which a centre without `trust` records the command
 * @param sign - returns the asker's signature over the text of a change
 * @throws CentreOnStandby; StackError with the centre's refusal; the errors of `caller`
 */
export async function sendCommand<Answer>(
  caller: RpcCaller,
  name: string,
  request: unknown,
  user = '',
  sign?: (request: string) => Promise<string>,
): Promise<Answer> {
  const call = { name, user, request: JSON.stringify(request ?? {}), signature: '' }
  if (Buffer.byteLength(call.request) > REQUEST_BYTES)
    throw new StackError('ERR_MSG_TOO_LONG', `a request to a centre has at most ${REQUEST_BYTES} bytes`)
  let reply = await caller.call(commandsV1Procedures.ask, call)
  if (reply.outcome === CentreOutcome.NEEDS_CHANGE)
    reply = await caller.call(commandsV1Procedures.change, {
      ...call,
      signature: (await sign?.(call.request)) ?? '',
    })
  if (reply.outcome === CentreOutcome.STANDBY) throw new CentreOnStandby(reply.active)
  return parseJson(bodyOfReply(reply).toString(), "the centre's answer") as Answer
}
