/**
 * The "impair" module degrades a link with delay, jitter, loss, duplication, reordering, corruption, a rate limit with
 * a bounded queue, or a partition. It applies to either direction or both, and to all packets or only certain remote
 * addresses. Randomness is seeded, so the same packets at the same times get the same treatment.
 *
 * A GSO packet counts as the packets that it stands for. It is delayed as a whole, and split if chance or a rate
 * decides about it.
 *
 * While an impairment other than delay applies to outgoing packets, the module hides TSO and
 * USO from the link's capabilities.
 *
 * On a node with several processors, the instances on one link share its rate and its `limit`. Each runs its own
 * discipline, and draws other random numbers from the same seed.
 */

import type { Counters } from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import { towardsMedian } from '../../base/running-median.ts'
import type { SharedNumber } from '../../base/shared-number.ts'
import type { Instant } from '../../base/time.ts'
import type { Timer } from '../../base/timers.ts'
import { isLinkStream } from '../../checks/hosted-driver.ts'
import { instanceName } from '../../checks/instance.ts'
import { flushAsAsked } from '../../streams/flush.ts'
import { answerIoctl, readIoctl } from '../../streams/ioctl.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  LINK_CSUM,
  LINK_TRUSTED,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
  type LinkInfo,
  makeLinkInfo,
  maskLinkCapabilities,
  readLinkInfo,
} from '../../streams/link-info.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { unshare } from '../../streams/mblk/pullup.ts'
import {
  FLUSHBAND,
  FLUSHR,
  FLUSHW,
  isHighPriority,
  M_DATA,
  M_FLUSH,
  M_IOCTL,
} from '../../streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { bcanputnext, getq, putbq, type Queue } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { isFrom, remoteMatches } from '../impair-packet.ts'
import { checkQueues, customQueuesOf } from './disciplines.ts'
import { matchesSelector } from './flow-fields.ts'
import {
  actsPerPacket,
  describeImpairOptions,
  type ImpairOptions,
  parseImpairOptions,
} from './impair-options.ts'
import { ImpairSide, pass } from './impair-side.ts'
import { withLinkTiming } from './load-timing.ts'
import { randomStreams } from './random-streams.ts'

export { ImpairLine } from './impair-line.ts'

/** Ioctl command that takes optional partial options and replies with the current ones. */
const IOC_IMPAIR = 'impair'
/** Largest lateness of the timer that counts as the cost of the code, and not as a busy host, in µs. */
const LATE_US_MAX = 60

/** Each is called when an instance on its stack has opened, or has new options. */
export const impairListeners = new WeakMap<Runtime, (impair: Impair) => void>()

/** The state of one instance of the `impair` module, including the delayed packets of both directions. */
export class Impair {
  options: ImpairOptions
  /** @internal */
  readonly out: ImpairSide
  /** @internal */
  readonly in: ImpairSide
  /** @internal */
  readonly timer: Timer
  /** The link's last reported properties, before any capability was masked. */
  link: LinkInfo | null = null
  readonly runtime: Runtime
  /** @internal */
  readonly q: Queue<Impair>
  /** @internal */
  closed = false
  /** Called whenever the next deadline may have changed. A lab sets it while the node is paused. @internal */
  onArm: (() => void) | null = null
  /**
   * The process is itself a part of the link, so an outgoing packet's way through it counts towards the delay.
   * @internal
   */
  isInCable = false
  /** Median time from a deadline until its packets are passed on, in µs. */
  private lateUs = 0
  /**
   * Median time from the process's waking until a packet gets here, in µs; 0 unless the cable measures it.
   * @internal
   */
  readUs = 0
  private isPrecise = false
  private readonly outward: Queue<Impair>

  /** @param outward - the queue of the packets that count as going out */
  constructor(q: Queue<Impair>, options: ImpairOptions, outward = q.other) {
    this.q = q
    this.outward = outward
    this.runtime = q.stream.runtime
    this.options = checkQueues(options, customQueuesOf(this.runtime))
    const { siblings } = this.runtime
    const name = instanceName(q)
    const [sent, received] = randomStreams(this.runtime, options)
    this.out = new ImpairSide(outward, options.out, sent, siblings?.number(`${name} out`))
    this.in = new ImpairSide(outward.other, options.in, received, siblings?.number(`${name} in`))
    if (siblings !== null) {
      this.out.shareLimit(siblings.number(`${name} out queue`))
      this.in.shareLimit(siblings.number(`${name} in queue`))
    }
    this.timer = this.runtime.timer(q, now => this.expire(now))
    impairListeners.get(this.runtime)?.(this)
    const { pace } = this.runtime
    if (pace === null) return
    pace.onLink?.()
    const place = `link ${q.stream.name}`
    withLinkTiming(this.runtime, place, Timing => {
      if (this.closed) return
      this.out.timing = new Timing(this.runtime, pace, place, this.options.out)
      this.in.timing = new Timing(this.runtime, pace, `${place} (in)`, this.options.in)
    })
  }

  /** @internal */
  sideOf(q: Queue<Impair>): ImpairSide {
    return q === this.outward ? this.out : this.in
  }

  /**
   * Returns true if the packet matches the options `match` and `from`.
   * @param mp - borrowed
   */
  appliesTo(mp: Mblk, isOut: boolean): boolean {
    const { match, from, only } = this.options
    if (only !== undefined && !matchesSelector(mp, only)) return false
    if (match.length > 0 && !remoteMatches(mp, isOut, match)) return false
    return isOut || from.length === 0 || isFrom(mp, from)
  }

  expire(now: Instant): void {
    this.out.expire(now)
    this.in.expire(now)
    if (this.isInCable) this.measureTransit()
    this.arm()
  }

  /**
   * Devices give no time of arrival. But a packet wakes the process as an alarm does, needs at least as long to get
   * here, and is as late as the alarm when it leaves.
   */
  private measureTransit(): void {
    const { clock, timers } = this.runtime
    this.lateUs = towardsMedian(this.lateUs, clock.now() - this.timer.at, LATE_US_MAX)
    this.out.transit = timers.wakeUs + Math.max(this.readUs, this.lateUs) + this.lateUs
  }

  /** Arms the single timer for the earliest due packet. */
  arm(): void {
    if (this.closed) return
    this.onArm?.()
    const out = this.out.pollAt()
    const into = this.in.pollAt()
    const at = out === null || (into !== null && into < out) ? into : out
    this.needPrecision(at !== null)
    if (at === null) this.runtime.timers.cancel(this.timer)
    else if (!this.timer.armed || this.timer.at !== at) this.runtime.timers.arm(this.timer, at)
  }

  /** The stack pays for precise alarms only while a packet waits. */
  needPrecision(isPrecise: boolean): void {
    this.runtime.timers.precise += Number(isPrecise) - Number(this.isPrecise)
    this.isPrecise = isPrecise
  }

  /**
   * Applies new options, and reports the link's capabilities again if they change.
   * @param medium - the rate that outgoing packets share with a segment's other members; by default it stays
   */
  change(options: ImpairOptions, medium?: SharedNumber | null): void {
    checkQueues(options, customQueuesOf(this.runtime))
    const before = this.masked
    const { seed, randomStream } = options
    const isSameSource = seed === this.options.seed && randomStream === this.options.randomStream
    if (!isSameSource && (seed ?? randomStream) !== null) {
      const [sent, received] = randomStreams(this.runtime, options)
      this.out.setRandom(sent)
      this.in.setRandom(received)
    }
    this.options = options
    const now = this.runtime.clock.now()
    this.out.change(options.out, now, medium)
    this.in.change(options.in, now)
    impairListeners.get(this.runtime)?.(this)
    this.arm()
    if (this.link === null || this.masked === before) return
    const capabilities = this.link.capabilities & ~this.masked
    const mp = makeLinkInfo(this.runtime.arena, { ...this.link, capabilities })
    if (mp !== null) putnext(this.q, mp)
  }

  /** Starts the traces of these directions anew. */
  restartTrace(direction: ImpairOptions['direction']): void {
    const now = this.runtime.clock.now()
    if (direction !== 'in') this.out.restartTrace(now)
    if (direction !== 'out') this.in.restartTrace(now)
    this.arm()
  }

  /** Link capability bits to hide while the current impairments are active. @internal */
  get masked(): number {
    const { out, in: into } = this.options
    const single = actsPerPacket(this.outward.isRead ? into : out) ? LINK_TSO4 | LINK_TSO6 | LINK_USO : 0
    return out.corrupt + into.corrupt > 0 ? single | LINK_CSUM | LINK_TRUSTED : single
  }
}

/**
 * The `impair` module, which emulates a bad link as netem does. It adds delay, jitter, loss, duplication, reordering,
 * corruption, a rate limit or a partition. Its random decisions depend on a seed, so they can be reproduced.
 */
export const impairModule: ModuleInfo<Impair> = builtIn({
  name: 'impair',
  packets: 'spoils',
  hiwat: 256 * 1024,
  lowat: 64 * 1024,
  open(q, options) {
    mustBeLink(q)
    return new Impair(q, parseImpairOptions(options))
  },
  close: ({ state }) => {
    state.closed = true
    state.needPrecision(false)
    state.runtime.timers.cancel(state.timer)
    state.out.finish()
    state.in.finish()
    state.out.timing?.close()
    state.in.timing?.close()
  },
  read: { put, service },
  write: { put, service },
  counters,
  configure,
  describe,
})

/**
 * Refuses to be pushed above a multiplexor. There M_DATA is a program's byte stream, in which dropped bytes would go
 * unnoticed.
 */
export function mustBeLink({ stream }: Queue<Impair>): void {
  if (isLinkStream(stream)) return
  const { name } = stream.driver
  throw new StackError('ERR_PLUMBING', `impair is for links: stream ${stream.name} ends in ${name}`, {
    hint: 'push it on the stream of the link below, for all packets or with match for those of one address',
  })
}

/** The option `restartTrace` is a request and no setting: it names the directions whose trace starts anew. */
function configure({ state }: Queue<Impair>, options: unknown): void {
  const { restartTrace, ...settings } = (options ?? {}) as Record<string, unknown>
  if (restartTrace === undefined) return state.change(parseImpairOptions(options, state.options))
  const { direction } = parseImpairOptions({ direction: restartTrace })
  state.change(parseImpairOptions(settings, state.options))
  state.restartTrace(direction)
}

function put(q: Queue<Impair>, mp: Mblk): void {
  const impair = q.state
  if (mp.type !== M_DATA) return putControl(q, mp)
  const side = impair.sideOf(q)
  if (side.idle || !impair.appliesTo(mp, side === impair.out)) return pass(q, mp)
  side.arrive(mp, impair.runtime.clock.now())
  impair.arm()
}

function service(q: Queue<Impair>): void {
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    if (!isHighPriority(mp) && !bcanputnext(q, mp.band)) return putbq(q, mp)
    putnext(q, mp)
  }
  const impair = q.state
  if (impair.sideOf(q).idle) return
  impair.sideOf(q).expire(impair.runtime.clock.now())
  impair.arm()
}

/** Passes non-data messages on. Also handles flushes, the impair ioctl and the link's capability reports. */
function putControl(q: Queue<Impair>, mp: Mblk): void {
  const impair = q.state
  if (mp.type === M_FLUSH) flush(q, mp)
  else if (mp.type === M_IOCTL && !q.isRead && readIoctl(mp).command === IOC_IMPAIR) return handleIoctl(q, mp)
  else if (q.isRead && controlCode(mp) === CTL_LINK_INFO) {
    impair.link = readLinkInfo(mp) ?? impair.link
    const own = impair.masked === 0 || mp.wptr - mp.rptr < 16 ? mp : unshare(mp)
    if (own === null) return
    if (own.wptr - own.rptr >= 16) maskLinkCapabilities(own, impair.masked)
    mp = own
  }
  if (isHighPriority(mp)) putnext(q, mp)
  else pass(q, mp)
}

function flush(q: Queue<Impair>, mp: Mblk): void {
  flushAsAsked(q, mp)
  const flags = mp.bytes[mp.rptr]!
  if ((flags & FLUSHBAND) !== 0) return
  if ((flags & FLUSHR) !== 0) q.state.sideOf(q.state.q).discard()
  if ((flags & FLUSHW) !== 0) q.state.sideOf(q.state.q.other).discard()
  q.state.arm()
}

function handleIoctl(q: Queue<Impair>, mp: Mblk): void {
  const impair = q.state
  answerIoctl(q, mp, () => {
    const { argument } = readIoctl(mp)
    if (argument !== undefined) impair.change(parseImpairOptions(argument, impair.options))
    return describe(impair)
  })
}

function counters(impair: Impair): Counters {
  const named: Counters = {}
  impair.out.settle(impair.runtime.clock.now())
  impair.in.settle(impair.runtime.clock.now())
  for (const [name, side] of [['out', impair.out] as const, ['in', impair.in] as const])
    for (const [counter, value] of Object.entries(side.counters)) named[`${name}-${counter}`] = value
  return named
}

function describe({ options, out, in: into, runtime }: Impair): Record<string, unknown> {
  const now = runtime.clock.now()
  const bottleneck = { out: out.bottleneck(now), in: into.bottleneck(now) }
  const waiting = { out: out.waiting, in: into.waiting }
  const queueFault = out.queueFault ?? into.queueFault
  return {
    ...describeImpairOptions(options),
    bottleneck,
    waiting,
    ...(queueFault !== null && { queueFault }),
    // Only a lab names the random numbers.
    ...(options.randomStream !== null && { isOfLab: true }),
  }
}
