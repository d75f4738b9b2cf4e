/** Remembers modules that failed and were removed from their streams, so that a fixed version can take their place. */

import { declareCounters, plainCounters, REQUESTED } from '../base/counters.ts'
import type { ModuleFailure } from '../streams/health/failures.ts'
import { closeModule } from '../streams/instance.ts'
import { CTL_LINK_INFO, controlCode, makeLinkInfo, readLinkInfo } from '../streams/link-info.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { M_DATA, M_PCPROTO, M_PROTO } from '../streams/mblk/types.ts'
import { type AnyModule, type AnyQueue, builtIn } from '../streams/module.ts'
import { detach, flushRemoved, place, plumbingChanged } from '../streams/plumbing.ts'
import { putnext } from '../streams/putnext.ts'
import { makePair } from '../streams/queue.ts'
import { listedName, listFailure } from './code-failure.ts'
import { changeInstance, instanceOf, openedWith, policyOf, recordPolicy } from './instance.ts'

const COUNTERS = declareCounters({
  'dropped-module-fault': REQUESTED,
})

type Stream = AnyQueue['stream']

/** Most failed modules remembered for one stream, beside those that stop it. The oldest are forgotten first. */
const FAILED_MAX = 24
const NONE: readonly AnyQueue[] = []
const failedInstances = new WeakMap<Stream, readonly AnyQueue[]>()
const stoppers = new WeakSet<AnyModule>()

/** @returns the read queues of the stream's failed modules, in the order in which they threw */
export function failedInstancesOn(stream: Stream): readonly AnyQueue[] {
  return failedInstances.get(stream) ?? NONE
}

export const isStopper = ({ info }: AnyQueue): boolean => stoppers.has(info)

/** The read queue of the stopper that stands in a failed module's place; null if there is none. */
export const stopperOf = (read: AnyQueue): AnyQueue | null => instanceOf(read).stopper

/** @param read - read queue of the instance that was just removed */
function recordFailedInstance(
  read: AnyQueue,
  stopper: AnyQueue | null,
  cause: Pick<ModuleFailure, 'reason' | 'place'>,
): void {
  const { stream } = read
  if (stopper !== null) changeInstance(read, { stopper })
  const all = [...failedInstancesOn(stream), read]
  failedInstances.set(
    stream,
    all.filter((one, at) => at >= all.length - FAILED_MAX || stopperOf(one) !== null),
  )
  const { info } = read
  const fault = {
    kind: 'plain',
    module: info.name,
    stream: listedName(stream),
    ...cause,
    source: info,
  } as const
  listFailure(stream.runtime, fault, stopper !== null && stream.isNamed)
}

/** True if a reload has replaced this version of a module. Its failures are then no news. */
export const isOutdated = ({ registry }: Stream['runtime'], info: AnyModule): boolean =>
  registry.has(info.name) && registry.find(info.name) !== info

/** Forgets the failures of some modules on a named stream, unless they last on another socket of that name. */
export function clearFailures(stream: Stream, shouldClear: (failure: ModuleFailure) => boolean): void {
  const { runtime, name } = stream
  const persistsOn = (other: Stream, module: string): boolean =>
    other !== stream &&
    failedInstancesOn(other).some(({ info }) => info.name === module) &&
    listedName(other) === name
  runtime.failures.forget(
    one =>
      one.stream === name &&
      shouldClear(one) &&
      ![...runtime.streams].some(other => persistsOn(other, one.module)),
  )
}

/** Forgets failed modules that were replaced or dismissed. Data passes their positions again. */
export function clearFailedInstances(stream: Stream, shouldClear: (read: AnyQueue) => boolean): void {
  const cleared = failedInstancesOn(stream).filter(shouldClear)
  if (cleared.length === 0) return
  const left = failedInstancesOn(stream).filter(read => !cleared.includes(read))
  failedInstances.set(stream, left)
  const has = (queues: readonly AnyQueue[], name: string): boolean => queues.some(q => q.info.name === name)
  if (stream.isNamed)
    clearFailures(stream, ({ module, noun }) => !noun && has(cleared, module) && !has(left, module))
  // This comes last, because it sends messages, at which a module may fail again.
  for (const stopper of cleared.map(stopperOf)) if (stopper !== null) stream.remove(stopper)
}

function optionsText(read: AnyQueue): string | undefined {
  try {
    return JSON.stringify(openedWith(read))
  } catch {
    return undefined
  }
}

/**
 * Lets a new instance replace a failed one of the same name, if possible one with the same options. It keeps the
 * `onFault` of that one's entry in a file.
 */
export function replaceFailed(read: AnyQueue): void {
  const { stream, info } = read
  const failed = failedInstancesOn(stream).filter(one => one.info.name === info.name)
  if (failed.length === 0) return
  const old = failed.findLast(one => optionsText(one) === optionsText(read)) ?? failed.at(-1)!
  recordPolicy(read, instanceOf(read).policy ?? instanceOf(old).policy)
  const failure = stream.runtime.failures
    .list()
    .find(one => !one.noun && one.module === info.name && one.stream === stream.name)
  if (failure !== undefined) changeInstance(read, { replaced: failure })
  clearFailedInstances(stream, one => one === old)
}

/**
 * Removes a module that has failed, and remembers it until it is replaced or dismissed. A stopper takes its place,
 * unless it asked for `remove`.
 * @param where - the file and line of the failure, if they are known
 */
export function removeFailedInstance(read: AnyQueue, reason: string, where: string | null = null): void {
  const { stream } = read
  const isStopped = policyOf(read) === 'stop'
  const stopper = isStopped ? makePair<unknown>(stream, makeStopper(read.info.name, reason), null) : null
  if (read.keeper !== null) read.keeper.hasFailed = true
  if (stopper !== null) {
    stopper.next = read.next
    stopper.other.next = read.other.next
    place(stopper, read.other.next!.other, read.next!)
    // The output of calls that are still in progress ends there too.
    read.next = stopper
    read.other.next = stopper.other
    read.removed = read.other.removed = true
    closeModule(read)
  } else detach(read)
  flushRemoved(read)
  recordFailedInstance(read, stopper, { reason, place: where })
  stream.runtime.reclaimLater(read)
  plumbingChanged(stream)
}

/** Removes an instance that was just inserted. A link that its predecessor had stopped stays stopped. */
export function undoInsert(read: AnyQueue): void {
  const failure = instanceOf(read).replaced
  if (failure === undefined || read.removed) return read.stream.remove(read)
  if (failure.isStopped) recordPolicy(read, 'stop')
  removeFailedInstance(read, failure.reason, failure.place)
}

/**
 * Forgets failures, and opens the links that they had stopped. A later reload no longer puts those modules back.
 * @returns the failures that were dismissed
 */
export function dismissFailures(
  runtime: Stream['runtime'],
  isChosen: (failure: ModuleFailure) => boolean,
): ModuleFailure[] {
  const matching = runtime.failures.list().filter(isChosen)
  for (const stream of [...runtime.streams])
    clearFailedInstances(stream, ({ info }) =>
      matching.some(one => one.module === info.name && one.stream === listedName(stream)),
    )
  runtime.failures.forget(one => matching.includes(one))
  return matching
}

/**
 * The queue that is now above a removed instance's position. Its original neighbour may have been removed or replaced
 * too.
 */
export function queueAbove(read: AnyQueue): AnyQueue {
  let above = read.next!
  while (above.removed) above = above.next!
  return above
}

/** A module that drops all data, and reports its link as down. It has the name of the module that it stands in for. */
function makeStopper(name: string, reason: string): AnyModule {
  const counters = plainCounters(COUNTERS)
  const put = (q: AnyQueue, mp: Mblk): void => {
    const link = controlCode(mp) === CTL_LINK_INFO ? readLinkInfo(mp) : null
    const isData = mp.type === M_DATA || mp.type === M_PROTO || mp.type === M_PCPROTO
    if (link === null && !isData) return putnext(q, mp)
    freemsg(mp)
    if (isData) counters['dropped-module-fault']++
    const down = link === null ? null : makeLinkInfo(q.stream.runtime.arena, { ...link, up: false })
    if (down !== null) putnext(q, down)
  }
  const info = builtIn<AnyModule>({
    name,
    hiwat: 1,
    lowat: 0,
    packets: 'none',
    superDatagrams: true,
    open: () => null,
    close() {},
    read: { put },
    write: { put },
    counters: () => counters,
    describe: () => ({ failed: reason }),
  })
  stoppers.add(info)
  return info
}
