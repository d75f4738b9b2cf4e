/** Calls a store by address over this machine's sockets, so no local node is needed. */
import { StackError } from '../../base/errors.ts'
import { knownNodes } from '../../node/state-dir.ts'
import type { RpcCaller } from '../../rpc/stub-types.ts'
import type { CommandHost } from '../command-host.ts'
import { UsageError } from '../exit-codes.ts'
import { parsePort, resolveAddress } from './host-port.ts'
import { CALL_MS, type NodeService, UnansweredCall } from './node-calls.ts'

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
    const [, bracketed, plain, given] = /^(?:\[(.+)\]|([^:]+))(?::([^:]*))?$/.exec(one.trim()) ?? []
    const address = bracketed ?? plain ?? one.trim()
    if (address === '') throw new UsageError(`an address is missing in "${text}"`)
    return { address, port: given === undefined ? port : parsePort(given) }
  })
}

/** Opens a new connection per call, as calls through a node do. @param signal - aborts calls */
export function throughKernel(service: NodeService, signal: AbortSignal): RpcCaller {
  const { name, port, hint } = service
  return {
    call: async (procedure, value) => {
      const [{ kernelHost }, { RpcClient }, { RpcError }, address] = await Promise.all([
        import('../../kernel/host.ts'),
        import('../../rpc/client.ts'),
        import('../../rpc/outcome.ts'),
        resolveAddress(service.address!),
      ])
      const timeoutMs = service.timeoutMs?.(procedure.name) ?? CALL_MS
      const options = { address, port, timeoutMs, transport: 'tcp', lazy: true, persistent: false } as const
      const client = await RpcClient.connect(kernelHost(), options)
      try {
        return await client.call(procedure, value, { signal })
      } catch (cause) {
        signal.throwIfAborted()
        if (!(cause instanceof RpcError) || cause.code === 'ERR_BAD_ARGUMENT') throw cause
        const why = cause.message.replace(`${procedure.name}: `, '')
        const place = `${service.address} port ${port}`
        throw cause.outcome === 'refused'
          ? new StackError(cause.code, `no ${name} is reached at ${place}: ${why}`, { cause, hint })
          : new UnansweredCall('ERR_HOST', `the ${name} at ${place} did not answer: ${why}`, {
              cause,
              hint,
            })
      } finally {
        client.close()
      }
    },
  }
}
