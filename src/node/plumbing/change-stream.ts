/** Changes and captures at the joints of a node's plumbing, on all its processors. */

import { IMPAIRED_ROLE } from '../../stack/base/mark.ts'
import type { CaptureSink } from '../../stack/module/capture/capture-options.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { EventLog } from '../base/event-log.ts'
import { effectiveValues, refuseOrphanKeys } from '../config/impair-entries.ts'
import type { Features } from '../features.ts'
import { withoutSecrets } from '../services/option-effects.ts'
import { type CapturePoint, captureAt } from './capture-point.ts'
import { findStream, type StreamView } from './plumbing.ts'
import type { CaptureRequest } from './requests.ts'
import { IMPAIR, prepareStreamChange, type StreamChange } from './stream-change.ts'

type StreamCapture = CaptureRequest & { stream: string }

export interface PlumbedNode {
  readonly features: Features
  readonly runtime: Runtime
  readonly events: Pick<EventLog, 'add'>
  /** Null unless the node has several processors. */
  readonly whole: {
    changeStream(change: StreamChange): Promise<StreamView>
    capture(request: StreamCapture, openSink: () => CaptureSink): Promise<CapturePoint>
  } | null
}

/** Also logs the change. */
export async function changeStream(
  { features, whole, runtime, events }: PlumbedNode,
  change: StreamChange,
): Promise<StreamView> {
  refuseOrphanKeyChange(runtime, change)
  const stream = await (whole?.changeStream(change) ?? (await prepareStreamChange(runtime, change)).commit())
  markImpairment(runtime, change, stream)
  if (change.op === 'faults') {
    const { impair } = change
    events.add(
      'info',
      'link.impaired',
      `${change.stream}: ${impair === null ? 'mended' : JSON.stringify(impair, (key, value) => (key === 'traceData' ? undefined : value))}`,
    )
    return stream
  }
  const labels = stream.instances.flatMap(({ kind, label }) => (kind === 'module' ? label : []))
  const description =
    change.op === 'configure'
      ? `${change.module} ${JSON.stringify(withoutSecrets(features, change.options, ['links', change.stream, 'modules', '0', change.module]))}`
      : labels.join(', ') || 'no module'
  events.add('info', 'plumbing.changed', `${change.op} on ${stream.name}: ${description}`)
  return stream
}

/** The faults of a lab are on the timeline by themselves. An `impair` that is pushed by hand needs a mark. */
function markImpairment(
  runtime: Runtime,
  change: StreamChange,
  { name, under, instances }: StreamView,
): void {
  if (under === null) return
  if ((change.op === 'push' || (change.op === 'insert' && change.fault !== true)) && change.module === IMPAIR)
    runtime.markRole({ kind: 'service', text: `impairs ${name}`, role: [name, IMPAIRED_ROLE] })
  else if (
    runtime.roles.get(name)?.role?.[1] === IMPAIRED_ROLE &&
    !instances.some(one => one.module === IMPAIR)
  )
    runtime.markRole({ kind: 'service', text: `no longer impairs ${name}`, role: [name, null] })
}

export const startCapture = (
  { whole, runtime }: PlumbedNode,
  request: StreamCapture,
  openSink: () => CaptureSink,
): CapturePoint | Promise<CapturePoint> =>
  whole?.capture(request, openSink) ?? captureAt(findStream(runtime, request.stream), request, openSink)

/**
 * Refuses a change of a stream that gives `impair` a value which only modifies a missing one.
 * The faults of a lab are exempt: it has checked them, and may add the missing value later.
 * @throws StackError `ERR_BAD_CONFIG`
 */
function refuseOrphanKeyChange(runtime: Runtime, change: StreamChange): void {
  if (change.op === 'faults') return refuseOrphanKeys(change.impair)
  if (!('options' in change) || ('fault' in change && change.fault)) return
  if (change.op !== 'configure')
    return change.module === IMPAIR ? refuseOrphanKeys(change.options) : undefined
  const { info, state } = findStream(runtime, change.stream).find(change.module)
  if (info.name !== IMPAIR) return
  const { reset } = (change.options ?? {}) as { reset?: unknown }
  refuseOrphanKeys(change.options, String(reset) === 'true' ? {} : effectiveValues(info.describe!(state)))
}
