/** The public API of a client of one server. The engine does the work. */
import { StackError } from '../../../stack/base/errors.ts'
import { keepaliveOf, type SocketHost } from '../../../stack/socket/host.ts'
import { trustFor } from '../../../stack/socket/trusted.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { RpcError, refused } from '../outcome.ts'
import { MetricsTable } from '../procedure-metrics.ts'
import type { RpcCaller, RpcCallOptions, RpcProcedure } from '../stub-types.ts'
import { CLIENT_PROCEDURE_COUNTERS, type ClientCall } from './call.ts'
import type { ChannelSource } from './connection.ts'
import { BLOCKING_MAX, FREE } from './core.ts'
import { ClientEngine, type LookupKind } from './engine.ts'
import {
  type AtMostOnce,
  type ClientSettings,
  clientSettings,
  durationOption,
  type RpcClientOptions,
  type RpcConnectOptions,
  type WithSessionNeeds,
} from './options.ts'
import { channelSource, isAddress } from './source.ts'
import { ClientTracer } from './tracer.ts'

/**
 * An ONC RPC client for one server. Create it with {@link RpcClient.connect} and pass it to a generated stub, as in
 * `new CalcV1Client(client)`. It keeps the program running until {@link close} is called or `await using` ends.
 *
 * A remote call can fail in a way that leaves unknown whether it took effect. {@link RpcError} describes the three
 * outcomes. To retry safely, mark the procedure `@idempotent` or set the option `atMostOnce`.
 *
 * A client stays usable until you close it. It resolves the server's name again, calls `lookup`, and opens a new
 * connection or UDP socket in these cases:
 * - The connection was closed or reset.
 * - Calls time out, the server has sent nothing for 5 s, and it does not answer a probe within 5 s. Over TCP, this time
 *   doubles up to 40 s while new connections stay silent too.
 * - `trust` refuses calls on a connection that is 5 s old, and on which none has succeeded.
 * - The server was found by name or `lookup`, lacks the client's `program` and `version`, and the connection is 5 s
 *   old.
 *
 * In the last three cases, calls that were already sent stay on the old connection until they end. Over TCP, new calls
 * wait for them, so that the order is kept. They overtake only calls that are `@idempotent`, have `stepsAside`, or have
 * already failed. A slow procedure causes no reconnection, unless the server reads no calls meanwhile.
 */
export class RpcClient implements RpcCaller {
  /** Counters and latencies of each procedure that was called. */
  readonly procedures = new MetricsTable(CLIENT_PROCEDURE_COUNTERS)
  /** The host's runtime. */
  readonly runtime: Runtime
  private readonly engine: ClientEngine
  private readonly settings: ClientSettings
  private readonly host: SocketHost
  /** The server's expected address, for error messages; empty if unknown. */
  private readonly serverAddress: string
  private holdsRef = false

  private constructor(
    host: SocketHost,
    source: ChannelSource,
    options: RpcClientOptions,
    isStream: boolean,
    lookupKind: LookupKind,
    endpoint: string,
  ) {
    const { runtime } = host
    const tracer = options.trace === undefined ? null : new ClientTracer(options.trace)
    this.host = host
    this.serverAddress = endpoint
    this.runtime = runtime
    this.settings = clientSettings(options)
    this.engine = new ClientEngine(
      runtime,
      source,
      this.settings,
      isStream,
      lookupKind,
      options.decoder,
      tracer,
    )
    this.ref()
  }

  /**
   * Creates a TCP or UDP client on the host's stack.
   * @returns once connected, with a session if one is wanted; immediately with `lazy`
   * @throws StackError `ERR_BAD_ARGUMENT`
   * @throws RpcError if connecting fails (`refused`), or the session request fails
   */
  static async connect<A extends AtMostOnce = false, P = never, V = never>(
    host: SocketHost,
    given: WithSessionNeeds<RpcConnectOptions, A, P, V>,
  ): Promise<RpcClient> {
    // Datagrams cannot have TLS.
    const needsTcp = given.transport === 'udp' && trustFor(host.runtime, given.address) !== null
    const options: RpcConnectOptions = needsTcp ? { ...given, transport: 'tcp' } : given
    const source = channelSource(host, options)
    const client = new RpcClient(
      host,
      source,
      options,
      options.transport === 'tcp',
      options.port === undefined ? 'port' : isAddress(host, options.address) ? 'nothing' : 'name',
      options.port === undefined ? options.address : `${options.address} port ${options.port}`,
    )
    if (options.lazy !== true) await client.ready()
    return client
  }

  /**
   * A client over channels from the given source; none is opened before the first call, or {@link ready}.
   * @param isStream - the kind of the channels: see {@link RpcChannel.isStream}
   * @internal
   */
  static over(
    host: SocketHost,
    source: ChannelSource,
    isStream: boolean,
    options: RpcClientOptions = {},
  ): RpcClient {
    return new RpcClient(host, source, options, isStream, 'nothing', source.place ?? '')
  }

  /** Whether calls run at most once: `atMostOnce` was set and the server granted a session. */
  get isAtMostOnce(): boolean {
    return this.engine.session.isBound
  }

  /** Address and port of the server, for display. */
  get peer(): string {
    return this.engine.peer
  }

  /** Calls that have not ended. */
  get outstanding(): number {
    return this.engine.core.outstanding
  }

  /** True after {@link close}, or after `connect` failed. */
  get isClosed(): boolean {
    return this.engine.isClosed
  }

  /** Counters across all procedures; see `CLIENT_COUNTERS`. */
  get counters(): ClientEngine['counters'] {
    return this.engine.counters
  }

  /**
   * Connects, and obtains a session if one is wanted.
   * @throws RpcError if the first attempt fails, `refused` if there is no connection; the client is closed then
   */
  async ready(): Promise<void> {
    if (this.engine.isClosed) throw notSentError('connect', closedError())
    try {
      await new Promise<void>((resolve, reject) => this.engine.whenReady({ resolve, reject }))
    } catch (error) {
      this.close()
      if (error instanceof RpcError || !(error instanceof StackError)) throw error
      const at = this.serverAddress === '' ? '' : ` at ${this.serverAddress}`
      const reason = { server: `cannot be reached${at}`, detail: error.message, isUnreachable: true } as const
      throw refused(error.code, 'connect', reason, error)
    }
  }

  /**
   * Calls a procedure.
   * @param argument - encoded before the promise is returned, so it may be changed afterwards (except memory lent by an
   * `XdrOpaque`)
   * @returns the result; the caller must free any views (`XdrOpaque`) in it
   * @throws RpcError (as a rejection); its `outcome` says whether the call may have run
   */
  call<A, R>(procedure: RpcProcedure<A, R>, argument: A, options?: RpcCallOptions): Promise<R> {
    const { engine, runtime } = this
    const metrics = this.procedures.of(procedure)
    metrics.counters.calls++
    runtime.refresh()
    let call: ClientCall | null = null
    try {
      if (engine.isClosed) throw closedError()
      const signal = options?.signal
      if (signal?.aborted === true) throw cancelledError(signal)
      const { timeoutMs, stepsAside = false } = options ?? NO_OPTIONS
      const timeoutUs =
        timeoutMs === undefined ? this.settings.timeoutUs : durationOption('timeoutMs', timeoutMs, 0)
      call = engine.core.begin(runtime.recent[0]!, timeoutUs, false, stepsAside)
      if (call === null) throw this.busyError(stepsAside)
      call.procedure = procedure as unknown as ClientCall['procedure']
      call.metrics = metrics
      engine.sender.encode(call, argument)
      if (signal !== undefined) {
        // A getter in the encoded argument may have aborted the signal.
        if (signal.aborted) throw cancelledError(signal)
        engine.signals.add(call, signal)
      }
    } catch (error) {
      const failure = notSentError(procedure.name, error)
      if (call === null) metrics.counters.refused++
      else if (call.state !== FREE) engine.fail(call, failure)
      // Calls that a codec made before it failed are still waiting to be sent.
      if (call !== null && !engine.isClosed) engine.submit()
      return Promise.reject(failure)
    }
    const promise = createPromise<R>(call)
    engine.submit()
    return promise
  }

  private busyError(isBlocking: boolean): StackError {
    this.engine.counters.busy++
    const { maxInFlight, maxWaiting } = this.settings
    const max = isBlocking ? BLOCKING_MAX : maxInFlight + maxWaiting
    return new StackError('ERR_BUSY', `${max} calls are outstanding`)
  }

  /** Keeps the program running, until {@link close}: the default. */
  ref(): void {
    if (this.holdsRef || this.isClosed) return
    this.holdsRef = true
    keepaliveOf(this.host)?.ref()
  }

  /** Lets the program exit although the client is open. */
  unref(): void {
    if (!this.holdsRef) return
    this.holdsRef = false
    keepaliveOf(this.host)?.unref()
  }

  /** Closes the client. Sent calls end as `unknown`, queued calls as `refused`. Idempotent. */
  close(): void {
    this.engine.close()
    this.unref()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }
}

const NO_OPTIONS: RpcCallOptions = {}

/**
 * Creates a call's promise. The executor is a closure because that gets inlined: 10% cheaper than a shared executor
 * that stores `resolve` and `reject` in variables.
 */
function createPromise<R>(call: ClientCall): Promise<R> {
  return new Promise<R>((resolve, reject) => {
    call.resolve = resolve as (value: unknown) => void
    call.reject = reject
  })
}

function closedError(): StackError {
  return new StackError('ERR_STREAM_CLOSED', 'the client was closed', {
    hint: 'make another one; and where "await using" closes it, await the call before its block ends',
  })
}

function cancelledError(signal: AbortSignal): StackError {
  return new StackError('ERR_CONN_ABORTED', 'the caller cancelled it', { cause: signal.reason })
}

/** The error for a call that was never sent, because of the caller's mistake or because it could not be made. */
function notSentError(procedure: string, error: unknown): RpcError {
  const code = error instanceof StackError ? error.code : 'ERR_BAD_ARGUMENT'
  const reason = error instanceof Error ? error.message : String(error)
  return refused(code, procedure, reason, error)
}
