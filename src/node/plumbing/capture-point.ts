/** A capture at one joint of the plumbing: an instance of the module "capture" that is removed when the capture ends. */

import { mustCarryPackets } from '../../stack/module/capture/capture.ts'
import { captureModule } from '../../stack/module/capture/capture-file.ts'
import type { CaptureSink } from '../../stack/module/capture/capture-options.ts'
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import type { AnyQueue } from '../../stack/streams/module.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { describeStream, hasFramesBelow, instanceBelow } from './plumbing.ts'
import type { CaptureRequest } from './requests.ts'

export interface CapturePoint {
  /** Settles when the capture ends, on its own or through {@link end}. */
  readonly done: Promise<CaptureTotals>
  readonly end: () => void
}

/**
 * @param openSink - called once the joint is known to exist
 * @throws StackError `ERR_NOT_FOUND`, `ERR_PLUMBING` above IP, `ERR_BAD_CONFIG` for invalid options or filter, or as
 * `openSink`
 */
export function captureAt(
  stream: Stream,
  request: CaptureRequest,
  openSink: () => CaptureSink,
): CapturePoint {
  mustCarryPackets(stream)
  const label = request.module ?? 'head'
  const above = instanceBelow(stream, label)
  const frames = hasFramesBelow(describeStream(stream), label)
  const { promise: done, resolve: settle } = Promise.withResolvers<CaptureTotals>()
  let own: AnyQueue | null = null
  const end = (): void => {
    if (own !== null && !own.removed && !stream.isClosed) stream.remove(own)
  }
  const onEnded = (): void => {
    const totals = own === null ? null : (own.state as { totals: CaptureTotals }).totals
    settle(totals ?? { seen: 0, recorded: 0, bytes: 0, notRecorded: 0 })
    // The module itself is closing the sink, so remove the module only after it returns.
    setImmediate(end)
  }
  const sink = openSink()
  try {
    own = insertCapture(stream, above, { ...moduleOptions(request, withEnd(sink, onEnded)), frames })
  } catch (error) {
    // No module took over the sink, so close it here or its file would leak.
    sink.close?.()
    throw error
  }
  return { done, end }
}

function insertCapture(stream: Stream, above: AnyQueue, options: unknown): AnyQueue {
  const before = new Set(stream.instances().map(({ queue }) => queue))
  stream.insert(captureModule, options, above)
  return stream.instances().find(({ queue }) => !before.has(queue))!.queue
}

function moduleOptions(request: CaptureRequest, sink: CaptureSink): Record<string, unknown> {
  const { snaplen, filter, count } = request
  return {
    sink,
    comments: true,
    ...(snaplen === undefined ? {} : { snaplen }),
    ...(filter === undefined ? {} : { filter }),
    ...(count === undefined ? {} : { packets: count }),
  }
}

/** Wraps a sink so that `ended` is called when it closes. */
function withEnd(sink: CaptureSink, ended: () => void): CaptureSink {
  return {
    startedAtUs: sink.startedAtUs,
    ...(sink.wallClockUs === undefined ? {} : { wallClockUs: sink.wallClockUs.bind(sink) }),
    ...(sink.merges === undefined ? {} : { merges: sink.merges.bind(sink) }),
    write: bytes => sink.write(bytes),
    close: () => {
      try {
        sink.close?.()
      } finally {
        ended()
      }
    },
  }
}
