/** The node that a command line names. */

import { isRemoteNode, resolveNode } from '../../../node/base/find-node.ts'
import { ControlClient } from '../../../node/control/client.ts'
import type { Invocation } from '../command.ts'
import type { Output } from '../output.ts'

/**
 * @param node - defaults to the NODE argument
 * @throws StackError `ERR_NOT_FOUND` if no node has that name
 */
export function nodeClient({ args, host, signal }: Invocation, node = args.required('NODE')): ControlClient {
  return new ControlClient(resolveNode(node, host.env), undefined, host.env)
    .refusingOld()
    .interruptedBy(signal)
}

/** Call it before a node gets a path. A node on another machine may find another file there, or none. */
export function noteRemotePath(out: Output, client: ControlClient, path: string): void {
  if (isRemoteNode(client.path)) out.note(`the node is on another machine, and reads ${path} there`)
}
