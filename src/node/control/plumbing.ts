/**
 * POST /plumbing and POST /faults: changes to the modules of a node. A lab sets `fault: true` when it inserts `impair`
 * for one of its faults. The node then adds no mark to the timeline, because the lab reports the fault itself.
 */

import { StackError } from '../../stack/base/errors.ts'
import { type FailedModule, type FailureChoice, failureName } from '../base/failed-module.ts'
import type { Reloaded } from '../modules/reload.ts'
import type { Node } from '../node.ts'
import { changeStream } from '../plumbing/change-stream.ts'
import { sendIoctl } from '../plumbing/plumbing.ts'
import type { FaultRequest, PlumbingRequest } from '../plumbing/requests.ts'

export async function changePlumbing(node: Node, request: PlumbingRequest): Promise<unknown> {
  if (request.op === 'load')
    return { loaded: await node.loadModules(request.file, undefined, request.allowOlder) }
  if (request.op === 'reload') return { reloaded: await reload(node, request.file, request.allowOlder) }
  if (request.op === 'dismiss') return { dismissed: await dismiss(node, request) }
  if (request.op === 'ioctl') {
    const { stream, module, command, argument } = request
    if (node.whole === null)
      return { answer: (await sendIoctl(node.runtime, stream, module ?? null, command, argument)) ?? null }
    const replies = await node.whole.ioctl(request)
    return { answer: replies[0], answers: replies }
  }
  return { stream: await changeStream(node, request) }
}

/** @throws StackError `ERR_NOT_FOUND` if the request names a failure that the node does not have */
async function dismiss(node: Node, { stream, module }: FailureChoice): Promise<FailedModule[]> {
  const dismissed = await node.dismissFailures({ stream, module })
  if (dismissed.length > 0 || (stream ?? module) === undefined) return dismissed
  const text = `no module${module === undefined ? '' : ` "${module}"`} has failed`
  throw new StackError('ERR_NOT_FOUND', stream === undefined ? text : `${text} on "${stream}"`, {
    hint: `failed modules: ${node.failedModules().map(failureName).join(', ') || 'none'}`,
  })
}

/** Also logs the result: a module's author may be watching the node's events rather than the command. */
async function reload(node: Node, file: string, allowsOlder?: boolean): Promise<Reloaded[]> {
  try {
    const reloaded = await node.reloadModules(file, undefined, allowsOlder)
    const text = reloaded.map(({ module, instances }) => `${module} (${instances})`).join(', ')
    node.events.add('info', 'plumbing.reloaded', `${file}: ${text}`)
    return reloaded
  } catch (error) {
    node.events.add('warn', 'plumbing.reload-refused', (error as Error).message)
    throw error
  }
}

export async function impairLink(node: Node, { link, impair }: FaultRequest): Promise<unknown> {
  return { stream: await changeStream(node, { op: 'faults', stream: link, impair }) }
}
