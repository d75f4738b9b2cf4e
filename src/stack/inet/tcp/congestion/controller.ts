/** Runs the congestion control of one connection. The control sees only copies, and CUBIC replaces it if it fails. */

import { withoutOptions } from '../../../base/named-options.ts'
import {
  errorLocation,
  isPromise,
  resultError,
  thrownMessage,
  withLocation,
} from '../../../base/user-code.ts'
import { HookRunner } from '../../../checks/runner.ts'
import type {
  AckSample,
  CongestionCause,
  CongestionControl,
  CongestionEvent,
  CongestionFlow,
} from '../../../transport/congestion/control.ts'
import { findControl, needsEcn, parseControlOptions } from '../../../transport/congestion/controls.ts'
import { isCongestionControl } from '../../../transport/congestion/define.ts'
import { formatSocketName } from '../../../transport/names.ts'
import { localName, remoteName } from '../names.ts'
import type { AckResult } from '../recover/ack-result.ts'
import { pipe } from '../recover/pipe.ts'
import {
  CA_CWR,
  CA_RECOVERY,
  type CongestionHook,
  type Flight,
  type FlightController,
} from '../send/flight.ts'
import { F_SACK, F_YOUNG, T_PACE, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { RateSampler } from './rate.ts'

/** Upper limit of the congestion window in bytes. Larger than any of our buffers, yet safe for arithmetic. */
export const CWND_MAX = 1 << 30
/** A lower pacing rate, in bytes per second, counts as a stall. */
const RATE_MIN = 100
/** Least time between events about faults, since one control serves many connections. */
const FAULT_EVENT_US = 1_000_000
const FAULT_TEXT_MAX = 200

class Controller implements FlightController {
  readonly control: CongestionControl
  readonly rate: RateSampler | null
  pacingRate = 0
  dueUs = 0
  isPacingLimited = false
  protected readonly tcp: Tcp
  protected readonly tcb: Tcb
  protected readonly flow: { -readonly [Key in keyof CongestionFlow]: CongestionFlow[Key] }
  private isRecovering = false

  constructor(tcp: Tcp, tcb: Tcb, control: CongestionControl, options: object) {
    this.tcp = tcp
    this.tcb = tcb
    this.control = control
    this.rate = control.ack || control.lost ? new RateSampler() : null
    this.flow = {
      state: undefined,
      options,
      cwnd: 0,
      ssthresh: 0,
      pacingRate: 0,
      wMax: 0,
      nowUs: 0,
      mss: 0,
      srttUs: 0,
      minRttUs: 0,
      inFlight: 0,
      delivered: 0,
      lost: 0,
      inRecovery: false,
      isCwndLimited: false,
      hasSack: (tcb.flags & F_SACK) !== 0,
      markAppLimited: () => this.markAppLimited(),
      random: () => (tcp.random.int32() >>> 0) / 2 ** 32,
    }
  }

  call(
    hook: CongestionHook,
    argument: number | CongestionEvent | AckResult,
    cause?: CongestionCause,
  ): boolean {
    const { tcb, control, flow, rate } = this
    try {
      if (hook === 'ack') this.sampleAck(argument as AckResult)
      else if (hook === 'lost')
        rate!.sampleLoss(argument as number, tcb.flight!.board.bytes(argument as number))
      this.fill(tcb.flight!)
      let result: unknown
      if (hook === 'grow') result = control.grow?.(flow, argument as number)
      else if (hook === 'ack') result = control.ack?.(flow, this.sample())
      else if (hook === 'lost') result = control.lost?.(flow, this.sample())
      else if (hook === 'event') result = control.event?.(flow, argument as CongestionEvent)
      else if (hook === 'init') result = flow.state = control.init?.(flow)
      else result = flow.ssthresh = control.ssthresh!(flow, argument as number, cause!)
      if (isPromise(result)) this.checkPromise(hook, result)
      this.apply()
      return true
    } catch (error) {
      this.fail(hook, error)
      return false
    }
  }

  /** A runner is made only now, since a stack has many connections. */
  private checkPromise(hook: CongestionHook, promise: PromiseLike<unknown>): void {
    new HookRunner('congestion', this.control, this.tcp.host, error => this.fail(hook, error)).review(
      hook,
      promise,
    )
  }

  private fail(hook: CongestionHook, error: unknown): void {
    const reason = `failed in ${hook}: ${thrownMessage(error).slice(0, FAULT_TEXT_MAX)}`
    fallBack(this.tcp, this.tcb, reason, errorLocation(this.control, error))
  }

  protected sample(): AckSample {
    return this.rate!.sample
  }

  notify(event: CongestionEvent): void {
    // TCP also resends for a smaller path MTU, and a control may have come in the middle of a recovery.
    if (event === 'recovered' && !this.isRecovering) return
    if (event === 'recovery' || event === 'timeout' || event === 'recovered')
      this.isRecovering = event !== 'recovered'
    this.call('event', event)
  }

  onAck(result: AckResult): void {
    if (this.rate === null || result.delivered <= 0) return
    this.call('ack', result)
  }

  lost(slot: number): void {
    if (this.rate !== null) this.call('lost', slot)
  }

  onWrite(flight: Flight): void {
    const { tcb } = this
    const isDry = ((flight.queue.endSeq - tcb.sndNxt) | 0) < tcb.sndMss && flight.board.waitingBytes === 0
    if (this.rate !== null && isDry && pipe(tcb, flight) < tcb.cwnd) this.markAppLimited()
    if (
      !this.control.lazy &&
      this.control.event !== undefined &&
      flight.queue.bytes === 0 &&
      (tcb.sndNxt !== tcb.firstAck || (tcb.flags & F_YOUNG) === 0)
    )
      this.notify('restart')
  }

  markAppLimited(): void {
    const { rate, tcb } = this
    if (rate !== null && tcb.flight !== null)
      rate.appLimitedUntil = rate.delivered + pipe(tcb, tcb.flight) || 1
  }

  private sampleAck(result: AckResult): void {
    const { tcb } = this
    const isJump =
      (tcb.flags & F_SACK) === 0 && result.retransmittedAcked && result.delivered > 2 * tcb.sndMss
    this.rate!.sampleAck(this.tcp, tcb.minRtt, isJump, result)
  }

  private fill(flight: Flight): void {
    const { flow, tcb, rate } = this
    // The flow keeps the fraction of a byte, so that small steps add up.
    if (Math.floor(flow.cwnd) !== tcb.cwnd) flow.cwnd = tcb.cwnd
    flow.ssthresh = tcb.ssthresh
    flow.wMax = tcb.wMax
    flow.nowUs = this.tcp.clockUs
    flow.mss = tcb.sndMss
    flow.srttUs = tcb.srtt
    flow.minRttUs = tcb.minRtt
    flow.inFlight = pipe(tcb, flight)
    flow.inRecovery = flight.caState >= CA_RECOVERY
    flow.isCwndLimited = flight.cwndLimited
    if (rate === null) return
    flow.delivered = rate.delivered
    flow.lost = rate.lost
  }

  private apply(): void {
    const { tcb, control } = this
    const { cwnd, ssthresh, wMax, pacingRate } = this.flow
    // TCP's own window may be less than a segment during a reduction.
    const setsWindow = cwnd !== tcb.cwnd || control.ownsWindow === true
    if (setsWindow && !(Number.isFinite(cwnd) && cwnd > 0)) refuse(control, 'cwnd', cwnd, 'above 0')
    if (!(Number.isFinite(ssthresh) && ssthresh > 0)) refuse(control, 'ssthresh', ssthresh, 'above 0')
    if (!(Number.isFinite(wMax) && wMax >= 0)) refuse(control, 'wMax', wMax, 'from 0')
    if (pacingRate !== 0 && !(Number.isFinite(pacingRate) && pacingRate >= RATE_MIN))
      refuse(control, 'pacingRate', pacingRate, `from ${RATE_MIN}`)
    if (setsWindow) tcb.cwnd = Math.min(Math.max(cwnd, tcb.sndMss), CWND_MAX) | 0
    if (ssthresh !== tcb.ssthresh) tcb.ssthresh = Math.min(Math.max(ssthresh, 2 * tcb.sndMss), 0x7fffffff) | 0
    tcb.wMax = Math.min(wMax, CWND_MAX) | 0
    this.pacingRate = pacingRate
  }
}

const LATE_WRITE =
  'set its window while none of its functions ran, which has no effect: set it in grow or ack'

/** Runs a user's control, which may keep the objects that it gets. */
class UserController extends Controller {
  /** The flow's values when the last function returned. */
  private cwnd = 0
  private ssthresh = 0
  private wMax = 0

  override call(
    hook: CongestionHook,
    argument: number | CongestionEvent | AckResult,
    cause?: CongestionCause,
  ): boolean {
    const { flow } = this
    if (flow.cwnd !== this.cwnd || flow.ssthresh !== this.ssthresh || flow.wMax !== this.wMax) {
      fallBack(this.tcp, this.tcb, LATE_WRITE, errorLocation(this.control, null))
      return false
    }
    const succeeded = super.call(hook, argument, cause)
    this.cwnd = flow.cwnd
    this.ssthresh = flow.ssthresh
    this.wMax = flow.wMax
    return succeeded
  }

  /** A copy, since a sample that the control keeps would otherwise change with the next ACK. */
  protected override sample(): AckSample {
    return { ...this.rate!.sample }
  }
}

function refuse(control: CongestionControl, name: string, value: unknown, range: string): never {
  const valueText = typeof value === 'string' ? `"${value}"` : thrownMessage(value)
  const remedy = name === 'ssthresh' && value === undefined ? ': return the new window' : ''
  throw resultError(control, `${name} is ${valueText}, and has to be a finite number ${range}${remedy}`)
}

function setController(flight: Flight, controller: FlightController | null): void {
  flight.controller = controller
  flight.ownsWindow = controller?.control.ownsWindow === true
  flight.board.rate = controller?.rate ?? null
  setEcnUse(flight, controller?.control)
}

function setEcnUse(flight: Flight, control: CongestionControl | undefined): void {
  flight.needsEcn = needsEcn(control)
  flight.ect1 = control?.ect1 === true
}

/** Gives a flight record the connection's controller. @param isNeeded - starts a lazy control too */
export function attachControl(tcp: Tcp, tcb: Tcb, flight: Flight, isNeeded: boolean): void {
  // Not established yet.
  if (tcb.cwnd === 0 && !isNeeded) return
  const existing = tcp.controllers.get(tcb)
  if (existing !== undefined) return setController(flight, existing)
  const control = findControl(tcb.settings.congestion, tcp.controls)
  if (control === undefined) return fallBack(tcp, tcb, 'is not loaded', null)
  if (control.lazy && !isNeeded) return setEcnUse(flight, control)
  let options: object
  try {
    options = parseControlOptions(control, tcb.settings.congestion)
  } catch (error) {
    // The setting was checked against an earlier version of the control.
    return fallBack(tcp, tcb, `was reloaded, and ${thrownMessage(error)}`, errorLocation(control, null))
  }
  const controller = new (isCongestionControl(control) ? UserController : Controller)(
    tcp,
    tcb,
    control,
    options,
  )
  if (!control.lazy) tcp.controllers.set(tcb, controller)
  setController(flight, controller)
  const { board } = flight
  // Data that is in flight already has no stamps, and says little about the rate.
  controller.markAppLimited()
  for (let i = 0; board.rate !== null && i < board.count; i++)
    board.rate.onSent(tcp, board.slot(i), pipe(tcb, flight), true)
  controller.call('init', 0)
}

/** Drops the connection's controller, and goes on with the control that its settings name. */
export function changeControl(tcp: Tcp, tcb: Tcb): void {
  const { flight } = tcb
  if (tcp.controllers.get(tcb)?.control.ownsWindow) {
    // The pacing rate may have been all that held a large window back.
    const used = Math.max(
      flight === null ? 0 : pipe(tcb, flight),
      tcp.settings.initialWindowSegments * tcb.sndMss,
    )
    tcb.cwnd = Math.min(tcb.cwnd, used)
    if (flight !== null && flight.caState >= CA_CWR) tcb.ssthresh = Math.max(tcb.cwnd, 2 * tcb.sndMss)
  }
  tcp.controllers.delete(tcb)
  tcb.wMax = 0
  if (flight === null) return
  if (flight.caState >= CA_CWR) tcb.cwnd = Math.max(tcb.cwnd, tcb.sndMss)
  flight.mayUndo = false
  tcb.timers &= ~T_PACE
  tcp.schedule(tcb)
  setController(flight, null)
  attachControl(tcp, tcb, flight, false)
}

function fallBack(tcp: Tcp, tcb: Tcb, reason: string, location: string | null): void {
  const { congestion } = tcb.settings
  tcp.counters['congestion-faults']++
  tcb.settings = { ...tcb.settings, congestion: 'cubic' }
  changeControl(tcp, tcb)
  tcp.host.controlFailed?.(
    withoutOptions(congestion),
    `${reason}; the connection went on with cubic`,
    location,
  )
  if (tcp.clockUs < tcp.faultEventUs) return
  tcp.faultEventUs = tcp.clockUs + FAULT_EVENT_US
  const name = `${formatSocketName(localName(tcb))}-${formatSocketName(remoteName(tcb))}`
  tcp.host.event(
    'warn',
    'tcp.congestion-fault',
    withLocation(`${name} goes on with cubic, since ${congestion} ${reason}`, location),
  )
}
