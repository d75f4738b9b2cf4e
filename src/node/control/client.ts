/** Talks to the control port of a node. */

import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { StackError } from '../../stack/base/errors.ts'
import { deserializeStackError } from '../../stack/base/serialized-error.ts'
import { LineSplitter } from '../../stack/base/text/lines.ts'
import { isTooOld, PeerTooOldError } from '../../stack/base/too-old.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { request } from '../../stack/host/node-http.ts'
import { isListening } from '../../stack/host/socket-file.ts'
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import { endHint } from '../base/dead-node.ts'
import { DRAIN_MS } from '../base/drain-time.ts'
import type { NodeEvent } from '../base/event-log.ts'
import type { FailedModule } from '../base/failed-module.ts'
import { isRemoteNode, NoSuchNode, refuseRemoteAttach } from '../base/find-node.ts'
import type { NodeConfigInput } from '../config/config.ts'
import type { Reloaded } from '../modules/reload.ts'
import type { LateReply } from '../network/late-replies.ts'
import type { EchoResult, PartCounters } from '../network/network.ts'
import type { NodeStatus } from '../node.ts'
import type { CopyTotals } from '../plumbing/copy-totals.ts'
import type { Injected } from '../plumbing/inject.ts'
import type { StreamView } from '../plumbing/plumbing.ts'
import type { CaptureRequest, InjectRequest, PlumbingRequest } from '../plumbing/requests.ts'
import type { IperfLine } from '../services/iperf/lines.ts'
import type { TimelineEntry } from '../watch/entries.ts'
import { BridgedStream, STREAM_PROTOCOL } from './bridged-stream.ts'
import { DATAGRAMS_PROTOCOL } from './datagram-frames.ts'
import type { BalancerStatus, FarmRequest } from './farm-messages.ts'
import type { PingSummary } from './ping-statistics.ts'
import type { IperfOptions, PingOptions, ServeOptions, TcpListenInput } from './requests.ts'
import type { RpcCallLine, RpcOptions } from './rpc-messages.ts'
import type { ServeLine } from './serve.ts'
import type { ControlCall, RpcDescriberLoader } from './signing/control-actions.ts'
import { existingTicketPaths, type UserEnvironment } from './signing/ticket-paths.ts'
import type { ListenLine } from './tcp.ts'

/**
 * Sets an empty TLS server name. Otherwise `node:http` checks whether the host is an IP address, which takes 10 ms the
 * first time.
 */
const NO_SERVER_NAME = { servername: '' }
/** A node that does not know this query answers with its whole status, which has the version too. */
const RELEASE_PATH = '/status?only=version'
/** Default timeout in ms. A node answers at once unless it is stopped or hung. */
const REPLY_TIMEOUT_MS = 5_000
/** Time that a pending request still gets after an interruption, in ms. */
const INTERRUPT_GRACE_MS = 1_000
/** The changes that wait for a module's data. */
const DRAINING_OPS: readonly PlumbingRequest['op'][] = ['pop', 'remove', 'configure', 'reload']
/** Further time for those, in ms. A reload has two steps, and in each the first thread waits before the others do. */
const DRAINING_MS = 4 * DRAIN_MS
/** A node that answered within this time, in ms, is assumed not to hang. */
const FRESH_MS = 1_000
/** Time in ms to wait for a killed node's listening socket to close. It closes later than the node's connections. */
const EXIT_WAIT_MS = 100

/** A timeout of this client, and not one that the node reports. */
export class ClientTimeout extends StackError {}

/** The streams of a node with their modules, as the control port reports them. */
export interface PlumbingView {
  readonly streams: readonly StreamView[]
  /** Names of the modules that can be pushed. */
  readonly modules: readonly string[]
}

/** One end of a connection. */
export interface PeerName {
  readonly address: string
  readonly port: number
}

/** A watch of a node over its control port. */
export interface RemoteWatch {
  /** `us` is on the clock of `hostNowUs`. @throws StackError `ERR_HANGUP` if the node dies */
  readonly entries: AsyncGenerator<TimelineEntry>
  /** Has one plumbing entry added to {@link entries}. */
  askPlumbing(): Promise<void>
}

export type { UserEnvironment }

/** The Unix socket through which programs in other processes attach to a node. */
export interface ProgramPort {
  readonly path: string
  /** Only a node with several processors has it. */
  readonly processors?: number
  /** Only a node with `trust` has it. `plain` lists the servers that the node calls without TLS. */
  readonly trust?: { readonly plain: string[] }
}

/** A client for the control port of a running node. Programs get the subclass in `src/entry/control-client.ts`. */
export class ControlClient {
  /** The socket's path. */
  readonly path: string

  private readonly answerMs: number
  private readonly env: UserEnvironment
  private lastReplyMs = Number.NEGATIVE_INFINITY
  private mustCheckRelease = false
  private interrupt: AbortSignal | null = null
  private loadDescriber: RpcDescriberLoader = async () => (_, otherwise) => otherwise

  /**
   * Creates a client for the control socket at `path`.
   * @param answerMs - maximum time to wait for the node's answer, in ms
   * @param env - the environment in which the user's credentials (ticket) are looked up. Their key signs changes for a
   * node that keeps an audit log
   */
  constructor(path: string, answerMs: number = REPLY_TIMEOUT_MS, env: UserEnvironment = process.env) {
    this.env = env
    this.path = path
    this.answerMs = answerMs
  }

  /**
   * Returns the node's current state, as `putnext node status` shows it.
   * @throws StackError `ERR_NOT_SUPPORTED` if the node runs a release that is too old
   */
  async status(): Promise<NodeStatus> {
    const status = await this.json<NodeStatus>('GET', '/status')
    this.checkRelease(status.version)
    return status
  }

  /** Returns the version of Putnext that the node runs, however old it is. @internal */
  async release(): Promise<string> {
    return (await this.json<NodeStatus>('GET', RELEASE_PATH)).version
  }

  /** Makes the first request check the node's release before it is sent. @internal */
  refusingOld(): this {
    this.mustCheckRelease = true
    return this
  }

  /**
   * Gives up on the requests that are pending when `signal` is aborted, unless they are answered in a moment. Later
   * requests clean up, and keep their usual time limit.
   * @internal
   */
  interruptedBy(signal: AbortSignal): this {
    this.interrupt = signal
    return this
  }

  /** Sets the code that describes the calls of {@link rpc} for their signatures. @internal */
  describingRpc(load: RpcDescriberLoader): this {
    this.loadDescriber = load
    return this
  }

  private checkRelease(version: string): void {
    if (isTooOld(version)) throw new PeerTooOldError(`the node at ${this.path}`, version)
    this.mustCheckRelease = false
  }

  /** Returns the ways in which the node has deviated from its settings since it started. */
  verdict(): Promise<Verdict> {
    return this.json('GET', '/verdict')
  }

  /** False if the node does not run. A busy or paused node counts as running. */
  async isRunning(): Promise<boolean> {
    if (!isRemoteNode(this.path)) return await isListening(this.path)
    // A lab's launcher listens for a node on another machine even if that node is dead.
    return await this.services().then(
      () => true,
      ({ code }: StackError) => code !== 'ERR_NOT_FOUND' && code !== 'ERR_HANGUP',
    )
  }

  /** Returns the node's services. This is much cheaper than {@link status}, which includes all routes and hosts. */
  async services(): Promise<NodeStatus['services']> {
    return (await this.json<NodeStatus>('GET', '/status?only=services')).services
  }

  /** Returns the node's links, without the routes and hosts of {@link status}. */
  async links(): Promise<NodeStatus['links']> {
    return (await this.json<NodeStatus>('GET', '/status?only=links')).links
  }

  /** Returns the modules that have failed, and were neither replaced nor dismissed. */
  async failedModules(): Promise<readonly FailedModule[]> {
    return (await this.json<NodeStatus>('GET', '/status?only=failedModules')).failedModules ?? []
  }

  /**
   * Detects a hung node before a request that may take long, by asking for the status, which a healthy node returns at
   * once.
   */
  private async checkAnswers(): Promise<void> {
    if (performance.now() - this.lastReplyMs > FRESH_MS) await this.status()
  }

  /** Looks up a name with the node's name servers. @returns null if they do not answer */
  async findName(name: string, family: 0 | 4 | 6): Promise<readonly string[] | null> {
    return (await this.lookUp(name, family)).addresses
  }

  /** Like {@link findName}, with the reason for a null. It waits for as long as the node itself answers. @internal */
  async lookUp(
    name: string,
    family: 0 | 4 | 6,
  ): Promise<{ addresses: readonly string[] | null; why?: string }> {
    const path = `/names/find?name=${encodeURIComponent(name)}&family=${family}`
    const ended = new AbortController()
    const { signal } = ended
    const watch = async (): Promise<never> => {
      for (;;) {
        await sleep(FRESH_MS, undefined, { signal })
        // A node that is too busy for one more request still works on this one.
        await this.services().catch((error: StackError) => {
          if (error.code === 'ERR_TIMED_OUT') throw error
        })
      }
    }
    try {
      return JSON.parse(
        await Promise.race([this.send('GET', path, undefined, signal).then(readResponseText), watch()]),
      )
    } finally {
      ended.abort()
    }
  }

  /** Returns the node's streams with their modules. */
  plumbing(): Promise<PlumbingView> {
    return this.json('GET', '/plumbing')
  }

  /** Returns the counters of the node's protocols and services. */
  counters(): Promise<PartCounters> {
    return this.json('GET', '/counters')
  }

  /** Opens the node's port for programs at `path`, unless it is already open. @returns the port's path */
  async programs(path: string): Promise<string> {
    return (await this.programPort(path)).path
  }

  /** Like {@link programs}, but also returns the number of the node's threads if it has several. */
  async programPort(path: string): Promise<ProgramPort> {
    refuseRemoteAttach(this.path)
    return await this.json('POST', '/programs', { path })
  }

  /** Returns the events in the node's log whose number is greater than `after`. */
  async events(after = 0): Promise<readonly NodeEvent[]> {
    return (await this.json<{ events: NodeEvent[] }>('GET', `/events?after=${after}`)).events
  }

  /** Returns the node's metrics in the text format of Prometheus. */
  async metrics(): Promise<string> {
    return readResponseText(await this.send('GET', '/metrics'))
  }

  /**
   * Changes the plumbing.
   * @returns the updated stream; `{answer}` for an ioctl, `{loaded}` for a load, `{reloaded}` for a reload,
   * `{dismissed}` for a dismissal
   */
  async change(change: PlumbingRequest): Promise<{
    stream?: StreamView
    answer?: unknown
    /** The answer of each processor, on a node with several. */
    answers?: unknown[]
    loaded?: string[]
    reloaded?: Reloaded[]
    dismissed?: FailedModule[]
  }> {
    return this.alter(
      '/plumbing',
      change,
      this.answerMs + (DRAINING_OPS.includes(change.op) ? DRAINING_MS : 0),
    )
  }

  /**
   * Posts a change. A paused node would make it when it continues, so it is sent only to a node that has just answered.
   * @throws StackError `ERR_TIMED_OUT`, with `mayHaveRun` if the node stopped answering after that
   * @internal
   */
  async alter<T>(path: string, body: unknown, limitMs: number = this.answerMs): Promise<T> {
    await this.checkAnswers()
    return await this.json<T>('POST', path, body, limitMs).catch((error: StackError) => {
      if (!(error instanceof ClientTimeout)) throw error
      const text = `${error.message}; it has the request, and may still make the change`
      throw new StackError(error.code, text, { cause: error, hint: error.hint!, mayHaveRun: true })
    })
  }

  /** Returns the node's copy counters. */
  copies(): Promise<CopyTotals> {
    return this.json('GET', '/copies')
  }

  /** Injects packets at a point in a stream. @param request - packets as Base64 */
  inject(request: InjectRequest): Promise<Injected> {
    return this.alter('/inject', request)
  }

  /**
   * Sets or removes the impairment of a link.
   * @param impair - options of the `impair` module; null removes the impairment
   */
  impair(link: string, impair: Readonly<Record<string, unknown>> | null): Promise<{ stream: StreamView }> {
    return this.alter('/faults', { link, impair })
  }

  /**
   * Applies the links, routes and hosts of a changed configuration to the node.
   * @param reopen - links whose devices are new
   * @param isOfLab - true if a lab has checked the impairments, together with its events
   */
  configure(
    config: NodeConfigInput,
    reopen: readonly string[],
    isOfLab?: boolean,
  ): Promise<{ readonly links: string[] }> {
    return this.json('POST', '/config', { config, reopen, isOfLab })
  }

  /** Sends echo requests from the node. Yields each result, and then a summary. */
  ping(options: PingOptions, signal?: AbortSignal): AsyncGenerator<EchoResult | PingSummary> {
    return this.follow('POST', '/ping', options, signal)
  }

  /** Sends one echo request to each address. @returns round-trip times in milliseconds, null where no answer came */
  async reach(
    addresses: readonly string[],
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<readonly (number | null)[]> {
    // Allow for the worst case: the node's number of concurrent probes is unknown, and the node may be paused.
    const late = AbortSignal.timeout(this.answerMs + addresses.length * timeoutMs)
    const ends = signal === undefined ? late : AbortSignal.any([late, signal])
    const response = await this.send('POST', '/reach', { addresses, timeoutMs }, ends)
    return JSON.parse(await readResponseText(response)) as (number | null)[]
  }

  /**
   * Sends one echo request of a series, or none without an address.
   * @returns the replies that have come since the last call, whether in time or not
   * @internal
   */
  async echo(
    series: { readonly name: string; readonly sequence: number },
    address: string | null,
    timeoutMs: number,
  ): Promise<LateReply[]> {
    const body = { addresses: address === null ? [] : [address], timeoutMs, series }
    const response = await this.send('POST', '/reach', body, AbortSignal.timeout(this.answerMs + timeoutMs))
    return (JSON.parse(await readResponseText(response)) as (number | null | LateReply)[]).flatMap(one =>
      typeof one === 'number' ? { sequence: series.sequence, milliseconds: one } : (one ?? []),
    )
  }

  /** Yields the events whose number is greater than `after`, including future ones, until `signal` is aborted. */
  followEvents(after = 0, signal?: AbortSignal): AsyncGenerator<NodeEvent> {
    return this.follow('GET', `/events?follow=1&after=${after}`, undefined, signal)
  }

  /** Watches the node until `signal` is aborted. Resolves once the watch has begun, also after a pause. */
  async watch(signal?: AbortSignal, hasPackets = true): Promise<RemoteWatch> {
    const response = await this.send('GET', hasPackets ? '/watch' : '/watch?packets=0', undefined, signal)
    const path = `/watch/plumbing?id=${response.headers['putnext-watch']}`
    return {
      entries: lines(this.path, response, signal),
      askPlumbing: () => this.json('GET', path),
    }
  }

  /** Starts a live capture. The response stream is a pcapng file. */
  async capture(options: Partial<CaptureRequest>, signal?: AbortSignal): Promise<IncomingMessage> {
    await this.checkAnswers()
    return this.send('POST', '/capture', options, signal)
  }

  /** Starts a capture that the node writes to a file. Pass the returned `id` to {@link stopCapture}. */
  startCapture(options: Partial<CaptureRequest>): Promise<{ id: string; at: string }> {
    return this.alter('/capture/start', options)
  }

  /** Ends a capture that {@link startCapture} began, and returns its totals. */
  stopCapture(id: string): Promise<CaptureTotals> {
    return this.json('POST', '/capture/stop', { id })
  }

  /** Asks the node to shut down. */
  shutdown(): Promise<{ ending: boolean }> {
    return this.json('POST', '/shutdown')
  }

  /** A UDP endpoint of the node's stack; the socket carries frames, see `datagram-frames.ts`. @internal */
  async datagrams(
    query: Readonly<Record<string, string | number>>,
  ): Promise<{ socket: Duplex; port: number }> {
    await this.checkAnswers()
    const { socket, headers } = await this.upgrade('/udp', query, DATAGRAMS_PROTOCOL)
    return { socket, port: Number(headers['putnext-port'] ?? 0) }
  }

  /**
   * A TCP connection of the node's stack: `{to, toPort}` connects, `{accept}` accepts one that {@link listenStreams}
   * announced.
   * @throws StackError `ERR_CONN_REFUSED`, `ERR_TIMED_OUT`, … as reported by the node
   * @internal
   */
  async openStream(
    query: Readonly<Record<string, string | number>>,
    signal?: AbortSignal,
  ): Promise<{ socket: BridgedStream; local: PeerName; remote: PeerName }> {
    await this.checkAnswers()
    const { socket, headers } = await this.upgrade('/tcp', query, STREAM_PROTOCOL, signal)
    const [local, remote] = ['putnext-local', 'putnext-remote'].map(name => peerName(headers[name]))
    return {
      socket: new BridgedStream(socket, `the node at ${this.path} has gone`),
      local: local!,
      remote: remote!,
    }
  }

  /** @internal */
  listenStreams(options: TcpListenInput, signal?: AbortSignal): AsyncGenerator<ListenLine> {
    return this.follow('POST', '/tcp/listen', options, signal)
  }

  /** Serves a directory over HTTP until `signal` is aborted; yields the address, then each request. */
  serve(options: ServeOptions, signal?: AbortSignal): AsyncGenerator<ServeLine> {
    return this.follow('POST', '/serve', options, signal)
  }

  /** A throughput test, or a server for them until `signal` is aborted. */
  iperf(options: IperfOptions, signal?: AbortSignal): AsyncGenerator<IperfLine> {
    return this.follow('POST', '/iperf', options, signal)
  }

  /** Makes remote calls one after the other; a failed call is yielded, not thrown. */
  rpc(
    options: RpcOptions & { serverName?: string | undefined; store?: string | undefined },
    signal?: AbortSignal,
  ): AsyncGenerator<RpcCallLine> {
    const { serverName, store, ...body } = options
    const query = `${new URLSearchParams({ ...(serverName && { serverName }), ...(store && { store }) })}`
    // The route is in src/features/rpc/control-rpc.ts.
    return this.follow('POST', query === '' ? '/rpc' : `/rpc?${query}`, body, signal)
  }

  /** Resolves once the services that the node announces can be found by others. */
  announced(): Promise<{ announced: boolean }> {
    return this.json('GET', '/names/announced')
  }

  /**
   * Returns the state of the node's load balancer.
   * @throws StackError `ERR_NOT_FOUND` if the node is not a load balancer
   */
  farm(): Promise<BalancerStatus> {
    return this.json('GET', '/farm')
  }

  /** Drains, undrains, adds or removes a backend of the node's load balancer, and returns the new state. */
  changeFarm(request: FarmRequest): Promise<BalancerStatus> {
    return this.json('POST', '/farm', request)
  }

  /** Yields a node's streamed response line by line. */
  async *follow<T>(method: string, path: string, body: unknown, signal?: AbortSignal): AsyncGenerator<T> {
    await this.checkAnswers()
    yield* lines<T>(this.path, await this.send(method, path, body, signal), signal)
  }

  /** Turns a request into a channel of another protocol. @internal */
  async upgrade(
    path: string,
    query: Readonly<Record<string, string | number>>,
    protocol: string,
    signal?: AbortSignal,
  ): Promise<{ socket: Duplex; headers: IncomingHttpHeaders }> {
    const search = new URLSearchParams()
    for (const [key, value] of Object.entries(query)) search.set(key, String(value))
    const added = await this.signatureHeaders({ method: 'GET', target: `${path}?${search}`, body: '' })
    return new Promise((resolve, reject) => {
      const outgoing = request({
        ...NO_SERVER_NAME,
        socketPath: this.path,
        path: `${path}?${search}`,
        headers: { connection: 'upgrade', upgrade: protocol, ...added },
        ...(signal === undefined ? {} : { signal }),
      })
      outgoing.on('upgrade', (response, socket, head) => {
        if (head.length > 0) socket.unshift(head)
        resolve({ socket, headers: response.headers })
      })
      outgoing.on('response', response => {
        readResponseText(response).then(text => reject(remoteError(response.statusCode ?? 500, text)), reject)
      })
      outgoing.on('error', error => void connectError(this.path, error).then(reject))
      outgoing.end()
    })
  }

  /** Sends one request and parses the JSON response. @throws StackError from the node; `ERR_TIMED_OUT` on timeout */
  async json<T>(method: string, path: string, body?: unknown, limitMs: number = this.answerMs): Promise<T> {
    const late = AbortSignal.timeout(limitMs)
    const givenUp = new AbortController()
    const giveUp = (): void =>
      void setTimeout(() => givenUp.abort(this.interrupt?.reason), INTERRUPT_GRACE_MS).unref()
    this.interrupt?.addEventListener('abort', giveUp)
    try {
      const ends = AbortSignal.any([late, givenUp.signal])
      const result = JSON.parse(await readResponseText(await this.send(method, path, body, ends))) as T
      this.lastReplyMs = performance.now()
      return result
    } catch (error) {
      givenUp.signal.throwIfAborted()
      if (!late.aborted) throw error
      throw new ClientTimeout('ERR_TIMED_OUT', `the node at ${this.path} does not answer`, {
        cause: error,
        hint:
          'is it paused? "putnext lab status" shows that, "putnext lab fault continue NODE" resumes it. ' +
          'If it is at a breakpoint or in an endless loop of a module, its log names the line, and Ctrl-C, SIGTERM or "putnext lab down" ends it',
      })
    } finally {
      this.interrupt?.removeEventListener('abort', giveUp)
    }
  }

  /** Signs a request if the user is logged in and the node keeps an audit log. */
  private async signatureHeaders(call: ControlCall): Promise<Record<string, string>> {
    // Looked up for each request, since the ticket may change during a long command.
    const paths = existingTicketPaths(this.env)
    if (paths === null) return {}
    const { signedHeaders } = await import('./signing/control-signing.ts')
    return await signedHeaders(this, paths.ticket, call, this.loadDescriber)
  }

  /** @throws StackError from the node; `ERR_NOT_FOUND` if no node is listening */
  private async send(
    method: string,
    path: string,
    body?: unknown,
    signal?: AbortSignal,
  ): Promise<IncomingMessage> {
    if (this.mustCheckRelease && path !== '/status' && path !== RELEASE_PATH) {
      const answer = await this.send('GET', RELEASE_PATH, undefined, signal)
      this.checkRelease((JSON.parse(await readResponseText(answer)) as NodeStatus).version)
    }
    const text = body === undefined ? '' : JSON.stringify(body)
    const added = method === 'POST' ? await this.signatureHeaders({ method, target: path, body: text }) : {}
    return new Promise((resolve, reject) => {
      // Use chunked encoding. After a fixed-length body Node makes an extra empty write, which fails with EPIPE if the
      // node has already closed.
      const length = text === '' ? { 'content-length': 0 } : { 'transfer-encoding': 'chunked' }
      const headers = { 'content-type': 'application/json', ...length, ...added }
      const options = { ...NO_SERVER_NAME, socketPath: this.path, method, path, headers, agent: false }
      const outgoing = request(signal === undefined ? options : { ...options, signal })
      outgoing.on('error', error => void connectError(this.path, error).then(reject))
      outgoing.on('response', response => {
        const status = response.statusCode ?? 500
        if (status < 400) resolve(response)
        else readResponseText(response).then(reported => reject(remoteError(status, reported)), reject)
      })
      outgoing.end(text)
    })
  }
}

function peerName(header: string | string[] | undefined): PeerName {
  const [address = '', port = '0'] = String(header ?? '').split(' ')
  return { address, port: Number(port) }
}

async function connectError(path: string, error: NodeJS.ErrnoException): Promise<Error> {
  if (error.name === 'AbortError') return error
  if (error.code === 'ENOENT' || error.code === 'ECONNREFUSED')
    return new NoSuchNode(`no node listens on ${path}`, {
      cause: error,
      hint:
        (await endHint(path)) ??
        'start it with "putnext node run", "putnext lab up", or in a lab that is up "putnext lab fault start"',
    })
  if (error.code === 'EACCES')
    return new StackError('ERR_ACCESS', `the socket ${path} belongs to another user`, {
      cause: error,
      hint: 'run as the user who started the node',
    })
  if (error.code === 'ECONNRESET' || error.code === 'EPIPE') {
    // A lab's launcher accepts the connection even if its node does not run.
    if (isRemoteNode(path))
      return new StackError(
        'ERR_NOT_FOUND',
        `the node at ${path} does not run, or has closed the connection`,
        {
          cause: error,
          hint: '"putnext lab status" shows its state, and "putnext lab fault start NODE" starts it',
        },
      )
    await sleep(EXIT_WAIT_MS)
    if (!(await isListening(path))) return hangupError(path, error)
    const reason = 'too many commands are using it, or it has no free file descriptors'
    return new StackError('ERR_BUSY', `the node at ${path} is busy: ${reason}`, {
      cause: error,
      hint: 'try again later, stop a long-running command such as capture or serve, or raise "ulimit -n" of the node',
    })
  }
  return new StackError(
    'ERR_HOST',
    `the connection to the node at ${path} was lost (${error.code ?? error.message})`,
    {
      cause: error,
    },
  )
}

function remoteError(status: number, text: string): StackError {
  try {
    return deserializeStackError(JSON.parse(text).error)
  } catch {
    return new StackError('ERR_PROTOCOL', `the node answered with status ${status} and no reason`)
  }
}

async function readResponseText(response: IncomingMessage): Promise<string> {
  response.setEncoding('utf8')
  let text = ''
  for await (const chunk of response) text += chunk as string
  return text
}

/** @throws StackError `ERR_HANGUP` if the node ends in the middle of its answer */
async function* chunks(
  path: string,
  response: IncomingMessage,
  signal?: AbortSignal,
): AsyncGenerator<string> {
  try {
    for await (const chunk of response) yield chunk as string
  } catch (error) {
    // Check the signal first: an abort looks the same as a response that the node cut off.
    signal?.throwIfAborted()
    throw (error as NodeJS.ErrnoException).code === 'ECONNRESET' ? await hangupError(path, error) : error
  }
}

async function hangupError(path: string, cause: unknown): Promise<StackError> {
  return new StackError('ERR_HANGUP', `the node at ${path} has gone: it was stopped, or it crashed`, {
    cause,
    hint:
      (await endHint(path)) ??
      'start it again with "putnext node run", or in a lab with "putnext lab fault start"; its own output shows why it ended',
  })
}

/** Longest line of an answer, in characters. */
const LINE_LENGTH_MAX = 256 * 2 ** 20

/** Yields lines of JSON as they arrive. Throws if a line reports an error. */
async function* lines<T>(path: string, response: IncomingMessage, signal?: AbortSignal): AsyncGenerator<T> {
  response.setEncoding('utf8')
  const splitter = new LineSplitter(LINE_LENGTH_MAX)
  for await (const chunk of chunks(path, response, signal)) {
    for (const line of splitter.lines(chunk)) {
      if (line.startsWith('{"error":')) throw remoteError(500, line)
      yield JSON.parse(line) as T
    }
  }
}
