/** `putnext nc` for TCP: connects stdin and stdout to a connection on a node's stack, or scans for open ports. */
import type { Readable } from 'node:stream'
import type { BridgedStream } from '../../../node/control/bridged-stream.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../exit-codes.ts'
import { dialNode, parsePort, parsePorts, type ResolvedHost, resolveHost } from '../remote/dial.ts'
import { nodeClient } from '../remote/node-target.ts'

const SCAN_TIMEOUT_MS = 5_000

export const ncTcp: CommandRun = async invocation => {
  const { args } = invocation
  const words = args.list('WHERE')
  if (args.flag('listen')) {
    if (words.length !== 1) throw new UsageError('with -l give only a PORT')
    if (args.flag('scan')) throw new UsageError('-z and -l exclude each other')
    return listen(invocation, parsePort(words[0]))
  }
  if (args.flag('keep')) throw new UsageError('-k goes with -l')
  if (words.length !== 2) throw new UsageError('give HOST and PORT, and nothing else')
  const ports = parsePorts(words[1])
  if (!args.flag('scan') && ports.length > 1) throw new UsageError('a range of ports goes with -z')
  const to = await resolveHost(nodeClient(invocation), words[0]!, args.flag('ipv6') ? 6 : 0)
  return args.flag('scan') ? scan(invocation, to, ports) : connect(invocation, to, ports[0]!)
}

async function connect(invocation: Invocation, to: ResolvedHost, toPort: number): Promise<number> {
  const { args, out, signal } = invocation
  const wait = args.number('wait')
  const own = args.number('port')
  const query = {
    toPort,
    ...(own === undefined ? {} : { port: own }),
    ...(args.flag('trust') ? { trust: 1 } : {}),
    ...(wait === undefined || wait === 0 ? {} : { timeoutMs: wait }),
  }
  const client = nodeClient(invocation)
  const { socket, local, remote } = await out.waitFor(
    `connecting to ${to.name} port ${toPort}`,
    dialNode(client, to, query, signal),
  )
  out.detail(`connected from ${local.address} port ${local.port} to ${remote.address} port ${remote.port}`)
  const counts = await relayStdio(invocation, socket, true)
  out.report({ local, remote, ...counts })
  return EXIT_DONE
}

async function listen(invocation: Invocation, port: number): Promise<number | undefined> {
  const { args, out, signal } = invocation
  const client: ControlClient = nodeClient(invocation)
  const keepListening = args.flag('keep')
  const options = {
    port,
    ...(args.flag('ipv6') ? { address: '::' } : {}),
    ...(keepListening ? {} : { count: 1 }),
  }
  const connections: unknown[] = []
  let stopWaiting = (): void => {}
  let isListening = false
  let isCutShort = false
  try {
    for await (const line of client.listenStreams(options, signal)) {
      stopWaiting()
      if (line.kind === 'listening') {
        isListening = true
        stopWaiting = out.waiting(`waiting for a connection to port ${line.port}; press Ctrl-C to stop`)
        out.detail(`listening on port ${line.port}`)
        continue
      }
      const { socket, local, remote } = await client.openStream({ accept: line.id }, signal)
      out.detail(`connection from ${remote.address} port ${remote.port}`)
      // Stdin goes to the first connection; the others are only read.
      const counts = await relayStdio(invocation, socket, connections.length === 0)
      connections.push({ local, remote, ...counts })
      isCutShort = signal.aborted
    }
  } catch (error) {
    if (!signal.aborted || !isListening) throw error
  } finally {
    stopWaiting()
  }
  out.report({ port, connections })
  if (isCutShort) out.warn('the connection was cut short, so its data may be incomplete')
  return isCutShort && !keepListening ? undefined : EXIT_DONE
}

interface Counts {
  sent: number
  received: number
}

/**
 * Copies stdin to the connection and the connection to stdout until both reach EOF. If stdin is a terminal, stops at
 * the peer's EOF; a file or pipe is still sent in full.
 * @throws StackError if the connection fails
 */
function relayStdio(invocation: Invocation, socket: BridgedStream, withInput: boolean): Promise<Counts> {
  const { args, host, out, signal } = invocation
  const counts: Counts = { sent: 0, received: 0 }
  const wait = args.number('wait') ?? 0
  return new Promise((resolve, reject) => {
    const idle = wait === 0 ? null : setTimeout(() => socket.destroy(), wait)
    const stop = (): void => void socket.destroy()
    signal.addEventListener('abort', stop, { once: true })
    const input = withInput ? feed(host.stdin as Readable, socket, counts, () => idle?.refresh()) : null
    if (input === null) socket.end()
    let failure: Error | null = null
    let writing = Promise.resolve()
    socket.on('data', (chunk: Buffer) => {
      counts.received += chunk.length
      idle?.refresh()
      // With --json, stdout is for the document alone.
      if (out.json) return
      socket.pause()
      writing = out.bytes(chunk).then(
        () => void socket.resume(),
        () => void socket.destroy(),
      )
    })
    socket.on('end', () => {
      if ((host.stdin as { isTTY?: boolean }).isTTY === true) socket.end()
    })
    socket.on('error', (error: NodeJS.ErrnoException) => {
      failure = new StackError('ERR_CONN_RESET', `the connection broke: ${error.message}`, { cause: error })
    })
    socket.on('close', () => {
      signal.removeEventListener('abort', stop)
      if (idle !== null) clearTimeout(idle)
      input?.()
      writing.then(() => (failure === null || signal.aborted ? resolve(counts) : reject(failure)), reject)
    })
  })
}

/** Sends `input` to the socket and half-closes it at EOF. @returns a function that removes the listeners */
function feed(input: Readable, socket: BridgedStream, counts: Counts, onData: () => void): () => void {
  const data = (chunk: Buffer): void => {
    counts.sent += chunk.length
    onData()
    if (!socket.write(chunk)) input.pause()
  }
  const drained = (): void => void input.resume()
  const ended = (): void => void socket.end()
  input.on('data', data)
  input.on('end', ended)
  input.on('error', error => socket.destroy(error))
  socket.on('drain', drained)
  if (input.readableEnded) ended()
  return () => {
    input.off('data', data)
    input.off('end', ended)
    input.pause()
  }
}

/** The result of scanning one port with `-z`. */
interface ScanResult {
  readonly port: number
  readonly state: 'open' | 'refused' | 'silent' | 'unreachable'
  readonly milliseconds: number
}

async function scan(invocation: Invocation, host: ResolvedHost, ports: readonly number[]): Promise<number> {
  const { args, out, signal } = invocation
  const client = nodeClient(invocation)
  const timeoutMs = args.number('wait') || SCAN_TIMEOUT_MS
  const found: ScanResult[] = []
  let to = host.addresses[0]!
  for (const port of ports) {
    if (signal.aborted) break
    const startedAt = performance.now()
    const [state, address = to] = await out.waitFor(
      `waiting for ${to} port ${port}`,
      probePort(dialNode(client, host, { toPort: port, timeoutMs }, signal)),
    )
    to = address
    found.push({ port, state, milliseconds: Math.round((performance.now() - startedAt) * 1_000) / 1_000 })
    const text = `${to} port ${port}: ${state}`
    if (state === 'open') out.line(text)
    else if (ports.length === 1) out.note(text)
    else out.detail(text)
  }
  const open = found.filter(({ state }) => state === 'open').map(({ port }) => port)
  if (open.length === 0 && ports.length > 1 && found.length > 0)
    out.note(`${to}: none is open of ${found.length} ports`)
  if (open.length === 0)
    out.failed({
      code: 'ERR_CONN_REFUSED',
      message: `none is open of ${counted(found.length, 'port')} at ${to}`,
    })
  out.report({ address: to, open, ports: found })
  return open.length > 0 ? EXIT_DONE : EXIT_FAILED
}

async function probePort(
  opening: ReturnType<typeof dialNode>,
): Promise<[ScanResult['state'], address?: string]> {
  try {
    const { socket, remote } = await opening
    socket.on('error', () => {})
    await new Promise(resolve => socket.on('close', resolve).destroy())
    return ['open', remote.address]
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    if (error.code === 'ERR_CONN_REFUSED' || error.code === 'ERR_CONN_RESET') return ['refused']
    if (error.code === 'ERR_TIMED_OUT') return ['silent']
    if (error.code === 'ERR_HOST_UNREACHABLE' || error.code === 'ERR_NETWORK_UNREACHABLE')
      return ['unreachable']
    throw error
  }
}
