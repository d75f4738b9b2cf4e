/** Runs a test against a server. */
import { StackError } from '../../../stack/base/errors.ts'
import { milliseconds } from '../../../stack/base/time.ts'
import type { BulkConnection, BulkNetwork, BulkSettings } from './bulk.ts'
import { type ClientHost, IperfClientSession } from './client-session.ts'
import { ControlLink } from './control-link.ts'
import { DatagramConnection } from './datagram-connection.ts'
import type { LineReporter } from './lines.ts'
import { type StreamPlan, settingsInUse, type TestParameters } from './parameters.ts'
import { makeCookie, streamNumber } from './protocol.ts'
import { endLine } from './report.ts'
import type { SideResults } from './results.ts'
import type { SessionOutcome } from './server-session.ts'
import { Traffic, type TrafficStream } from './traffic.ts'

export interface ClientOptions {
  readonly network: BulkNetwork
  /** An IP address. */
  readonly address: string
  readonly port: number
  readonly parameters: TestParameters
  readonly intervalSeconds: number
  /** Timeout for the server's reply in each step, in ms. */
  readonly timeoutMs: number
  readonly report: LineReporter
}

/**
 * Runs one test to its end.
 * @param signal - ends it early; the measurements so far are reported as the last interval
 * @throws StackError the error from connecting; `ERR_PROTOCOL` if the server refused or misbehaved
 */
export function runClient(options: ClientOptions, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const run = new ClientRun(options, error => {
      signal.removeEventListener('abort', stop)
      if (error === null) resolve()
      else reject(error)
    })
    const stop = (): void => run.stop()
    signal.addEventListener('abort', stop)
    if (signal.aborted) run.stop()
  })
}

class ClientRun implements ClientHost {
  private readonly options: ClientOptions
  private readonly finish: (error: Error | null) => void
  private readonly session: IperfClientSession
  private readonly cookie: Uint8Array
  private readonly settings: BulkSettings
  private readonly control: BulkConnection
  private segmentBytes: number | null = null
  private link: ControlLink | null = null
  private readonly streams: TrafficStream[] = []
  private traffic: Traffic | null = null
  /** Cancels the current timeout; null if none is running. */
  private cancelTimeout: (() => void) | null = null
  private stopped = false
  private connectError: Error | null = null

  constructor(options: ClientOptions, finish: (error: Error | null) => void) {
    this.options = options
    this.finish = finish
    const { network, parameters } = options
    const refusal = network.refusal?.(settingsInUse(parameters), false)
    if (refusal) throw new StackError('ERR_BAD_ARGUMENT', refusal.reason)
    this.settings = parameters
    this.cookie = makeCookie(network.random(64))
    this.session = new IperfClientSession(this, this.cookie, parameters)
    // The control connection names the congestion control too, so an unknown one is refused before the test.
    this.control = this.connect(
      { congestion: parameters.congestion, noDelay: true, maxSegment: 0, windowBytes: 0 },
      () => {
        this.link = new ControlLink(
          this.control,
          bytes => {
            this.armTimeout(`no answer in state "${this.session.state}"`)
            this.session.controlIn(bytes)
          },
          () => this.session.controlEnded(),
        )
        this.segmentBytes = this.control.segmentBytes?.() ?? null
        this.session.begin(this.segmentBytes)
      },
    )
    this.armTimeout('no connection')
  }

  private connect(settings: BulkSettings, onConnect: () => void): BulkConnection {
    const { network, address, port } = this.options
    const connection = network.connect(address, port, settings)
    connection.onConnect = onConnect
    connection.onClosed = error => {
      this.connectError = error
      this.session.controlEnded()
    }
    return connection
  }

  // ---- what the session asks for

  send(bytes: Uint8Array): void {
    this.link?.send(bytes)
  }

  openStreams(): void {
    const { parallel, direction } = this.options.parameters
    const plans: StreamPlan[] = Array.from({ length: parallel * (direction === 'both' ? 2 : 1) }, (_, i) => ({
      number: streamNumber(i),
      sending: direction === 'forward' || (direction === 'both' && i < parallel),
    }))
    this.openNext(plans)
  }

  /** Opens the streams one at a time, since the server assigns their roles in order of arrival. */
  private openNext(plans: readonly StreamPlan[]): void {
    const plan = plans[this.streams.length]
    if (plan === undefined) return this.session.connected()
    try {
      const next = (): void => this.openNext(plans)
      const connection =
        this.options.parameters.protocol === 'udp' ? this.openUdpStream(next) : this.openTcpStream(next)
      this.streams.push({ ...plan, connection })
    } catch (error) {
      this.connectError = error as Error
      this.session.streamFailed((error as Error).message)
    }
  }

  private openTcpStream(onConnect: () => void): BulkConnection {
    const connection = this.connect(this.settings, () => {
      connection.write(this.cookie)
      onConnect()
    })
    return connection
  }

  private openUdpStream(onConnect: () => void): BulkConnection {
    const { network, address, port, parameters } = this.options
    const connection = new DatagramConnection(
      network.openDatagrams(address, port, parameters.trafficClass, 0, parameters.windowBytes),
      network.time,
      parameters.wideCounters,
    )
    connection.onConnect = onConnect
    connection.onClosed = error => this.session.streamFailed(error?.message ?? 'UDP ended')
    // Defer the hello until the stream has been added to the list.
    network.time.after(milliseconds(0), () => connection.sendHello())
    return connection
  }

  begin(parameters: TestParameters): void {
    const { network, intervalSeconds, report } = this.options
    this.disarmTimeout()
    this.traffic = new Traffic({
      parameters,
      segmentBytes: this.segmentBytes,
      streams: this.streams,
      network,
      intervalSeconds,
      report,
      onUsedUp: () => {
        this.session.endTest()
        this.armTimeout('no results')
      },
      onFailed: reason => this.session.streamFailed(reason),
    })
    this.traffic.begin()
  }

  measure(): SideResults {
    return this.traffic!.measure()
  }

  over(outcome: SessionOutcome): void {
    this.disarmTimeout()
    if (this.traffic !== null) {
      this.traffic.measure()
      this.traffic.close()
    } else for (const { connection } of this.streams) connection.abort()
    if (this.link === null) this.control.abort()
    else this.link.close()
    if (outcome.kind === 'done') {
      this.options.report(endLine(this.streams, outcome.own, outcome.remote))
      return this.finish(null)
    }
    if (this.stopped) return this.finish(null)
    this.finish(this.failure(outcome.reason))
  }

  private failure(reason: string): StackError {
    const { connectError: cause } = this
    const { address, port } = this.options
    const code = cause === null ? 'ERR_PROTOCOL' : cause instanceof StackError ? cause.code : 'ERR_HOST'
    return new StackError(code, `${address} port ${port}: ${cause?.message ?? reason}`, {
      cause,
      hint: 'is an iperf3 server running there, and no test? "iperf3 -s", or "putnext iperf NODE -s"',
    })
  }

  /** Stops the test at the user's request. */
  stop(): void {
    this.stopped = true
    this.session.terminate('interrupted')
  }

  private armTimeout(description: string): void {
    this.disarmTimeout()
    const { timeoutMs, network } = this.options
    if (this.session.state === 'running' || this.session.state === 'over') return
    this.cancelTimeout = network.time.after(milliseconds(timeoutMs), () => {
      this.connectError ??= new StackError('ERR_TIMED_OUT', `${description} in ${timeoutMs} ms`)
      this.session.terminate('timeout')
    })
  }

  private disarmTimeout(): void {
    this.cancelTimeout?.()
    this.cancelTimeout = null
  }
}
