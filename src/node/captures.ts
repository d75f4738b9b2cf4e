/** Captures requested on a node: one instance of the module "capture" for each, removed when the capture ends. */

import { StackError } from '../base/errors.ts'
import { captureModule, openCaptureFile } from '../module/capture/capture-file.ts'
import type { CaptureSink } from '../module/capture/capture-options.ts'
import type { CaptureTotals } from '../module/capture/capture-recording.ts'
import type { AnyQueue, Stream } from '../streams/index.ts'
import type { CaptureRequest } from './control-requests.ts'
import type { Node } from './node.ts'
import { describeStream, findStream, hasFramesBelow, instanceBelow } from './plumbing.ts'

const CAPTURES_MAX = 64

/** A running or finished capture. */
interface RunningCapture {
  readonly id: string
  /** The capture point, such as `tun0` or `tun0/impair`. */
  readonly at: string
  /** Settles when the capture ends, on its own or through {@link Captures.stop}. */
  readonly done: Promise<CaptureTotals>
  readonly end: () => void
}

export class Captures {
  private readonly node: Node
  private readonly running = new Map<string, RunningCapture>()
  private next = 1

  constructor(node: Node) {
    this.node = node
  }

  /**
   * Starts a capture.
   * @param sink - the destination; defaults to the file named in the request
   * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` for invalid options or filter, or any error from opening the
   * file
   */
  start(request: CaptureRequest, sink?: CaptureSink): RunningCapture {
    if (this.running.size >= CAPTURES_MAX)
      throw new StackError('ERR_BUSY', `${CAPTURES_MAX} captures are running`)
    const stream = this.streamOf(request)
    const label = request.module ?? 'head'
    const above = instanceBelow(stream, label)
    const frames = hasFramesBelow(describeStream(stream), label)
    const id = String(this.next++)
    let settle: (totals: CaptureTotals) => void = () => {}
    const done = new Promise<CaptureTotals>(resolve => {
      settle = resolve
    })
    let own: AnyQueue | null = null
    const end = (): void => {
      if (own !== null && !own.removed && !stream.isClosed) stream.remove(own)
    }
    const ended = (): void => {
      this.running.delete(id)
      const totals = own === null ? null : (own.state as { totals: CaptureTotals }).totals
      settle(totals ?? { seen: 0, recorded: 0, bytes: 0, notRecorded: 0 })
      // The module itself is closing the sink, so remove the module only after it returns.
      setImmediate(end)
    }
    const target = sink ?? fileSink(request)
    try {
      own = insertCapture(stream, above, { ...moduleOptions(request, withEnd(target, ended)), frames })
    } catch (error) {
      // No module took over the sink, so close it here or its file would leak.
      target.close?.()
      throw error
    }
    const at = request.module === undefined ? stream.name : `${stream.name}/${request.module}`
    const capture: RunningCapture = { id, at, done, end }
    this.running.set(id, capture)
    if (request.seconds !== undefined) {
      const timer = setTimeout(end, request.seconds * 1_000)
      void done.then(() => clearTimeout(timer))
    }
    return capture
  }

  /** Ends a capture. @throws StackError `ERR_NOT_FOUND` */
  stop(id: string): Promise<CaptureTotals> {
    const capture = this.running.get(id)
    if (capture === undefined) {
      const hint = `running: ${[...this.running.keys()].join(', ') || 'none'}`
      throw new StackError('ERR_NOT_FOUND', `there is no capture ${id}`, { hint })
    }
    capture.end()
    return capture.done
  }

  /** Ends all captures. */
  close(): void {
    for (const capture of [...this.running.values()]) capture.end()
  }

  private streamOf(request: CaptureRequest): Stream {
    const name = request.stream ?? linkWithPackets(this.node)
    if (name === undefined) throw new StackError('ERR_NOT_FOUND', 'the node has no link to capture on')
    return findStream(this.node.runtime, name)
  }
}

/** @returns the first link that can carry packets, or else the first link; undefined if there are no links */
function linkWithPackets({ links }: Node): string | undefined {
  const all = [...links.values()]
  return (all.find(link => link.isJoined()) ?? all[0])?.config.name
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

function fileSink({ file }: CaptureRequest): CaptureSink {
  if (file === undefined) throw new StackError('ERR_BAD_ARGUMENT', 'file: where the capture goes is missing')
  return openCaptureFile(file)
}

/** Wraps a sink so that `ended` is called when it closes. */
function withEnd(sink: CaptureSink, ended: () => void): CaptureSink {
  return {
    startedAtUs: sink.startedAtUs,
    ...(sink.wallClockUs === undefined ? {} : { wallClockUs: sink.wallClockUs.bind(sink) }),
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
