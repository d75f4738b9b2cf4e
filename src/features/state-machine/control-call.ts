/** POST /state-machines/call: one command or query, which the node makes as a client of the group. */
import { inspect, isDeepStrictEqual } from 'node:util'
import * as v from 'valibot'
import { text } from '../../node/base/check-request.ts'
import type { RouteContext, RouteHandler } from '../../node/control/control-hooks.ts'
import { StackError } from '../../stack/base/errors.ts'
import { thrownMessage } from '../../stack/base/user-code.ts'
import type { ProductServices } from '../shared/product-types.ts'
import { stateMachines } from './service/declaration.ts'

const callRequest = v.strictObject({ machine: text, call: text, argument: v.optional(v.unknown()) })
export type MachineCallRequest = v.InferOutput<typeof callRequest>

export type MachineCallAnswer =
  | {
      /** The result as JavaScript. */
      readonly text: string
      /** Left out if JSON cannot hold it unchanged. */
      readonly result?: unknown
    }
  | { readonly thrown: string }

export const callRoute: RouteHandler = { schema: callRequest, run: postCall }

async function postCall({ node, body, signal }: RouteContext): Promise<MachineCallAnswer> {
  const { machine, call, argument } = body as MachineCallRequest
  const all = node.services.hostedBy(stateMachines)
  const running = all.get(machine)
  if (running === undefined) {
    const { stateMachines }: ProductServices = node.config.services
    const members = stateMachines?.[machine]?.members
    const hint = all.size === 0 ? 'name a node that runs it' : `it runs ${[...all.keys()].join(', ')}`
    throw new StackError('ERR_NOT_FOUND', `${node.name} does not run the state machine ${machine}`, {
      hint: members === undefined ? hint : `name a node that does: ${members.join(', ')}`,
    })
  }
  try {
    const result = await running.call(call, argument, signal)
    const shown = inspect(result, { depth: null, maxArrayLength: null, maxStringLength: null })
    return isJson(result) ? { text: shown, result } : { text: shown }
  } catch (error) {
    if (error instanceof StackError) throw error
    return { thrown: thrownMessage(error) }
  }
}

function isJson(value: unknown): boolean {
  try {
    return isDeepStrictEqual(JSON.parse(JSON.stringify(value)), value)
  } catch {
    return false
  }
}
