/** Keeps a failed queue in `runtime.failures` for as long as either direction of its link drops everything. */
import { noteCodeFailure } from '../../streams/checks/code-failure.ts'
import type { ModuleFailure } from '../../streams/checks/failures.ts'
import type { Stream } from '../../streams/stream.ts'

export type QueueFailure = Pick<ModuleFailure, 'module' | 'reason' | 'place'>

const failed = new WeakMap<Stream, Set<QueueFailure>>()

/** Lists the failure, unless it is listed. A dismissed one returns, since dismissing it does not open the link. */
export function noteQueueFailure(stream: Stream, failure: QueueFailure): void {
  const { failures } = stream.runtime
  const known = failed.get(stream) ?? new Set()
  if (known.has(failure))
    for (const one of failures.list()) if (one.module === failure.module && one.stream === stream.name) return
  if (!known.has(failure)) noteCodeFailure(stream.runtime, { ...failure, stream: stream.name, noun: 'queue' })
  failed.set(stream, known.add(failure))
  failures.note({ ...failure, stream: stream.name, isStopped: true, kind: 'queue' })
}

export function forgetQueueFailure(stream: Stream, failure: QueueFailure): void {
  const known = failed.get(stream)
  known?.delete(failure)
  if ([...(known ?? [])].some(({ module }) => module === failure.module)) return
  stream.runtime.failures.forget(one => one.module === failure.module && one.stream === stream.name)
}
