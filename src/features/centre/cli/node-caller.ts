/**
 * Calls a centre through a node of this machine. A user with a ticket calls as that user, since a centre must tell
 * users apart: the node only carries the bytes of their TLS connection. Without a ticket, the node is the caller.
 */
import { ServerWithoutTls } from '../../../distributed/rpc/channel/tls-refusals.ts'
import { RpcError } from '../../../distributed/rpc/outcome.ts'
import type { RpcCaller } from '../../../distributed/rpc/stub-types.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import { existingTicketPaths } from '../../../node/control/signing/ticket-paths.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { dialNode, onLoopback, resolveHost, rpcQuery } from '../../../tools/cli/remote/dial.ts'
import { CALL_MS, type NodeService, throughNode } from '../../shared/cli/remote/node-calls.ts'
import { throughKernel } from '../../shared/cli/remote/store-address.ts'

const LOOPBACK = '127.0.0.1'

export function nodeCaller(invocation: Invocation, control: ControlClient, service: NodeService): RpcCaller {
  const asNode = throughNode(control, service, invocation.signal)
  if (existingTicketPaths(invocation.host.env) === null) return asNode
  let caller = userCaller(invocation, control, service)
  return {
    call: (procedure, value) =>
      caller.call(procedure, value).catch(error => {
        if (caller === asNode || !(error instanceof StackError) || error.code !== 'ERR_ACCESS') throw error
        // The ticket may be for another cluster. A user of the control socket controls the node anyway.
        const call = error.cause instanceof RpcError ? error.cause : null
        const reason = call?.why() ?? error.message
        if (!(call?.cause instanceof ServerWithoutTls))
          invocation.out.warn(`calling as the node, since the centre refuses your ticket: ${reason}`)
        caller = asNode
        return asNode.call(procedure, value)
      }),
  }
}

function userCaller({ signal, host }: Invocation, control: ControlClient, service: NodeService): RpcCaller {
  return {
    async call(procedure, value) {
      const found = await resolveHost(control, service.address ?? LOOPBACK)
      const { socket: remote } = await dialNode(
        control,
        found,
        { toPort: service.port, timeoutMs: CALL_MS, ...(await rpcQuery(control)) },
        signal,
      )
      return await onLoopback(remote, near =>
        throughKernel({ ...service, ...near }, signal, host.env).call(procedure, value),
      )
    },
  }
}
