/**
 * `putnext socks`: a local SOCKS5 and HTTP proxy whose outgoing connections use a node's stack.
 *
 * After the command exits, the proxy waits up to 2 s to send its remaining data. `~/.ssh` is never changed.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { finished } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { serveProxy } from '../../../node/services/socks/proxy.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { resetSocket } from '../../../stack/base/reset-socket.ts'
import { userOfClient } from '../../../stack/host/local-user.ts'
import type { CommandRun } from '../command.ts'
import { dialNode, resolveHost } from '../remote/dial.ts'
import { nodeClient } from '../remote/node-target.ts'
import { runChild } from './child.ts'
import { socksAdvice, throughSocks } from './socks-programs.ts'

/** Timeout in ms for a client to send its destination. */
const TIMEOUT_MS = 10_000
/** Maximum concurrent connections. */
const CONNECTIONS_MAX = 1_024
/** Longest wait for the last data of a command that has ended, in ms. */
const DRAIN_MS = 2_000
const LOCAL = '127.0.0.1'
const REFUSAL = 'only the user who started this proxy and root may use it; to share it, add --from anyone'

export const socks: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  await out.beginDaemon(args.rest.length > 0)
  const client = nodeClient(invocation)
  // Fail early if the node is not running.
  const { name } = await client.status()
  const sockets = new Set<Socket>()
  const sending = new Set<Promise<unknown>>()
  let requests = 0
  let connections = 0
  let hasRefused = false
  const isShared = args.string('from') !== undefined
  const server = createServer({ allowHalfOpen: true, noDelay: true }, socket => {
    sockets.add(socket.on('error', () => {}).on('close', () => sockets.delete(socket)))
    socket.setTimeout(TIMEOUT_MS, () => socket.destroy())
    const isAdmitted = isShared || userOfClient(socket) === 'own'
    void serveProxy(socket, async ({ host, port }) => {
      if (!isAdmitted) {
        // SOCKS has no words for a reason.
        if (!hasRefused) out.warn(`refused another user: ${REFUSAL}`)
        hasRefused = true
        throw new StackError('ERR_ACCESS', REFUSAL)
      }
      socket.setTimeout(0)
      requests++
      const found = await resolveHost(client, host).catch((error: StackError) => {
        if (error.code === 'ERR_TIMED_OUT') out.warn(error.message)
        throw error
      })
      const opened = await dialNode(client, found, { toPort: port }, signal)
      const sent = finished(opened.socket, { readable: false }).catch(() => {})
      sending.add(sent)
      void sent.then(() => sending.delete(sent))
      connections++
      out.detail(`connected to ${host} port ${port}`)
      return opened.socket
    })
  })
  server.maxConnections = CONNECTIONS_MAX
  server.listen({ host: LOCAL, port: args.number('port') ?? (args.rest.length > 0 ? 0 : 1_080) })
  await once(server, 'listening').catch((error: NodeJS.ErrnoException) => {
    throw new StackError('ERR_ADDR_IN_USE', `cannot listen on ${LOCAL}: ${error.code}`, {
      hint: 'choose another port with --port',
    })
  })
  const { port } = server.address() as AddressInfo
  const proxy = `socks5h://${LOCAL}:${port}`
  const httpProxy = `http://${LOCAL}:${port}`
  try {
    const [program] = args.rest
    if (program !== undefined) {
      const advice = socksAdvice(program, args.required('NODE'))
      if (advice !== null) out.warn(advice)
      const { words, env, isSshFound, end } = throughSocks(args.rest, port)
      if (!isSshFound)
        out.warn(
          'an ssh that the command starts connects from this host: set TMPDIR to a folder where programs may run',
        )
      const exitCode = await runChild(words, { env, isJson: out.json, interrupt: signal }).finally(end)
      if (requests === 0 && advice === null)
        out.note(
          `${program} asked for no connection through ${name}. If it made one, it ignores ALL_PROXY and http_proxy`,
        )
      out.report({ node: name, proxy, httpProxy, connections, command: args.rest, exitCode })
      return exitCode
    }
    out.note(`${proxy} (SOCKS) and ${httpProxy} (HTTP proxy) connect through ${name}; press Ctrl-C to stop`)
    if (!signal.aborted) await once(signal, 'abort')
    out.report({ node: name, proxy, httpProxy, connections })
    return undefined
  } finally {
    server.close()
    await Promise.race([Promise.all(sending), delay(DRAIN_MS, null, { signal, ref: false }).catch(() => {})])
    for (const socket of sockets) resetSocket(socket)
  }
}
