/** Connects to the console that a command line names. */
import type { Duplex } from 'node:stream'
import { isRemoteNode, knownNodes } from '../../../node/base/find-node.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import { existingTicketPaths } from '../../../node/control/signing/ticket-paths.ts'
import { kernelAddressOf } from '../../../node/services/options.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { dialKernel, dialNode, resolveHost, serverNameOption } from '../../../tools/cli/remote/dial.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { storeAddresses } from '../../shared/cli/remote/store-address.ts'
import type { ProductStatus } from '../../shared/product-types.ts'
import { CONSOLE_PORT, type ConsoleAddress, shellAdvice } from '../service/options.ts'

/** Time for the connection and its handshake, in ms. */
const CONNECT_MS = 15_000

interface ConsoleRoute {
  /** An IP address or a name. */
  readonly address: string
  readonly port: number
  /** The local node whose stack connects; null for the sockets of this machine. */
  readonly via: ControlClient | null
  /** The name that the server's certificate must have as a node; otherwise it must contain the address. */
  readonly node?: string
  /** True for a node of this machine that has no `trust`. */
  readonly isPlain?: boolean
}

const hasTrust = async (node: ControlClient): Promise<boolean> =>
  (await node.json<{ trust: boolean }>('GET', '/access')).trust

const isLocalNode = (name: string, { host }: Invocation): boolean =>
  /\/|\.sock$/.test(name) || knownNodes(host.env).some(node => node === name || node.endsWith(`/${name}`))

async function resolveRoute(invocation: Invocation): Promise<ConsoleRoute> {
  const { args, host } = invocation
  const [name, via] = [args.required('NODE'), args.string('node')]
  const port = args.number('port') ?? CONSOLE_PORT
  const through = via === undefined ? null : nodeClient(invocation, via)
  if (args.string('centre') !== undefined) return await managedRoute(invocation, through)
  if (through === null && isLocalNode(name, invocation)) return await localRoute(invocation)
  const [given] = storeAddresses(name, port, host.env) ?? []
  if (given === undefined && through === null) return await managedRoute(invocation, null)
  return { address: given?.address ?? name, port: given?.port ?? port, via: through }
}

/** A node reports its own address, so the server there must prove its name. */
async function managedRoute(invocation: Invocation, chosen: ControlClient | null): Promise<ConsoleRoute> {
  const node = invocation.args.required('NODE')
  const { queryCentre } = await import('./query-centre.ts')
  const { answer, control } = await queryCentre<ConsoleAddress>(invocation, node, 'centre.console')
  const via = chosen ?? (control === null || answer.isKernels ? null : nodeClient(invocation, control))
  return { address: answer.address, port: invocation.args.number('port') ?? answer.port, node, via }
}

async function localRoute(invocation: Invocation): Promise<ConsoleRoute> {
  const node = nodeClient(invocation)
  const [{ name, services, centre }, isTrusted]: [ProductStatus, boolean] = await Promise.all([
    node.status(),
    hasTrust(node),
  ])
  if (!services.console)
    throw new StackError('ERR_NOT_FOUND', `${name} has no console`, {
      hint: shellAdvice(name, { managed: centre !== undefined, trusted: isTrusted }, '127.0.0.1'),
    })
  const kernel = kernelAddressOf(services.console)
  if (kernel !== null && isRemoteNode(node.path))
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `the console of ${name} listens on the kernel of another machine`,
      {
        hint: 'remove "kernel" from the service, so that it listens on the stack',
      },
    )
  const address = kernel === null || kernel === '0.0.0.0' || kernel === '::' ? '127.0.0.1' : kernel
  const { port } = services.console
  return { address, port, via: kernel === null ? node : null, isPlain: !isTrusted }
}

/**
 * The caller is the user of the ticket, also through a node: TLS then runs from this process to the server. Without a
 * ticket, a node that has `trust` calls with its own certificate.
 * @throws StackError
 */
export async function connectConsole(invocation: Invocation): Promise<Duplex> {
  const route = await resolveRoute(invocation)
  const { address, port, via } = route
  const ticket = route.isPlain === true ? null : existingTicketPaths(invocation.host.env)
  const found = await resolveHost(via, address)
  const late = new AbortController()
  const timer = setTimeout(() => late.abort(), CONNECT_MS)
  const signal = AbortSignal.any([invocation.signal, late.signal])
  let socket: Duplex | null = null
  try {
    const trust = via !== null && ticket === null && (await hasTrust(via)) ? { trust: 1 } : {}
    const connection = await (via === null
      ? dialKernel(found, port, signal)
      : dialNode(via, found, { toPort: port, ...trust }, signal))
    socket = connection.socket
    socket.on('error', () => {})
    if (ticket === null) return socket
    const server = { ...route, address: connection.remote.address, ...serverNameOption(address) }
    return await (await import('./ticket-tls.ts')).secureWithTicket(socket, ticket, server, signal)
  } catch (cause) {
    socket?.destroy()
    invocation.signal.throwIfAborted()
    const { code, message } = cause as NodeJS.ErrnoException
    const isRefused = code === 'ECONNREFUSED' || code === 'ERR_CONN_REFUSED'
    if (cause instanceof StackError && !isRefused && !signal.aborted) throw cause
    const reason = signal.aborted ? 'no answer' : isRefused ? 'nothing listens there' : message
    throw new StackError(
      signal.aborted ? 'ERR_TIMED_OUT' : isRefused ? 'ERR_CONN_REFUSED' : 'ERR_HOST_UNREACHABLE',
      `cannot reach a console at ${address} port ${port}: ${reason}`,
      { cause, hint: 'check that the node runs and has services.console; --node connects through a node' },
    )
  } finally {
    clearTimeout(timer)
  }
}
