/** Calls from a port below 1024, which is the only kind that an NFS server believes. */
import { StackError } from '../../../stack/base/errors.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { StreamChannel } from '../channel/stream-channel.ts'
import { RpcClient } from './client.ts'
import type { RpcConnectOptions } from './options.ts'

const [PORT_MIN, PORT_END] = [665, 1_024]
const PORT_ATTEMPTS_MAX = 16
const RECORD_BYTES_MAX = 4 * 1024 * 1024

/** Why a connection could not have its privileged port; null if it failed for another reason. */
export function portProblem(error: unknown): 'taken' | 'forbidden' | null {
  if (!(error instanceof StackError)) return null
  if (error.code === 'ERR_ADDR_IN_USE' || error.code === 'ERR_ADDR_NOT_AVAILABLE') return 'taken'
  // A server that refuses a certificate gives ERR_ACCESS too.
  return isDeniedByKernel(error) ? 'forbidden' : null
}

function isDeniedByKernel(error: unknown): boolean {
  const { code, cause } = error as NodeJS.ErrnoException
  return code === 'EACCES' || code === 'EPERM' || (cause instanceof Error && isDeniedByKernel(cause))
}

/** Connects over TCP to an IP address. @returns null if this process gets no such port */
export async function connectPrivileged(
  host: SocketHost,
  options: RpcConnectOptions & { readonly program: number; readonly version: number },
  signal: AbortSignal,
): Promise<RpcClient | null> {
  const { address, program, version, serverName = address } = options
  const port = options.port ?? (await options.lookup!(program, version, 'tcp'))
  for (let attempts = 0; attempts < PORT_ATTEMPTS_MAX && !signal.aborted; attempts++) {
    const ends = { address, port, localPort: PORT_MIN + host.runtime.random.below(PORT_END - PORT_MIN) }
    const open = async () =>
      StreamChannel.connect(
        host,
        ends,
        { maxRecordBytes: RECORD_BYTES_MAX },
        { program, version, serverName },
      )
    const client = RpcClient.over(host, open, true, options)
    const abort = (): void => void client.close()
    signal.addEventListener('abort', abort)
    try {
      await client.ready()
      return client
    } catch (error) {
      abort()
      const problem = portProblem(error)
      if (problem === 'forbidden' || signal.aborted) break
      if (problem === null) throw error
    } finally {
      signal.removeEventListener('abort', abort)
    }
  }
  return null
}
