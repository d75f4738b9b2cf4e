/** Serves tests to any client, one at a time. */

import { after, type Instant, milliseconds, seconds } from '../../../stack/base/time.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { type LimitReporter, ServiceLimit } from '../service-limit.ts'
import type {
  BulkConnection,
  BulkListener,
  BulkNetwork,
  BulkTime,
  DatagramFlow,
  DatagramListener,
} from './bulk.ts'
import { ControlLink } from './control-link.ts'
import { DatagramConnection } from './datagram-connection.ts'
import type { LineReporter } from './lines.ts'
import { settingsInUse, type TestParameters } from './parameters.ts'
import { ACCESS_DENIED, COOKIE_BYTES, type Refusal } from './protocol.ts'
import { endLine } from './report.ts'
import type { SideResults } from './results.ts'
import { ServerOutput } from './server-output.ts'
import { ServerSession, type SessionHost, type SessionOutcome } from './server-session.ts'
import { Traffic, type TrafficStream } from './traffic.ts'

/** Maximum connections that have not sent their cookie yet. */
const HANDSHAKES_MAX = 256
/** Timeout for each of a client's steps in a test. */
const STEP_TIMEOUT = seconds(15)
/** Maximum idle time once a test's duration is over. For a test limited by bytes, it applies throughout. */
const GRACE = seconds(30)
const STALL = seconds(120)
const POLL_INTERVAL = seconds(1)

export interface IperfServerOptions {
  readonly network: BulkNetwork
  readonly port: number
  readonly address?: string
  readonly intervalSeconds: number
  /** Whether to close after one test. */
  readonly once?: boolean
  readonly report: LineReporter
  /** Called when too many connections have not sent their cookie. */
  readonly reportLimit?: LimitReporter
  /** Called when the server has closed. */
  readonly onClosed?: () => void
}

/** The server of each stack that runs the service `iperf`. */
export const iperfServices = new WeakMap<Runtime, IperfServer>()

export class IperfServer {
  readonly address: string
  readonly port: number
  private readonly options: IperfServerOptions
  private readonly listener: BulkListener
  /** Connections that have not sent their cookie, each with a function that cancels its timeout. */
  private readonly handshakes = new Map<BulkConnection, () => void>()
  private readonly limit: ServiceLimit
  private tests = 0
  private busy = 0
  private test: ServedTest | null = null
  private borrower: BulkListener | null = null
  private closed = false

  private constructor(options: IperfServerOptions, listener: BulkListener) {
    this.options = options
    this.listener = listener
    this.address = listener.address
    this.port = listener.port
    const text = `${HANDSHAKES_MAX} connections to port ${this.port} have not identified themselves (the limit); new ones are reset`
    const { time } = options.network
    this.limit = new ServiceLimit(
      options.reportLimit ?? (() => {}),
      'iperf.full',
      text,
      () => time.now() / 1_000,
    )
    listener.onConnection = connection => {
      if (this.borrower?.onConnection) this.borrower.onConnection(connection)
      else this.awaitCookie(connection)
    }
    options.report({ kind: 'listening', address: this.address, port: this.port })
  }

  /** @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_BAD_ADDRESS` */
  static async start(options: IperfServerOptions): Promise<IperfServer> {
    return new IperfServer(options, await options.network.listen(options.port, options.address))
  }

  /**
   * Counts of tests started, clients refused because another test was running, and connections refused at the limit.
   */
  get counters(): Readonly<Record<'iperf-tests' | 'iperf-refused-busy' | 'iperf-refused-full', number>> {
    return {
      'iperf-tests': this.tests,
      'iperf-refused-busy': this.busy,
      'iperf-refused-full': this.limit.refused,
    }
  }

  /**
   * Lends the port to a lab's sink until the result is closed. That counts as a test, and the server is busy meanwhile.
   * @returns null if it is busy already
   */
  lend(): BulkListener | null {
    if (this.test !== null || this.borrower !== null) return null
    const lent: BulkListener = {
      address: this.address,
      port: this.port,
      onConnection: null,
      refuse: connection => this.refuseBusy(connection),
      close: () => {
        if (this.borrower === lent) this.borrower = null
      },
    }
    this.tests++
    this.borrower = lent
    return lent
  }

  private awaitCookie(connection: BulkConnection): void {
    if (this.handshakes.size >= HANDSHAKES_MAX) {
      this.limit.refuse()
      return connection.abort()
    }
    const drop = (): void => {
      this.endHandshake(connection)
      connection.abort()
    }
    this.handshakes.set(connection, this.options.network.time.after(STEP_TIMEOUT, drop))
    const cookie = new Uint8Array(COOKIE_BYTES)
    let size = 0
    connection.onEnd = drop
    connection.onClosed = drop
    connection.onReadable = () => {
      size += connection.fill(cookie, size, COOKIE_BYTES - size)
      if (size < COOKIE_BYTES) return
      this.endHandshake(connection)
      connection.onReadable = null
      connection.onEnd = null
      connection.onClosed = null
      this.onCookie(connection, cookie)
    }
  }

  private endHandshake(connection: BulkConnection): void {
    this.handshakes.get(connection)?.()
    this.handshakes.delete(connection)
  }

  /**
   * Handles a connection that has sent its cookie. The first becomes the control connection; later ones join its test
   * or are refused.
   */
  private onCookie(connection: BulkConnection, cookie: Uint8Array): void {
    if (this.test?.join(connection, cookie) === true) return
    if (this.test === null && this.borrower === null && !this.closed) {
      this.tests++
      this.test = new ServedTest(this.options, connection, cookie, () => {
        this.test = null
        if (this.options.once === true) this.close()
      })
      return
    }
    this.refuseBusy(connection)
  }

  private refuseBusy(connection: BulkConnection): void {
    this.busy++
    connection.drain()
    try {
      connection.write(Uint8Array.of(ACCESS_DENIED))
    } catch {
      // The connection has already closed.
    }
    connection.close()
  }

  /** Stops listening, and ends the running test. Idempotent. */
  close(): void {
    if (this.closed) return
    this.closed = true
    this.listener.close()
    for (const connection of [...this.handshakes.keys()]) {
      this.endHandshake(connection)
      connection.abort()
    }
    this.test?.terminate('the server ends')
    this.options.onClosed?.()
  }
}

class ServedTest implements SessionHost {
  private readonly options: IperfServerOptions
  private readonly session: ServerSession
  private readonly link: ControlLink
  private readonly streams: TrafficStream[] = []
  private traffic: Traffic | null = null
  private serverOutput: ServerOutput | null = null
  private datagrams: DatagramListener | null = null
  private readonly onEnd: () => void
  private readonly time: BulkTime
  /** Cancels the next timeout check. */
  private cancelPoll: () => void
  /** When the current step has to be done; null while data flows. */
  private deadline: Instant | null

  constructor(options: IperfServerOptions, control: BulkConnection, cookie: Uint8Array, onEnd: () => void) {
    this.options = options
    this.onEnd = onEnd
    this.time = options.network.time
    this.deadline = after(this.time.now(), STEP_TIMEOUT)
    this.cancelPoll = this.time.after(POLL_INTERVAL, () => this.poll())
    options.report({ kind: 'accepted', ...control.remote })
    // Nagle's algorithm would hold back TEST_RUNNING, which starts the client's clock.
    options.network.apply(control, { noDelay: true, maxSegment: 0, windowBytes: 0 })
    this.session = new ServerSession(this, cookie)
    this.link = new ControlLink(
      control,
      bytes => {
        if (this.deadline !== null) this.deadline = after(this.time.now(), STEP_TIMEOUT)
        this.session.controlIn(bytes)
      },
      () => this.session.controlEnded(),
    )
    this.session.begin()
  }

  /** @returns false if the connection does not belong to this test */
  join(connection: BulkConnection, cookie: Uint8Array): boolean {
    const plan = this.session.join(cookie)
    if (plan === null) return false
    this.options.network.apply(connection, this.session.parameters!)
    connection.onClosed = error =>
      this.session.streamFailed(`stream ${plan.number}: ${error?.message ?? 'the client closed it'}`)
    this.streams.push({ ...plan, connection })
    this.session.joined()
    return true
  }

  send(bytes: Uint8Array): void {
    this.link.send(bytes)
  }

  refusal(parameters: TestParameters): Refusal | null {
    return (
      this.options.network.refusal?.(settingsInUse(parameters), parameters.direction !== 'forward') ?? null
    )
  }

  /** Opens the UDP port for a UDP test. The port must be open before the client is asked to continue. */
  prepare(parameters: TestParameters): Promise<string | null> | null {
    if (parameters.protocol === 'tcp') return null
    const { network, port, address } = this.options
    return network.listenDatagrams(port, address, parameters.trafficClass, parameters.windowBytes).then(
      listener => {
        this.datagrams = listener
        if (this.session.state === 'over') listener.close()
        listener.onFlow = flow => this.joinFlow(flow, parameters.wideCounters)
        return null
      },
      (error: Error) => error.message,
    )
  }

  private joinFlow(flow: DatagramFlow, wide: boolean): boolean {
    const plan = this.session.joinDatagrams()
    if (plan === null) return false
    this.streams.push({ ...plan, connection: new DatagramConnection(flow, this.time, wide) })
    // Defer, so that the stream's first datagram is answered before the test begins.
    this.time.after(milliseconds(0), () => this.session.joined())
    return true
  }

  begin(parameters: TestParameters): void {
    const { network, intervalSeconds, report } = this.options
    this.deadline = null
    if (parameters.wantsServerOutput) this.serverOutput = new ServerOutput()
    this.traffic = new Traffic({
      parameters,
      streams: this.streams,
      network,
      intervalSeconds,
      report: line => {
        this.serverOutput?.add(line)
        report(line)
      },
      onUsedUp: null,
      onFailed: reason => this.session.streamFailed(reason),
    })
    this.traffic.begin()
  }

  measure(): SideResults {
    this.deadline = after(this.time.now(), STEP_TIMEOUT)
    return this.traffic!.measure()
  }

  output(own: SideResults, remote: SideResults): string | undefined {
    return this.serverOutput?.finish(endLine(this.streams, own, remote))
  }

  over(outcome: SessionOutcome): void {
    this.cancelPoll()
    if (this.traffic !== null) {
      this.traffic.measure()
      this.traffic.close()
    } else for (const { connection } of this.streams) connection.abort()
    this.datagrams?.close()
    this.link.close()
    if (outcome.kind === 'done') this.options.report(endLine(this.streams, outcome.own, outcome.remote))
    else this.options.report({ kind: 'failed', reason: outcome.reason })
    this.onEnd()
  }

  terminate(reason: string): void {
    this.session.terminate(reason)
  }

  /** Checks for timeouts, so that a hung client cannot lock others out forever. */
  private poll(): void {
    this.cancelPoll = this.time.after(POLL_INTERVAL, () => this.poll())
    const now = this.time.now()
    if (this.deadline !== null) {
      if (now > this.deadline) this.terminate('the client does not go on')
      return
    }
    const { seconds: wanted, omitSeconds } = this.session.parameters!
    const { progressAt, beganAt } = this.traffic!
    if (now > after(progressAt, STALL)) this.terminate('no data is moving any more')
    else if (wanted > 0 && now > after(after(beganAt, seconds(wanted + omitSeconds)), GRACE))
      this.terminate('the client does not end the test')
  }
}
