/** Each host has its own performance entries, and its observers get only those. */
import { type PerformanceEntry, PerformanceObserver, performance } from 'node:perf_hooks'
import { observerKeys } from '../internals.ts'
import { currentLife, type Life, outsideLives, perLife } from '../life.ts'
import type { Patches, Untyped } from '../patches.ts'
import { atEnd, divideForHosts, swapForHosts } from './for-hosts.ts'

const timelineOf = perLife(() => ({
  entries: { mark: [], measure: [], resource: [] } as Record<string, PerformanceEntry[]>,
  /** Most entries of the type `resource`. The default is Node's. */
  resourcesMax: 250,
  events: new EventTarget() as Untyped,
}))

function entriesOf(life: Life, name?: unknown, type?: unknown): PerformanceEntry[] {
  return Object.values(timelineOf(life).entries)
    .flat()
    .filter(entry => name === undefined || entry.name === `${name}`)
    .filter(entry => type === undefined || entry.entryType === type)
    .sort((a, b) => a.startTime - b.startTime)
}

const KINDS = [
  ['mark', 'mark', 'clearMarks'],
  ['measure', 'measure', 'clearMeasures'],
  ['resource', 'markResourceTiming', 'clearResourceTimings'],
] as const

function patchEntries(patches: Patches): void {
  const prototype = Object.getPrototypeOf(performance)
  for (const [type, add, clear] of KINDS) {
    swapForHosts(patches, prototype, add, function (life, args, original) {
      const entry = original.apply(this, args)
      const { entries, resourcesMax } = timelineOf(life)
      if (type !== 'resource' || entries[type]!.length < resourcesMax) entries[type]!.push(entry)
      return entry
    })
    swapForHosts(patches, prototype, clear, function (life, [name], original) {
      const { entries } = timelineOf(life)
      entries[type] = entries[type]!.filter(entry => name !== undefined && entry.name !== `${name}`)
      // Node's own list must not grow without end.
      original.call(this, name)
    })
  }
  swapForHosts(patches, prototype, 'getEntries', life => entriesOf(life))
  swapForHosts(patches, prototype, 'getEntriesByName', (life, [name, type]) => entriesOf(life, name, type))
  swapForHosts(patches, prototype, 'getEntriesByType', (life, [type]) => entriesOf(life, undefined, type))
  swapForHosts(patches, prototype, 'setResourceTimingBufferSize', (life, [size]) => {
    timelineOf(life).resourcesMax = size
  })
  for (const name of ['addEventListener', 'removeEventListener', 'dispatchEvent'])
    swapForHosts(patches, performance, name, (life, args) => timelineOf(life).events[name](...args))
  divideForHosts(patches, performance, ['onresourcetimingbufferfull'])
}

function bindObserver(life: Life, observer: Untyped): void {
  const { offer, dispatch } = observerKeys
  const { [offer]: accept, [dispatch]: deliver } = observer
  // All observers of the process share one immediate, which must not end with a host.
  observer[offer] = (entry: unknown) =>
    currentLife() === life && outsideLives(() => accept.call(observer, entry))
  observer[dispatch] = () => life.guard(() => deliver.call(observer))
  atEnd(life, () => observer.disconnect())
}

export function patchTimeline(patches: Patches): void {
  patchEntries(patches)
  swapForHosts(patches, PerformanceObserver.prototype, 'observe', function (life, [options], original) {
    if (!Object.hasOwn(this, observerKeys.offer)) bindObserver(life, this)
    original.call(this, options?.buffered ? { ...options, buffered: false } : options)
    if (options.buffered && options.type)
      for (const entry of entriesOf(life, undefined, options.type)) this[observerKeys.offer](entry)
  })
}
