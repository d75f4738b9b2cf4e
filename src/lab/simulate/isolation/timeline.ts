/** Each host has its own performance entries, and its observers get only those. */
import { type PerformanceEntry, PerformanceObserver, performance } from 'node:perf_hooks'
import {
  currentIncarnation,
  outsideIncarnations,
  type ProgramIncarnation,
  perIncarnation,
} from '../incarnation.ts'
import { observerKeys } from '../internals.ts'
import type { Patches, Untyped } from '../patches.ts'
import { atEnd, isolatePerHost, swapForHosts } from './for-hosts.ts'

const timelineOf = perIncarnation(() => ({
  entries: { mark: [], measure: [], resource: [] } as Record<string, PerformanceEntry[]>,
  /** Most entries of the type `resource`. The default is Node's. */
  resourcesMax: 250,
  events: new EventTarget() as Untyped,
}))

function entriesOf(incarnation: ProgramIncarnation, name?: unknown, type?: unknown): PerformanceEntry[] {
  return Object.values(timelineOf(incarnation).entries)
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
    swapForHosts(patches, prototype, add, function (incarnation, args, original) {
      const entry = original.apply(this, args)
      const { entries, resourcesMax } = timelineOf(incarnation)
      if (type !== 'resource' || entries[type]!.length < resourcesMax) entries[type]!.push(entry)
      return entry
    })
    swapForHosts(patches, prototype, clear, function (incarnation, [name], original) {
      const { entries } = timelineOf(incarnation)
      entries[type] = entries[type]!.filter(entry => name !== undefined && entry.name !== `${name}`)
      // Node's own list must not grow without end.
      original.call(this, name)
    })
  }
  swapForHosts(patches, prototype, 'getEntries', incarnation => entriesOf(incarnation))
  swapForHosts(patches, prototype, 'getEntriesByName', (incarnation, [name, type]) =>
    entriesOf(incarnation, name, type),
  )
  swapForHosts(patches, prototype, 'getEntriesByType', (incarnation, [type]) =>
    entriesOf(incarnation, undefined, type),
  )
  swapForHosts(patches, prototype, 'setResourceTimingBufferSize', (incarnation, [size]) => {
    timelineOf(incarnation).resourcesMax = size
  })
  for (const name of ['addEventListener', 'removeEventListener', 'dispatchEvent'])
    swapForHosts(patches, performance, name, (incarnation, args) =>
      timelineOf(incarnation).events[name](...args),
    )
  isolatePerHost(patches, performance, ['onresourcetimingbufferfull'])
}

function bindObserver(incarnation: ProgramIncarnation, observer: Untyped): void {
  const { offer, dispatch } = observerKeys
  const { [offer]: accept, [dispatch]: deliver } = observer
  // All observers of the process share one immediate, which must not end with a host.
  observer[offer] = (entry: unknown) =>
    currentIncarnation() === incarnation && outsideIncarnations(() => accept.call(observer, entry))
  observer[dispatch] = () => incarnation.guard(() => deliver.call(observer))
  atEnd(incarnation, () => observer.disconnect())
}

export function patchTimeline(patches: Patches): void {
  patchEntries(patches)
  swapForHosts(
    patches,
    PerformanceObserver.prototype,
    'observe',
    function (incarnation, [options], original) {
      if (!Object.hasOwn(this, observerKeys.offer)) bindObserver(incarnation, this)
      original.call(this, options?.buffered ? { ...options, buffered: false } : options)
      if (options.buffered && options.type)
        for (const entry of entriesOf(incarnation, undefined, options.type)) this[observerKeys.offer](entry)
    },
  )
}
