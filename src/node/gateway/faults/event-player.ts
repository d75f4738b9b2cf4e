/** Plays events on a guest's link. Each `cut` and `impair` is a fault of its own, which reports if it touched nothing. */

import { StackError } from '../../../stack/base/errors.ts'
import { instant } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { unplayedEvent } from '../../../stack/base/unplayed-event.ts'
import { describeImpairOptions, parseImpairOptions } from '../../../stack/module/impair/impair-options.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import { effectiveValues, refuseOrphanKeys } from '../../config/impair-entries.ts'
import type { GatewayPart } from '../types.ts'
import { EVENTS_MAX, type FaultEvent } from './fault-events.ts'
import { parseDestinations } from './fault-options.ts'
import type { DestinationImpair, LinkFaults } from './faults.ts'

/** The beginning of an event, or with `ends` the end of its `for=`. */
interface PlayerStep {
  readonly atUs: number
  readonly event: FaultEvent
  readonly ends?: () => void
}

const isSame = (a: string, b: string): boolean =>
  JSON.stringify(parseDestinations(a)) === JSON.stringify(parseDestinations(b))

export class EventPlayer implements GatewayPart {
  readonly counters = {}
  private readonly link: Stream
  private readonly faults: LinkFaults
  private readonly resetConnections: (event: FaultEvent) => number
  private readonly timer = new Timer(() => this.playDue())
  /** In the order of their times, which count from `startUs`. */
  private steps: PlayerStep[] = []
  /** The start of the first program; null before. */
  private startUs: number | null = null
  private isStopped = false
  private readonly owned = new WeakMap<DestinationImpair, FaultEvent>()

  /** @param resetConnections - returns their number */
  constructor(link: Stream, faults: LinkFaults, resetConnections: (event: FaultEvent) => number) {
    this.link = link
    this.faults = faults
    this.resetConnections = resetConnections
  }

  private get nowUs(): number {
    return this.startUs === null ? 0 : this.link.runtime.clock.now() - this.startUs
  }

  /** Times count from now, or from {@link start} if that is later. Events without a time act during this call. */
  add(events: readonly FaultEvent[]): void {
    if (this.isStopped) throw new StackError('ERR_STREAM_CLOSED', 'cannot play events: the network is closed')
    if (this.steps.length + events.length > EVENTS_MAX)
      throw new StackError('ERR_BAD_ARGUMENT', `more than ${EVENTS_MAX} events would wait: add them later`)
    const { nowUs } = this
    for (const event of events) this.schedule({ atUs: nowUs + 1_000 * event.atMs, event })
    this.playDue(nowUs)
  }

  /** Only the first call counts. */
  start(): void {
    this.startUs ??= this.link.runtime.clock.now()
    this.playDue()
  }

  /** An end goes before a beginning of the same time, so that it does not undo that event. */
  private schedule(step: PlayerStep): void {
    const at = this.steps.findIndex(({ atUs }) => atUs > step.atUs || (atUs === step.atUs && step.ends))
    this.steps.splice(at < 0 ? this.steps.length : at, 0, step)
  }

  private playDue(nowUs = this.nowUs): void {
    const { steps } = this
    while (steps.length > 0 && steps[0]!.atUs <= nowUs) {
      const { event, ends, atUs } = steps.shift()!
      try {
        if (ends === undefined) this.play(event, atUs)
        else ends()
      } catch (error) {
        this.warn('gateway.unplayed', event, `failed: ${(error as Error).message}`)
      }
    }
    if (steps.length > 0 && this.startUs !== null)
      this.link.runtime.timers.arm(this.timer, instant(this.startUs + steps[0]!.atUs))
  }

  private play(event: FaultEvent, atUs: number): void {
    const { action, to, forMs } = event
    this.link.runtime.event('info', 'gateway.event', event.text)
    if (action === 'cut' || action === 'impair') {
      const ends = action === 'cut' ? this.cut(event) : this.impair(event)
      // A late beginning does not move the end.
      if (forMs !== undefined) this.schedule({ atUs: atUs + 1_000 * forMs, event, ends })
    } else if (action === 'reset-connections') {
      if (this.resetConnections(event) === 0)
        this.warn('gateway.unmatched', event, 'found no open connection')
    } else {
      const found = this.active(action === 'join').filter(fault => to === '*' || isSame(fault.to, to))
      for (const fault of found) this.end(fault)
      if (found.length === 0) this.warn('gateway.unmatched', event, 'found no fault with that destination')
    }
  }

  /** The cuts of events, or else all other faults that are in force. */
  private active(areCuts: boolean): DestinationImpair[] {
    return this.faults.instances.filter(
      fault => !fault.isSuspended && (this.owned.get(fault)?.action === 'cut') === areCuts,
    )
  }

  private cut(event: FaultEvent): () => void {
    const fault = this.push(event, event.values)
    return () => this.end(fault)
  }

  /** As in labs, the values replace those of the destination, and their end brings back those from the start. */
  private impair(event: FaultEvent): () => void {
    const replaced = this.active(false).filter(({ to }) => isSame(to, event.to))
    const options = parseImpairOptions(event.values, event.keeps ? replaced[0]?.options : undefined)
    if (event.keeps) refuseOrphanKeys(event.values, effectiveValues(describeImpairOptions(options)))
    const fault = this.push(event, {})
    fault.change(options)
    for (const old of replaced) this.end(old)
    return () => {
      if (fault.closed) return
      this.end(fault)
      for (const old of this.faults.instances) if (isSame(old.to, event.to)) old.isSuspended = false
    }
  }

  private push(event: FaultEvent, values: object): DestinationImpair {
    const fault = this.faults.add({ ...values, to: event.to })
    fault.label = `the event "${event.text}"`
    this.owned.set(fault, event)
    return fault
  }

  private end(fault: DestinationImpair): void {
    if (this.owned.has(fault)) this.link.remove(fault.q)
    else fault.isSuspended = true
  }

  /** Undoes the events that have begun. */
  undo(): void {
    for (const fault of this.faults.instances) {
      fault.isSuspended = false
      if (this.owned.has(fault)) this.end(fault)
    }
  }

  /** Reports and drops the events that have not begun. Faults still end on time, so that held data is delivered. */
  stop(): void {
    this.isStopped = true
    const ended = `was not played: the run ended after ${(this.nowUs / 1e6).toFixed(2)} s`
    for (const { event, ends } of this.steps) if (!ends) this.warn('gateway.unplayed', event, ended)
    this.steps = this.steps.filter(({ ends }) => ends)
  }

  private warn(code: string, event: FaultEvent, text: string): void {
    const { runtime } = this.link
    if (code === 'gateway.unplayed') runtime.deviations.note(unplayedEvent(event.text, text))
    runtime.event('warn', code, `the event "${event.text}" ${text}`)
  }

  close(): void {
    this.steps = []
    this.link.runtime.timers.cancel(this.timer)
  }
}
