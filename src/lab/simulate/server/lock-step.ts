/** One incarnation of a host with a real server. The server gets a turn for each input and each of its timers. */
import { counted } from '../../../stack/base/text/quantities.ts'
import { instant } from '../../../stack/base/time.ts'
import type { Timer } from '../../../stack/base/timers.ts'
import type { Shim } from '../../../stack/host/shim.ts'
import type { SocketCalls } from '../../../stack/host/socket-calls.ts'
import type { Driver } from '../driver.ts'
import { type ExitStatus, endingOf } from '../ending.ts'
import { outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import type { InstalledServer, ServerPlace } from './description.ts'
import { Pacing } from './pacing.ts'
import { ServerRelay } from './relay.ts'
import { ServerPort } from './server-port.ts'
import { ServerProcess, type ServerTime } from './server-process.ts'
import { watchSyncing } from './syncing.ts'

/** Time after a client's request in which an exit with code 0 counts as its effect, in µs. */
const REQUEST_EFFECT_US = 1e6
/** Pieces of background work that extend this time, as a server syncs its files before it exits. */
const EXIT_WORK_COUNT = 20

export interface LockStepContext {
  readonly server: InstalledServer
  readonly location: ServerPlace
  readonly driver: Driver
  readonly shim: Shim & SocketCalls
  readonly limitMs: number
}

export class LockStep {
  /** Resolves when the server has printed its ready line. */
  readonly ready: Promise<void>
  private readonly readiness = Promise.withResolvers<void>()
  private readonly incarnation: ProgramIncarnation
  private readonly context: LockStepContext
  private readonly log: (line: string) => void
  private readonly process: ServerProcess
  /** The connections, in the order in which they get their turns. */
  private readonly relays = new Set<ServerRelay>()
  private readonly pacing: Pacing
  private readonly port: ServerPort
  private alarm: Timer | undefined
  private isDue = false
  /** Signals of `stop` that the server has not got yet. */
  private readonly signals: NodeJS.Signals[] = []
  private lastRequestUs = Number.NEGATIVE_INFINITY

  constructor(
    incarnation: ProgramIncarnation,
    parts: LockStepContext,
    log: (line: string) => void,
    previous?: LockStep,
  ) {
    const seed = `${incarnation.name} ${incarnation.random.below(2 ** 31)}`
    this.incarnation = incarnation
    this.context = parts
    this.log = log
    this.pacing = new Pacing(incarnation, parts.server.description, this.wake)
    const pace = this.pacing.forStart(previous?.incarnation)
    const { mayEnd } = this
    this.process = outsideIncarnations(
      () => new ServerProcess({ ...parts, seed, time: this.time(), pace, log, mayEnd }),
    )
    this.port = new ServerPort(parts.server.description, parts.location, socket => {
      socket.on('data', () => (this.lastRequestUs = incarnation.machine.clock.now()))
      watchSyncing(incarnation, socket, parts.server.description)
      this.relays.add(new ServerRelay(socket, parts.shim, parts.location.socket, this.pacing.onInput))
      this.wake()
    })
    this.process.death.then(error => incarnation.fail(error))
    this.ready = this.readiness.promise
    endingOf(incarnation).onSignal = signal => {
      this.signals.push(signal)
      this.wake()
    }
    endingOf(incarnation).listWaits = () =>
      this.relays.size > 0 ? [counted(this.relays.size, 'open connection')] : []
    incarnation.onEnd(() => void outsideIncarnations(() => this.kill()))
    this.wake()
  }

  /** Lets the server save its data and end. */
  stop(): Promise<void> {
    return this.process.stop()
  }

  /** Kills the server before its connections close, so that it cannot react to that. */
  kill(): Promise<void> {
    const killed = this.process.kill()
    for (const relay of this.relays) relay.close()
    if (this.alarm) this.incarnation.machine.cancelAlarm(this.alarm)
    this.alarm = undefined
    return killed
  }

  private time(): ServerTime {
    const { machine } = this.incarnation
    const monotonicUs = machine.clock.now()
    return { monotonicUs, wallUs: Math.floor(machine.wallMs()) * 1_000 + (monotonicUs % 1_000) }
  }

  /** The simulation cannot read requests, so it takes a clean exit soon after one for the effect of a `SHUTDOWN`. */
  private readonly mayEnd = (status: ExitStatus): boolean => {
    const { incarnation } = this
    const effectUs = REQUEST_EFFECT_US + EXIT_WORK_COUNT * (incarnation.owner.workUs ?? 0)
    return (
      endingOf(incarnation).isStopping ||
      (status === 0 && incarnation.machine.clock.now() <= this.lastRequestUs + effectUs)
    )
  }

  /** Asks for a step. It begins when nothing else is due at this instant, and the clock stands until it ends. */
  private readonly wake = (): void => {
    const { incarnation } = this
    if (this.isDue) return
    this.isDue = true
    this.context.driver
      .exclusive(() => this.step().then(() => this.passSignals()), incarnation)
      .then(() => incarnation.guard(() => this.afterStep()))
      .catch(error => incarnation.fail(error))
  }

  private async step(): Promise<void> {
    this.isDue = false
    this.process.setTime(this.time())
    if (!this.process.isReady || this.process.nextDeadlineUs <= this.incarnation.machine.clock.now())
      await this.settle()
    const { overlaps } = this.context.server.description
    // A turn for one connection may free the server to read from an earlier one.
    for (let hasSent = true; hasSent;) {
      hasSent = false
      let isUnsettled = false
      for (const relay of this.relays) {
        // Connections are made one by one, since the server's backlog may be short.
        const canOverlap = overlaps && !relay.isNew
        if (!relay.send() && !relay.receive()) continue
        hasSent = true
        if (canOverlap) isUnsettled = true
        else await this.settle()
      }
      if (isUnsettled) await this.settle()
    }
  }

  /** Follows a step, so that the server's clock is set, and a new process has become the server. */
  private async passSignals(): Promise<void> {
    for (const signal of this.signals.splice(0)) {
      this.process.signal(signal)
      await this.settle()
      // A real start ends early on a signal, but the sync that holds this one ignores signals.
      if (signal !== 'SIGHUP' && this.process.clock.endStart()) await this.settle()
      await this.step()
    }
  }

  /** Lets the server run, and collects its output, until it has nothing left that can be written. */
  private async settle(): Promise<void> {
    for (let hasReceived = true; hasReceived && !this.incarnation.isDead;) {
      await this.process.turn()
      hasReceived = false
      for (const relay of this.relays) while (relay.receive()) hasReceived = true
    }
  }

  private afterStep(): void {
    const { incarnation, process } = this
    for (const relay of this.relays) {
      relay.flush()
      if (relay.isClosed) this.relays.delete(relay)
    }
    if (this.alarm) incarnation.machine.cancelAlarm(this.alarm)
    this.alarm = Number.isFinite(process.nextDeadlineUs)
      ? incarnation.machine.setAlarm(instant(process.nextDeadlineUs), () => incarnation.guard(this.wake))
      : undefined
    const { status } = process
    const isSteady = process.isReady && !endingOf(incarnation).isStopping && status === undefined
    outsideIncarnations(() => this.port.inspect(isSteady))
    this.port.update()
    if (process.isReady) this.readiness.resolve()
    // The sockets take the server's last bytes and their ends first.
    if (status !== undefined) setImmediate(() => this.exit(status))
  }

  private exit(status: ExitStatus): void {
    const ending = endingOf(this.incarnation)
    if (!ending.isStopping) this.log("putnext: the server has exited with code 0, after a client's request")
    ending.exit(status, () => outsideIncarnations(() => this.process.failure(`failed to stop (${status})`)))
  }
}
