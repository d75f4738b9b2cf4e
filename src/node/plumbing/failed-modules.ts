/** Reads and dismisses the failed modules of a stack. Every report of them begins here. */
import { listedName } from '../../stack/checks/code-failure.ts'
import {
  dismissFailures,
  failedInstancesOn,
  queueAbove,
  stopperOf,
} from '../../stack/checks/failed-instances.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { kindOfStream } from '../../stack/streams/stream-kinds.ts'
import { affectsDataPath, type FailedModule, type FailureChoice, failureName } from '../base/failed-module.ts'
import { formatFailure } from '../base/failure-words.ts'

/** Longest reason in a report, in characters. The node's log has all of it. */
const REASON_MAX = 1_000

/** True if data may still flow on a stream after one of its modules has failed. */
const canStillFlow = (stream: Stream): boolean =>
  stream.isNamed || ['datagram', 'control'].includes(kindOfStream(stream))

/** The failures of one stack, oldest first. */
export function failedModulesOf(runtime: Runtime): FailedModule[] {
  const failures = runtime.failures.list()
  if (failures.length === 0) return []
  const failed = [...runtime.streams].flatMap(failedInstancesOn).filter(({ stream }) => canStillFlow(stream))
  return failures.map(failure => {
    const read = failed.findLast(
      ({ info, stream }) =>
        failure.noun === undefined && info.name === failure.module && listedName(stream) === failure.stream,
    )
    // The list does not know whether a socket without a name is still open.
    const isStopped = failure.isStopped || (read !== undefined && stopperOf(read) !== null)
    const above = read && queueAbove(read)
    const instances = read?.stream.instances()
    // A failed module leads to its stopper, which has its position.
    const at = instances?.findIndex(({ queue }) => queue === above) ?? -1
    return {
      ...failure,
      reason: failure.reason.slice(0, REASON_MAX),
      isStopped,
      isOpen: read !== undefined && !isStopped,
      below: instances === undefined ? null : (instances[at - Number(isStopped)]?.label ?? 'head'),
    }
  })
}

/** One line for each failure that has stopped a link, or left it without the module. */
export const linkFailureTexts = (runtime: Runtime): string[] =>
  failedModulesOf(runtime).filter(affectsDataPath).map(formatFailure)

/** Forgets failures, and opens the links that they had stopped. @returns them as they were */
export function dismissOn(runtime: Runtime, choice: FailureChoice): FailedModule[] {
  const isSelected = ({ stream, module }: Required<FailureChoice>): boolean =>
    stream === (choice.stream ?? stream) && module === (choice.module ?? module)
  const selected = failedModulesOf(runtime).filter(isSelected)
  dismissFailures(runtime, isSelected)
  return selected
}

/** Unites the lists of a node's threads. Each thread has the failures of a link, but only its own connections. */
export function mergeFailures(lists: readonly (readonly FailedModule[])[]): FailedModule[] {
  const united = new Map<string, FailedModule>()
  for (const one of lists.flat()) {
    const key = `${one.noun} ${failureName(one)}`
    const first = united.get(key)
    const count = affectsDataPath(one)
      ? Math.max(first?.count ?? 0, one.count)
      : (first?.count ?? 0) + one.count
    united.set(key, { ...(first ?? one), count })
  }
  return [...united.values()]
}
