/** One open instance of a defined driver: its link's state, its flow control, and the calls that the user makes. */

import { countByName, declareCounters, plainCounters, TALLY } from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import { after, milliseconds } from '../../base/time.ts'
import type { Timer } from '../../base/timers.ts'
import { shown } from '../../base/user-code.ts'
import { ETHERNET_HEADER_SIZE, MTU_DEFAULT, MTU_MAX } from '../../base/wire.ts'
import { mustBeInteger } from '../../checks/calls/arguments.ts'
import { makeLinkInfo } from '../../checks/calls/control.ts'
import { freemsg, messageFrom, readMessage } from '../../checks/calls/messages.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import { checkHeld } from '../../checks/calls/ownership.ts'
import { putnext, putq } from '../../checks/calls/queues.ts'
import { reportCloseFault } from '../../checks/code-failure.ts'
import { failInstance } from '../../checks/module-supervisor.ts'
import { HookRunner } from '../../checks/runner.ts'
import { SHORTAGES } from '../../streams/health/drops.ts'
import { LINK_FRAMES, type LinkInfo } from '../../streams/link-info.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import type { AnyQueue, DriverLinkSettings } from '../../streams/module.ts'
import { fault } from '../../streams/putnext.ts'
import { canput, canputnext, qenable } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { Stream } from '../../streams/stream.ts'
import { type TunnelPaths, tunnelPaths } from '../../transport/tunnels.ts'
import type { DriverDefinition, DriverLink, LowerLink } from './definition.ts'
import { linkHeaderBytes } from './finish-offloads.ts'

const COUNTERS = declareCounters({
  'rx-packets': TALLY,
  'rx-bytes': TALLY,
  'tx-packets': TALLY,
  'tx-bytes': TALLY,
})

const TIMERS_MAX = 64
/** An Ethernet header with two VLAN tags. */
const FRAME_BYTES = ETHERNET_HEADER_SIZE + 8

export class LowerEnd implements LowerLink {
  readonly name: string
  readonly index: number
  readonly hasFrames: boolean
  up = false
  mtu = MTU_MAX
  /** The carrier in the link's last report; null before its first. */
  wasReportedUp: boolean | null = null
  /** The write queue at the top of the lower link; null while that is not linked. */
  write: AnyQueue | null = null
  readonly owner: DriverInstance

  constructor(
    owner: DriverInstance,
    { name, hasFrames }: DriverLinkSettings['lower'][number],
    index: number,
  ) {
    this.owner = owner
    this.name = name
    this.index = index
    this.hasFrames = hasFrames
  }

  send(packet: Mblk | Uint8Array): void {
    const { owner, write } = this
    const mp = owner.messageOf(this.send, packet)
    if (mp === null) return
    if (write === null || !this.up) return owner.discard(mp, 'dropped-lower-down')
    const excess = messageBytes(mp) - this.mtu - linkHeaderBytes(mp, this.hasFrames)
    if (excess > 0) return owner.discardOversized(mp, this, excess)
    if (write.first === null && canputnext(write)) return putnext(write, mp)
    owner.waitsFor = this
    if (canput(write)) return putq(write, mp)
    owner.runtime.drops.countOverrun(write)
    owner.discard(mp, 'dropped-lower-full')
  }
}

/** What an instance needs of `tunnel.ts`. */
export interface TunnelSide extends LowerEnd {
  noteInner(mp: Mblk | null): void
  withOuterEcn(mp: Mblk): Mblk | null
  describe(): object
  close(): void
}

export class DriverInstance implements DriverLink {
  readonly name: string
  readonly runtime: Runtime
  readonly runner: HookRunner
  readonly stream: Stream
  /** Null for a multiplexor, whose lower links may answer at once, and on a node without IP. */
  readonly guard: TunnelPaths['guard'] | null
  readonly hasFrames: boolean
  lower: readonly LowerEnd[]
  /** The only lower link of a tunnel. */
  tunnel: TunnelSide | null = null
  readonly counters: Record<string, number> = plainCounters(COUNTERS)
  mtu: number
  up: boolean
  state: unknown
  /** The full lower link that holds up the write queue. */
  waitsFor: LowerEnd | null = null
  isPaused = false
  /** True during a call from the stack. Any other input waits for the run queue, which wakes the node. */
  isReceiving = false
  isClosed = false
  private hasCarrier = true
  private hasWarnedOfSize = false
  private readonly read: AnyQueue
  private readonly configuredMtu: number
  private readonly overhead: number
  private readonly timers: Timer[] = []

  constructor(
    read: AnyQueue,
    definition: Pick<DriverDefinition<unknown>, 'name' | 'mtu' | 'overhead' | 'tunnel'>,
    link: DriverLinkSettings,
  ) {
    this.read = read
    this.runner = new HookRunner('driver', definition, read.stream.runtime, error => this.failLate(error))
    this.name = read.stream.name
    this.runtime = read.stream.runtime
    this.stream = read.stream
    this.guard = link.lower.length === 0 ? (tunnelPaths.get(this.runtime)?.guard ?? null) : null
    this.hasFrames = link.hasFrames
    this.lower = link.lower.map((one, index) => new LowerEnd(this, one, index))
    this.up = this.lower.length === 0 && definition.tunnel === undefined
    this.configuredMtu = link.mtu ?? definition.mtu ?? (this.up ? MTU_DEFAULT : MTU_MAX)
    this.mtu = this.configuredMtu
    this.overhead = definition.overhead ?? 0
  }

  get info(): LinkInfo {
    return { mtu: this.mtu, capabilities: this.hasFrames ? LINK_FRAMES : 0, up: this.up }
  }

  /** Size of the largest message, in bytes. */
  get bytesMax(): number {
    return this.hasFrames ? this.mtu + FRAME_BYTES : this.mtu
  }

  setTunnel(tunnel: TunnelSide): void {
    this.tunnel = tunnel
    this.lower = [tunnel]
    this.update()
  }

  /** Recomputes carrier and MTU, and reports a change upstream. */
  update(): void {
    const up = this.hasCarrier && (this.lower.length === 0 || this.lower.some(one => one.up))
    const mtu = Math.max(0, Math.min(this.configuredMtu, ...this.lower.map(one => one.mtu - this.overhead)))
    this.retry()
    if (up === this.up && mtu === this.mtu) return
    this.up = up
    this.mtu = mtu
    // During `open`, no report is needed: a query follows.
    const mp = this.isClosed || this.read.state !== this ? null : makeLinkInfo(this.runtime.arena, this.info)
    if (mp !== null) putnext(this.read, mp)
  }

  /** Offers the next waiting packet to the driver, which may choose another lower link by now. */
  retry(): void {
    this.waitsFor = null
    if (this.read.other.first !== null) qenable(this.read.other)
  }

  /** Checks a message, or makes one of bytes. @returns null if there is none to send */
  messageOf(call: Call, packet: Mblk | Uint8Array): Mblk | null {
    if (!ArrayBuffer.isView(packet)) {
      checkHeld(call, packet)
      return packet
    }
    const { length } = packet
    const fits = length > 0 && length <= MTU_MAX
    const mp = fits ? messageFrom(this.runtime.arena, packet, 0, length, 'edge') : null
    if (!fits) this.count('dropped-size')
    else if (mp === null) this.countNoBuffers()
    return mp
  }

  countNoBuffers(): void {
    this.count('dropped-no-buffers')
    this.runtime.drops.at(SHORTAGES, this.name)['no-buffers']++
  }

  deliver(packet: Mblk | Uint8Array): void {
    const { read, counters } = this
    let mp = this.messageOf(this.deliver, packet)
    if (mp !== null && this.tunnel !== null) mp = this.tunnel.withOuterEcn(mp)
    if (mp === null) return
    const size = checkHeld(this.deliver, mp)
    const canPass = this.isReceiving && read.first === null && canputnext(read)
    if (this.isClosed || !(canPass || canput(read))) return this.discardFull(mp)
    counters['rx-packets']!++
    counters['rx-bytes']! += size
    if (canPass) putnext(read, mp)
    else putq(read, mp)
  }

  takeBytes(mp: Mblk): Uint8Array {
    const bytes = new Uint8Array(checkHeld(this.takeBytes, mp))
    readMessage(mp, 0, bytes, 0, bytes.length, 'edge')
    freemsg(mp)
    return bytes
  }

  drop(mp: Mblk, reason: string): void {
    checkHeld(this.drop, mp)
    if (typeof reason !== 'string')
      throw misuse(this.drop, null, `the reason must be text, not ${shown(reason)}`)
    this.discard(mp, `dropped-${reason}`)
  }

  discard(mp: Mblk, counter: string): void {
    freemsg(mp)
    this.count(counter)
  }

  discardFull(mp: Mblk): void {
    if (!this.isClosed) this.runtime.drops.at(SHORTAGES, this.name).overrun++
    this.discard(mp, 'dropped-full')
  }

  /** @param excess - bytes by which the packet is too long for the lower link */
  discardOversized(mp: Mblk, lower: LowerEnd, excess: number): void {
    this.discard(mp, 'dropped-lower-size')
    if (this.hasWarnedOfSize) return
    this.hasWarnedOfSize = true
    const text =
      `${this.name}: the driver ${this.read.info.name} sent a packet that is ${excess} bytes too long for ` +
      `${lower.name} (MTU ${lower.mtu}), and such packets are dropped. Its "overhead" is ${this.overhead}: ` +
      'set it to the most bytes that the driver adds to a packet'
    this.runtime.event('warn', 'link.oversized', text)
  }

  count(name: string): void {
    if (typeof name !== 'string') throw misuse(this.count, null, `the name must be text, not ${shown(name)}`)
    countByName(this.counters, name)
  }

  setCarrier(hasCarrier: boolean): void {
    if (typeof hasCarrier !== 'boolean')
      throw misuse(this.setCarrier, null, `the argument must be true or false, not ${shown(hasCarrier)}`)
    this.hasCarrier = hasCarrier
    this.update()
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
    this.retry()
  }

  every(intervalMs: number, work: () => void): void {
    const { runtime, timers } = this
    mustBeInteger(this.every, 'the interval in ms', intervalMs, 1, 2 ** 31)
    mustBeFunction(this.every, work)
    if (timers.length === TIMERS_MAX)
      throw new StackError(
        'ERR_MODULE_FAULT',
        `every: ${TIMERS_MAX} timers repeat already; call it once, in "open"`,
      )
    if (this.isClosed) return
    const arm = (): void => runtime.timers.arm(timer, after(runtime.clock.now(), milliseconds(intervalMs)))
    const timer = runtime.timer(this.read, () => {
      arm()
      this.retry()
      return work()
    })
    timers.push(timer)
    arm()
  }

  callback<Argument>(work: (argument: Argument) => void): (argument: Argument) => void {
    mustBeFunction(this.callback, work)
    return argument => {
      if (this.isClosed) return
      this.runtime.refresh()
      try {
        this.read.keeper!.run('callback', work, undefined, argument)
      } catch (error) {
        fault(this.read, null, error)
      }
    }
  }

  /** A Promise may be rejected when a reload has closed this instance, and the link has another. */
  private failLate(error: unknown): void {
    if (!this.isClosed) failInstance(this.read, error)
    else if (!this.read.keeper?.hasFailed) reportCloseFault(this.read, error, 'driver')
  }

  end(): void {
    if (!this.isClosed) this.tunnel?.close()
    this.isClosed = true
    for (const timer of this.timers) this.runtime.timers.cancel(timer)
  }
}

function mustBeFunction(call: Call, work: unknown): void {
  if (typeof work !== 'function') throw misuse(call, null, `a function is needed, not ${shown(work)}`)
}
