/** The connections of `putnext curl`. A node opens them, and this process adds TLS. */
import type { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import type { BridgedStream } from '../../../node/control/bridged-stream.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import type { Invocation } from '../command.ts'
import { dialNode, resolveHost } from '../remote/dial.ts'
import { readCertificates, readResolves, readUrl, zoneOf } from './curl-arguments.ts'
import type { Connector, ConnectTarget } from './http-client.ts'

const CONNECT_TIMEOUT_MS = 30_000
/** Timeout in ms for flushing a connection's close. */
const CLOSE_MS = 1_000

export class NodeConnections {
  /** Time that the last connection took to open. */
  connectSeconds = 0
  remote: { address: string; port: number } | null = null
  /** The error of the last attempt. */
  failure: Error | null = null
  /** For each connection, the stream that is used: the connection itself, or TLS on top of it. */
  private readonly open = new Map<BridgedStream, Duplex>()
  private readonly invocation: Invocation
  private readonly client: ControlClient
  private readonly resolves: ReadonlyMap<string, string>
  private readonly trusted: Buffer | null

  constructor(invocation: Invocation, client: ControlClient) {
    this.invocation = invocation
    this.client = client
    this.resolves = readResolves(invocation.args.strings('resolve'))
    const file = invocation.args.string('cacert')
    this.trusted = file === undefined ? null : readCertificates(file)
  }

  readonly connector: Connector = async target => {
    try {
      return await this.connect(target)
    } catch (error) {
      this.failure = error as Error
      throw error
    }
  }

  private async connect({ hostname, port, isSecure }: ConnectTarget): Promise<Duplex> {
    const { args, out, signal } = this.invocation
    const startedAt = performance.now()
    const given = this.resolves.get(`${hostname}:${port}`) ?? this.resolves.get(`*:${port}`)
    const addresses = given === undefined ? await this.resolve(hostname) : [given]
    const host = { name: hostname, addresses }
    const timeoutMs = args.number('connect-timeout') ?? CONNECT_TIMEOUT_MS
    const isTrusted = args.flag('trust')
    const { socket, local, remote } = await dialNode(
      this.client,
      host,
      { toPort: port, timeoutMs, ...(isTrusted ? { trust: 1 } : {}) },
      signal,
    )
    out.detail(
      `* connected from ${local.address} port ${local.port} to ${remote.address} port ${remote.port}`,
    )
    this.remote = remote
    const used: Duplex = isSecure && !isTrusted ? await this.secure(socket, hostname) : socket
    this.open.set(socket, used)
    socket.on('close', () => this.open.delete(socket))
    this.connectSeconds = Math.round((performance.now() - startedAt) * 1_000) / 1_000_000
    return used
  }

  /** Resolves a host name. The host in the original URL gets that URL's zone. */
  private async resolve(hostname: string): Promise<readonly string[]> {
    const { addresses } = await resolveHost(this.client, hostname)
    const given = this.invocation.args.required('URL')
    const zone = zoneOf(given)
    const isMatch = zone !== null && readUrl(given).hostname.replace(/^\[(.*)\]$/, '$1') === addresses[0]
    return isMatch ? [`${addresses[0]}%${zone}`] : addresses
  }

  /** Closes open connections gracefully, TLS first, so that the server sees no reset. */
  async close(): Promise<void> {
    const late = AbortSignal.timeout(CLOSE_MS)
    const ends = [...this.open].map(async ([socket, used]) => {
      socket.on('error', () => {})
      if (used !== socket) await waitUntilDone(late, done => used.end(done))
      await waitUntilDone(late, done => socket.on('close', done).destroy())
    })
    await Promise.all(ends)
  }

  private secure(socket: Duplex, hostname: string): Promise<Duplex> {
    const { args, out } = this.invocation
    return new Promise((resolve, reject) => {
      const bare = hostname.replace(/^\[(.*)\]$/, '$1')
      const secured = connectTls({
        socket,
        ...(/^[\d.]+$|:/.test(bare) ? { host: bare } : { servername: bare }),
        ALPNProtocols: ['http/1.1'],
        rejectUnauthorized: !args.flag('insecure'),
        ...(this.trusted === null ? {} : { ca: this.trusted }),
      })
      secured.once('error', reject)
      secured.once('secureConnect', () => {
        secured.off('error', reject)
        out.detail(`* ${secured.getProtocol()}, ${secured.getCipher().name}`)
        resolve(secured)
      })
    })
  }
}

/** Waits until `act` calls `done` or `late` is aborted. */
function waitUntilDone(late: AbortSignal, act: (done: () => void) => void): Promise<void> {
  return new Promise(resolve => {
    late.addEventListener('abort', () => resolve(), { once: true })
    if (late.aborted) resolve()
    else act(resolve)
  })
}
