/** The server's state machine for one test. Pure: takes control bytes and events, and produces bytes and requests. */

import { readParameters, type StreamPlan, type TestParameters } from './parameters.ts'
import {
  CLIENT_TERMINATE,
  ControlBuffer,
  CREATE_STREAMS,
  DISPLAY_RESULTS,
  EXCHANGE_RESULTS,
  IE_RECEIVE_PARAMETERS,
  IE_STREAM_LISTEN,
  IPERF_DONE,
  jsonBytes,
  PARAM_EXCHANGE,
  type Refusal,
  SERVER_TERMINATE,
  sameBytes,
  serverErrorBytes,
  streamNumber,
  TEST_END,
  TEST_RUNNING,
  TEST_START,
} from './protocol.ts'
import { readResults, type SideResults, wireResults } from './results.ts'

/** The interface that a session needs from the owner of the connections. No method may call back into the session. */
export interface SessionHost {
  /** Sends bytes on the control connection. */
  send(bytes: Uint8Array): void
  /** @returns null if it can honour the parameters */
  refusal?(parameters: TestParameters): Refusal | null
  /**
   * Prepares for the test before the client opens connections.
   * @returns null if there is nothing to prepare; else a promise of the reason for failure, or of null on success
   */
  prepare?(parameters: TestParameters): Promise<string | null> | null
  /** Starts the data flow, once all connections are established. */
  begin(parameters: TestParameters): void
  /** Ends the test: stops sending and counting. @returns the measurements */
  measure(): SideResults
  /** @returns the server's own report, if the client asked for it */
  output?(own: SideResults, remote: SideResults): string | undefined
  /** Called last. `remote` holds the other side's measurements; null if the test did not get that far. */
  over(outcome: SessionOutcome): void
}

export type SessionOutcome =
  | { readonly kind: 'done'; readonly own: SideResults; readonly remote: SideResults }
  | { readonly kind: 'failed'; readonly reason: string }

type ServerState = 'parameters' | 'preparing' | 'streams' | 'running' | 'results' | 'display' | 'over'

export class ServerSession {
  state: ServerState = 'parameters'
  parameters: TestParameters | null = null
  private readonly host: SessionHost
  private readonly cookie: Uint8Array
  private readonly input = new ControlBuffer()
  private streamsJoined = 0
  private own: SideResults | null = null

  /** @param cookie - what the control connection began with */
  constructor(host: SessionHost, cookie: Uint8Array) {
    this.host = host
    this.cookie = cookie
  }

  begin(): void {
    this.host.send(Uint8Array.of(PARAM_EXCHANGE))
  }

  /** Total number of connections in the test. */
  get streamsWanted(): number {
    const { parameters } = this
    return parameters === null ? 0 : parameters.parallel * (parameters.direction === 'both' ? 2 : 1)
  }

  /**
   * Handles a new connection that began with `cookie`.
   * @returns its role in the test; null if it does not belong to the test
   */
  join(cookie: Uint8Array): StreamPlan | null {
    return sameBytes(cookie, this.cookie) ? this.joinDatagrams() : null
  }

  /** Like {@link join}, for a UDP stream, which has no cookie. */
  joinDatagrams(): StreamPlan | null {
    const { parameters } = this
    if (parameters === null || this.state !== 'streams' || this.streamsJoined >= this.streamsWanted)
      return null
    const index = this.streamsJoined++
    const { direction, parallel } = parameters
    // In a bidirectional test, the streams on which the client sends connect first.
    const sending = direction === 'reverse' || (direction === 'both' && index >= parallel)
    return { number: streamNumber(index), sending }
  }

  /** A stream that {@link join} admitted is ready; the last one starts the test. */
  joined(): void {
    const { parameters } = this
    if (parameters === null || this.state !== 'streams' || this.streamsJoined < this.streamsWanted) return
    this.state = 'running'
    this.host.send(Uint8Array.of(TEST_START))
    this.host.send(Uint8Array.of(TEST_RUNNING))
    this.host.begin(parameters)
  }

  /** Handles bytes received on the control connection. */
  controlIn(bytes: Uint8Array): void {
    this.input.add(bytes)
    while (this.state !== 'over' && this.step());
  }

  /** The control connection ended or broke. */
  controlEnded(): void {
    if (this.state !== 'over') this.fail('the client closed the control connection')
  }

  /** A connection of the test broke. */
  streamFailed(reason: string): void {
    if (this.state === 'streams' || this.state === 'running') this.fail(reason)
  }

  /** Terminates the test from this side. */
  terminate(reason: string): void {
    if (this.state === 'over') return
    this.host.send(Uint8Array.of(SERVER_TERMINATE))
    this.fail(reason)
  }

  /** @returns whether something was taken from the intake */
  private step(): boolean {
    if (this.state === 'parameters') return this.takeParameters()
    if (this.state === 'results') return this.takeResults()
    if (this.state === 'preparing') return false
    const state = this.input.state()
    if (state === null) return false
    if (state === CLIENT_TERMINATE) this.fail('the client ended the test')
    else if (state === TEST_END && this.state === 'running') this.endTest()
    else if (state === IPERF_DONE && this.state === 'display') this.done()
    else this.fail(`the client sent state ${state}, which is not expected here`)
    return true
  }

  private takeParameters(): boolean {
    const document = this.input.json()
    if (document === null) return false
    const read = document === 'invalid' ? null : readParameters(document.value)
    if (read?.kind === 'parameters') this.prepare(read.parameters)
    else
      this.refuse(
        read ?? { code: IE_RECEIVE_PARAMETERS, reason: 'the parameters of the client are not JSON' },
      )
    return true
  }

  private prepare(parameters: TestParameters): void {
    const refusal = this.host.refusal?.(parameters) ?? null
    if (refusal !== null) return this.refuse(refusal)
    this.parameters = parameters
    this.state = 'preparing'
    const prepared = this.host.prepare?.(parameters) ?? null
    if (prepared === null) this.prepared(null)
    else void prepared.then(reason => this.prepared(reason))
  }

  private refuse({ code, reason }: Refusal): void {
    this.host.send(serverErrorBytes(code))
    this.fail(reason)
  }

  private prepared(reason: string | null): void {
    if (this.state !== 'preparing') return
    if (reason !== null) return this.refuse({ code: IE_STREAM_LISTEN, reason })
    this.state = 'streams'
    this.host.send(Uint8Array.of(CREATE_STREAMS))
    // Process the input that arrived in the meantime.
    this.controlIn(new Uint8Array(0))
  }

  private endTest(): void {
    this.own = this.host.measure()
    this.state = 'results'
    this.host.send(Uint8Array.of(EXCHANGE_RESULTS))
  }

  private takeResults(): boolean {
    const document = this.input.json()
    if (document === null) return false
    const remote = document === 'invalid' ? null : readResults(document.value)
    if (remote === null) {
      this.fail('the results of the client are malformed')
      return true
    }
    this.remote = remote
    const own = this.own!
    const output = this.host.output?.(own, remote)
    this.host.send(jsonBytes(wireResults(output === undefined ? own : { ...own, output })))
    this.host.send(Uint8Array.of(DISPLAY_RESULTS))
    this.state = 'display'
    return true
  }

  private remote: SideResults | null = null

  private done(): void {
    this.state = 'over'
    this.host.over({ kind: 'done', own: this.own!, remote: this.remote! })
  }

  private fail(reason: string): void {
    const complete = this.state === 'display'
    // Some clients disconnect without notice once they have the results.
    if (complete) return this.done()
    this.state = 'over'
    this.host.over({ kind: 'failed', reason })
  }
}
