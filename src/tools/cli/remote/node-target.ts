/** The node that a command line names. */

import { isRemoteNode, resolveNode } from '../../../node/base/find-node.ts'
import { portPathBeside } from '../../../node/base/state-dir.ts'
import { ControlClient } from '../../../node/control/client.ts'
import type { IpcClient } from '../../../stack/ipc/index.ts'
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

/** Attaches to a node's stack, whose trust then seals the command's calls. The node opens its IPC port on request. */
export async function attachToNode(invocation: Invocation, node: string): Promise<IpcClient> {
  const { attach } = await import('../../../stack/ipc/index.ts')
  const { borrowTrust } = await import('../../../stack/ipc/node-trust.ts')
  const client = nodeClient(invocation, node)
  const { path, trust } = await client.programPort(portPathBeside(client.path))
  const attached = await attach(path)
  if (trust !== undefined) borrowTrust(attached.runtime, trust.plain)
  return attached
}
