/** Every clock that a program can read shows the time of its machine. */
import buffer from 'node:buffer'
import os from 'node:os'
import perfHooks, { performance, type RecordableHistogram } from 'node:perf_hooks'
import { currentIncarnation, type ProgramIncarnation, perIncarnation } from '../incarnation.ts'
import type { Patches, Untyped } from '../patches.ts'

export const uptimeMs = (incarnation: ProgramIncarnation): number =>
  (incarnation.machine.clock.now() - incarnation.startUs) / 1_000

const wallMs = (incarnation: ProgramIncarnation): number => Math.floor(incarnation.machine.wallMs())

/** Returns the date, or the incarnation's present for a missing one. */
function orNow(date?: unknown): unknown {
  const incarnation = currentIncarnation()
  return incarnation && date === undefined ? wallMs(incarnation) : date
}

function mapGetter(patches: Patches, object: object, key: string, map: (value: Untyped) => unknown): void {
  const original = Object.getOwnPropertyDescriptor(object, key)!.get!
  patches.define(object, key, {
    get() {
      return map(original.call(this))
    },
  })
}

export function patchDate(patches: Patches, global: Untyped): void {
  const RealDate = global.Date
  patches.swap(RealDate, 'now', wallMs)
  // A proxy shares the prototype, so `instanceof` holds for dates from before, during and after a simulation.
  const virtual: DateConstructor = new Proxy(RealDate as DateConstructor, {
    construct: (real, args, target) =>
      Reflect.construct(
        real,
        args.length === 0 ? [orNow() ?? real.now()] : args,
        target === virtual ? real : target,
      ),
    apply: () => new virtual().toString(),
  })
  patches.set(RealDate.prototype, 'constructor', virtual)
  patches.set(global, 'Date', virtual)
}

export function patchFormats(patches: Patches, intl: Untyped): void {
  const formats = intl.DateTimeFormat.prototype
  mapGetter(patches, formats, 'format', format => (date: unknown) => format(orNow(date)))
  patches.swap(formats, 'formatToParts', function (_, [date], original) {
    return original.call(this, orNow(date))
  })
}

export function patchTemporal(patches: Patches, { Now, Instant }: Untyped): void {
  patches.swap(Now, 'instant', incarnation => Instant.fromEpochMilliseconds(wallMs(incarnation)))
  patches.swap(Now, 'zonedDateTimeISO', (_, [zone = Now.timeZoneId()]) =>
    Now.instant().toZonedDateTimeISO(zone),
  )
  for (const kind of ['DateTime', 'Date', 'Time'])
    patches.swap(Now, `plain${kind}ISO`, (_, [zone]) => Now.zonedDateTimeISO(zone)[`toPlain${kind}`]())
}

/** Times of an incarnation's marks by name, in ms. Node has one table for all hosts. */
const marksOf = perIncarnation(() => new Map<unknown, number>())

/** Names of Node's own marks, which all stand at the start of an incarnation. */
const MILESTONES = /^(?:nodeStart|v8Start|environment|bootstrapComplete|loopStart)$/

/** The test's body may also name a mark of its runner, which Node looks up. */
function timeOfMark(incarnation: ProgramIncarnation, name: string): number | string {
  const ms = MILESTONES.test(name) ? 0 : marksOf(incarnation).get(name)
  if (ms === undefined && incarnation.node)
    throw new DOMException(`The "${name}" performance mark has not been set`, 'SyntaxError')
  return ms ?? name
}

const withStart = (incarnation: ProgramIncarnation, [name, options]: Untyped[]): unknown[] => [
  name,
  { ...options, startTime: options?.startTime ?? uptimeMs(incarnation) },
]

function patchPerformance(patches: Patches): void {
  const prototype = Object.getPrototypeOf(performance)
  const before = new Set(performance.getEntries().map(entry => entry.name))
  patches.onUndo(() => {
    for (const name of new Set(performance.getEntries().map(entry => entry.name)))
      if (!before.has(name))
        for (const clear of ['clearMarks', 'clearMeasures', 'clearResourceTimings'] as const)
          performance[clear](name)
  })
  patches.swap(prototype, 'now', uptimeMs)
  mapGetter(patches, prototype, 'timeOrigin', real => currentIncarnation()?.startWallMs ?? real)
  patches.swapClass([perfHooks, globalThis], ['PerformanceMark'], (incarnation, args, construct) =>
    construct(args.length === 0 ? args : withStart(incarnation, args)),
  )
  patches.swap(prototype, 'clearMarks', function (incarnation, [name], original) {
    original.call(this, name)
    if (name === undefined) marksOf(incarnation).clear()
    else marksOf(incarnation).delete(`${name}`)
  })
  patches.swap(prototype, 'mark', function (incarnation, args, original) {
    const mark = original.apply(this, withStart(incarnation, args))
    marksOf(incarnation).set(mark.name, mark.startTime)
    return mark
  })
  patches.swap(prototype, 'measure', function (incarnation, [name, from, to], original) {
    const span = { end: to, ...(typeof from === 'string' ? { start: from } : from) }
    if (span.start === undefined || span.duration === undefined) span.end ??= uptimeMs(incarnation)
    for (const side of ['start', 'end'])
      if (typeof span[side] === 'string') span[side] = timeOfMark(incarnation, span[side])
    return original.call(this, name, span)
  })
}

/** Times of events, in ms. An event that Node makes gets its time when that is first read. */
const eventTimes = new WeakMap<object, number>()

function patchEventTimestamps(patches: Patches): void {
  const stamp = (incarnation: ProgramIncarnation, event: object): object => {
    if (!eventTimes.has(event)) eventTimes.set(event, uptimeMs(incarnation))
    return event
  }
  const realStamp = Object.getOwnPropertyDescriptor(Event.prototype, 'timeStamp')!.get!
  patches.define(Event.prototype, 'timeStamp', {
    get() {
      const incarnation = currentIncarnation()
      return eventTimes.get(incarnation ? stamp(incarnation, this) : this) ?? realStamp.call(this)
    },
  })
  for (const name of ['Event', 'CustomEvent'])
    patches.swapClass([globalThis], [name], (incarnation, args, construct) =>
      stamp(incarnation, construct(args)),
    )
  patches.swapClass([buffer, globalThis], ['File'], (incarnation, args, construct) => {
    const [parts, name, options] = args
    if (args.length < 2 || options?.lastModified !== undefined) return construct(args)
    return construct([
      parts,
      name,
      { type: options?.type, endings: options?.endings, lastModified: wallMs(incarnation) },
    ])
  })
}

/** A histogram takes no 0, so the shortest time is 1 ns. */
const recordSince = (
  incarnation: ProgramIncarnation,
  histogram: RecordableHistogram,
  startMs: number,
): void => histogram.record(Math.max(1, Math.round((uptimeMs(incarnation) - startMs) * 1e6)))

function timerify(incarnation: ProgramIncarnation, [work, options]: Untyped[], original: Untyped): unknown {
  // Node checks the arguments.
  const timed = original(work, options)
  if (options?.histogram === undefined) return timed
  const measured = (call: () => Untyped): Untyped => {
    const startMs = uptimeMs(incarnation)
    const record = (): void => recordSince(incarnation, options.histogram, startMs)
    const result = call()
    if (typeof result?.finally === 'function') return result.finally(record)
    record()
    return result
  }
  return new Proxy(original(work), {
    apply: (target, self, args) => measured(() => Reflect.apply(target, self, args)),
    construct: (target, args) => measured(() => Reflect.construct(target, args)),
  })
}

const histogramPrototype = Object.getPrototypeOf(perfHooks.createHistogram())
/** Time of each histogram's latest `recordDelta`, in ms. */
const deltaStarts = new WeakMap<object, number>()

function patchHistograms(patches: Patches): void {
  for (const target of [Object.getPrototypeOf(performance), perfHooks])
    patches.swap(target, 'timerify', timerify)
  patches.swap(histogramPrototype, 'recordDelta', function (incarnation) {
    if (deltaStarts.has(this)) recordSince(incarnation, this, deltaStarts.get(this)!)
    deltaStarts.set(this, uptimeMs(incarnation))
  })
}

export function patchClocks(patches: Patches): void {
  patchDate(patches, globalThis)
  patchFormats(patches, Intl)
  // Some distributions build Node without it.
  if ('Temporal' in globalThis) patchTemporal(patches, Temporal)
  patchEventTimestamps(patches)
  patchHistograms(patches)
  patchPerformance(patches)
  patches.swap(os, 'uptime', incarnation => incarnation.machine.clock.now() / 1e6)
  patches.swap(process, 'uptime', incarnation => uptimeMs(incarnation) / 1_000)
  patches.swap(process.hrtime, 'bigint', incarnation => BigInt(incarnation.machine.clock.now()) * 1_000n)
  patches.swap(process, 'hrtime', (incarnation, [[seconds, nanoseconds] = [0, 0]]) => {
    const us = incarnation.machine.clock.now()
    const rest = (us % 1e6) * 1_000 - nanoseconds
    return [Math.floor(us / 1e6) - seconds - (rest < 0 ? 1 : 0), rest < 0 ? rest + 1e9 : rest]
  })
}
