/** Calls a store by address over this machine's sockets, so no local node is needed. */

import { ServerNotNode, ServerWithoutTls } from '../../../../distributed/rpc/channel/tls-refusals.ts'
import type { RpcError } from '../../../../distributed/rpc/outcome.ts'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { expectStore, type FoundStore } from '../../../../distributed/store/client/identity.ts'
import { RAFT_RULE } from '../../../../distributed/store/protocol/port.ts'
import { knownNodes } from '../../../../node/base/find-node.ts'
import { existingTicketPaths } from '../../../../node/control/signing/ticket-paths.ts'
import { splitHostPort } from '../../../../stack/base/address/hosts.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import type { CommandHost } from '../../../../tools/cli/output.ts'
import { chooseAddress, parsePort } from '../../../../tools/cli/remote/dial.ts'
import { useTicket } from '../../../trust/ticket/use-ticket.ts'
import { CALL_MS, hintAfter, type NodeService, UnansweredCall } from './node-calls.ts'

export interface StoreAddress {
  /** An IP address or a host's name. */
  readonly address: string
  readonly port: number
}

/**
 * Reads `ADDRESS[:PORT]`, or several with commas between them.
 * @returns null if the text names a node
 * @throws UsageError
 */
export function storeAddresses(text: string, port: number, env: CommandHost['env']): StoreAddress[] | null {
  if (text.includes('://'))
    throw new UsageError(`${text} is a URL`, `write ADDRESS, or ADDRESS:PORT of the store`)
  if (text.includes('/') || text.endsWith('.sock') || !/[.:,]|^localhost$/.test(text)) return null
  if (knownNodes(env).some(node => node === text || node.endsWith(`/${text}`))) return null
  return text.split(',').map(one => {
    // An IPv6 address needs brackets to carry a port. Without them, all colons belong to the address.
    const [address = one.trim(), given] = splitHostPort(one.trim(), 'anyPort')
    if (address === '') throw new UsageError(`an address is missing in "${text}"`)
    return { address, port: given === undefined ? port : parsePort(given) }
  })
}

/** A separate stack for each ticket, since the process-wide one must not get a user's identity. */
const ticketHosts = new Map<string, SocketHost>()

async function callingHost(env: CommandHost['env']): Promise<SocketHost> {
  const { kernelHost } = await import('../../../../stack/kernel/host.ts')
  const file = existingTicketPaths(env)?.ticket
  if (file === undefined) return kernelHost()
  const host = ticketHosts.get(file) ?? kernelHost({})
  ticketHosts.set(file, host)
  await useTicket(host.runtime, env)
  return host
}

/**
 * Opens a new connection per call, as calls through a node do. The caller is the user of the ticket, if there is one.
 * @param signal - aborts calls
 */
export function throughKernel(service: NodeService, signal: AbortSignal, env: CommandHost['env']): RpcCaller {
  const { name, port, hint, store } = service
  return {
    call: async (procedure, value) => {
      const [host, { checkedClient }, { RpcError }, address] = await Promise.all([
        callingHost(env),
        import('../../../../distributed/rpc/client/checked-client.ts'),
        import('../../../../distributed/rpc/outcome.ts'),
        chooseAddress(null, service.address!, port),
      ])
      const timeoutMs = service.timeoutMs?.(procedure.name) ?? CALL_MS
      const options = { address, port, timeoutMs, persistent: false, serverRule: RAFT_RULE }
      const found: FoundStore[] = []
      const check = store === undefined ? async () => {} : expectStore(store.cluster, one => found.push(one))
      const client = checkedClient(host, { ...options, serverName: service.address }, check)
      try {
        return await client.call(procedure, value, { signal }).finally(() => {
          for (const one of found) store?.onFound(one)
        })
      } catch (cause) {
        signal.throwIfAborted()
        if (!(cause instanceof RpcError) || cause.code === 'ERR_BAD_ARGUMENT') throw cause
        const reason = cause.why()
        const endpoint = `${service.address} port ${port}`
        if (cause.code === 'ERR_ACCESS')
          throw new StackError(cause.code, `the ${name} at ${endpoint}: ${reason}`, {
            cause,
            hint: accessHint(cause, env),
          })
        throw cause.outcome === 'refused'
          ? new StackError(cause.code, `no ${name} is reached at ${endpoint}: ${reason}`, { cause, hint })
          : new UnansweredCall('ERR_HOST', `the ${name} at ${endpoint} did not answer: ${reason}`, {
              cause,
              hint: hintAfter(cause, service),
              mayHaveRun: cause.mayHaveRun,
            })
      } finally {
        client.close()
      }
    },
  }
}

/** The hints of RPC are written for the node file of a caller, which a user does not have. */
function accessHint({ cause, hint, rejected }: RpcError, env: CommandHost['env']): string {
  // A gate has refused this host or user, and names the line to add.
  if (rejected !== undefined && hint !== undefined) return hint
  if (existingTicketPaths(env) === null) return 'get a ticket: "putnext login ADDRESS --root FINGERPRINT"'
  if (cause instanceof ServerWithoutTls)
    return 'you are logged in, so commands use only TLS; PUTNEXT_TICKET_DIR=none calls in plain text'
  if (cause instanceof ServerNotNode) return "check the address, or give the store a node's certificate"
  return hint ?? '"putnext whoami" checks your ticket'
}
