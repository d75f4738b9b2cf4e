/** The captures that were requested on a node. */

import { StackError } from '../../stack/base/errors.ts'
import { openCaptureFile } from '../../stack/module/capture/capture-file.ts'
import type { CaptureSink } from '../../stack/module/capture/capture-options.ts'
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import { upperOf } from '../config/own-link.ts'
import type { NodeLink } from '../links/link.ts'
import type { CapturePoint } from './capture-point.ts'
import { type PlumbedNode, startCapture } from './change-stream.ts'
import type { CaptureRequest } from './requests.ts'

const CAPTURES_MAX = 64

interface CapturedNode extends PlumbedNode {
  readonly links: ReadonlyMap<string, NodeLink>
}

/** A running or finished capture. */
interface RunningCapture extends CapturePoint {
  readonly id: string
  /** The capture point, such as `tun0` or `tun0/impair`. */
  readonly at: string
}

export class Captures {
  private readonly node: CapturedNode
  private readonly running = new Map<string, RunningCapture>()
  /** Number of captures that wait for other processors to begin. */
  private starting = 0
  private next = 1

  constructor(node: CapturedNode) {
    this.node = node
  }

  /**
   * Starts a capture.
   * @param sink - the destination; defaults to the file named in the request
   * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` for invalid options or filter, or any error from opening the
   * file
   */
  async start(request: CaptureRequest, sink?: CaptureSink): Promise<RunningCapture> {
    if (this.running.size + this.starting >= CAPTURES_MAX)
      throw new StackError('ERR_BUSY', `${CAPTURES_MAX} captures are running`)
    const stream = request.stream ?? linkWithPackets(this.node)
    if (stream === undefined) throw new StackError('ERR_NOT_FOUND', 'the node has no link to capture on')
    const openSink = (): CaptureSink => sink ?? fileSink(request)
    this.starting++
    let point: CapturePoint
    try {
      point = await startCapture(this.node, { ...request, stream }, openSink)
    } finally {
      this.starting--
    }
    const { done, end } = point
    const id = String(this.next++)
    const at = request.module === undefined ? stream : `${stream}/${request.module}`
    const capture: RunningCapture = { id, at, done, end }
    this.running.set(id, capture)
    void done.then(() => this.running.delete(id))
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
}

/** @returns the first link below IP that can carry packets, or else the first link; undefined if there are no links */
function linkWithPackets({ links }: CapturedNode): string | undefined {
  const all = [...links.values()]
  return (all.find(link => link.isJoined() && upperOf(link.config) === undefined) ?? all[0])?.config.name
}

function fileSink({ file }: CaptureRequest): CaptureSink {
  if (file === undefined) throw new StackError('ERR_BAD_ARGUMENT', 'file: where the capture goes is missing')
  return openCaptureFile(file)
}
