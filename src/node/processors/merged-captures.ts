/**
 * Captures of a node with several processors. Each processor records with an instance of its own. When one has packets,
 * the first asks all for theirs and for their time, and writes those that are older than every answer.
 */

import { makeCaptureModule } from '../../stack/module/capture/capture.ts'
import { openCaptureFile } from '../../stack/module/capture/capture-file.ts'
import type { CaptureSink } from '../../stack/module/capture/capture-options.ts'
import { type CaptureTotals, noteFailure } from '../../stack/module/capture/capture-recording.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { CapturePoint } from '../plumbing/capture-point.ts'
import { processorTask } from '../tasks/tasks.ts'
import { CaptureMerge, type CaptureReply } from './capture-merge.ts'
import { CaptureSource } from './capture-source.ts'
import type { NodeShare } from './node-share.ts'

/** Time until the processors are asked again for packets that had to wait, in ms. */
const RETRY_MS = 20
/** Longest wait for the last packets of a capture that ends, in ms. */
const END_MS = 3_000

const TAKE = processorTask<{ key: string; stops: boolean }, CaptureReply>('view.capture-take')
const READY = processorTask<string>('view.capture-ready')

export class MergedCaptures {
  private readonly share: NodeShare
  private readonly sources = new Map<string, CaptureSource>()
  private readonly files = new Map<string, MergedCapture>()

  constructor(share: NodeShare) {
    this.share = share
    const { processors, node } = share
    processors.handle(TAKE, ({ key, stops }) => this.take(key, stops))
    processors.handle(READY, key => this.files.get(key)?.wake())
    node.runtime.registry.unregister('capture')
    // A stream without a name is on one processor only.
    node.runtime.registry.register(
      makeCaptureModule((path, { isNamed }) => (isNamed ? this.fileSource(path) : openCaptureFile(path))),
    )
  }

  /** The sink for this processor's instance of a capture. */
  source(key: string): CaptureSink {
    const { processors } = this.share
    const source = new CaptureSource(() => {
      if (processors.index === 0) this.files.get(key)?.wake()
      else processors.call(0, READY, key).catch(() => {})
    })
    this.sources.set(key, source)
    return source
  }

  /**
   * On the first processor: writes the packets of all sources with this key. The capture closes the sink.
   * @param sinceUs - time of the oldest packet that belongs to it; now by default
   */
  collect(key: string, sink: CaptureSink, sinceUs?: number): MergedCapture {
    const { processors, node } = this.share
    this.files.get(key)?.finish()
    const ask = async (stops: boolean): Promise<CaptureReply[]> => [
      this.take(key, stops),
      ...(await processors.callOthers(TAKE, { key, stops })),
    ]
    const capture = new MergedCapture(node.runtime, sink, ask, sinceUs)
    this.files.set(key, capture)
    void capture.done.then(() => this.files.get(key) === capture && this.files.delete(key))
    return capture
  }

  /** Ends all captures, with the last packets of each processor. */
  async close(): Promise<void> {
    const running = [...this.files.values()]
    for (const capture of running) capture.end()
    await Promise.all(running.map(({ done }) => done))
  }

  private fileSource(path: string): CaptureSink {
    const key = `file ${path}`
    if (this.share.processors.index === 0) this.collect(key, openCaptureFile(path))
    return this.source(key)
  }

  private take(key: string, stops: boolean): CaptureReply {
    const chunk = this.sources.get(key)?.take(stops) ?? null
    if (chunk === null || chunk.hasEnded) this.sources.delete(key)
    return { nowUs: this.share.node.runtime.clock.now(), piece: chunk }
  }
}

class MergedCapture implements CapturePoint {
  readonly done: Promise<CaptureTotals>
  private readonly runtime: Runtime
  private readonly sink: CaptureSink
  private readonly merge: CaptureMerge
  private readonly fetch: (stops: boolean) => Promise<CaptureReply[]>
  private readonly result = Promise.withResolvers<CaptureTotals>()
  private state: 'idle' | 'asking' | 'finished' = 'idle'
  private needsRound = false
  /** Set once the capture is to end. */
  private ending: NodeJS.Timeout | null = null

  constructor(runtime: Runtime, sink: CaptureSink, ask: MergedCapture['fetch'], sinceUs?: number) {
    this.runtime = runtime
    this.sink = sink
    this.fetch = ask
    this.merge = new CaptureMerge(sink, runtime.clock.now(), sinceUs)
    this.done = this.result.promise
  }

  readonly end = (): void => {
    if (this.state === 'finished') return
    this.ending ??= setTimeout(() => this.finish(), END_MS)
    this.wake()
  }

  wake(): void {
    this.needsRound = true
    if (this.state !== 'idle') return
    this.state = 'asking'
    // A module may be in the middle of a write.
    setImmediate(() => void this.round())
  }

  /** Ends the file with what has arrived. */
  finish(): void {
    if (this.state === 'finished') return
    this.state = 'finished'
    clearTimeout(this.ending ?? undefined)
    this.guarded(() => this.merge.finish(this.runtime.clock.now()))
    this.guarded(() => this.sink.close?.())
    this.result.resolve(this.merge.totals)
  }

  private async round(): Promise<void> {
    const { merge } = this
    if (this.state !== 'asking') return
    this.needsRound = false
    const replies = await this.fetch(this.ending !== null).catch(() => null)
    if (this.state !== 'asking') return
    if (replies === null) return this.finish()
    this.state = 'idle'
    merge.align(this.runtime.clock.now())
    this.guarded(() => merge.add(replies))
    if (replies.every(({ piece }) => piece?.hasEnded ?? true)) this.finish()
    else if (merge.totals.failure !== undefined || merge.isFull) this.end()
    else if (this.needsRound) this.wake()
    else if (merge.holdsPackets) setTimeout(() => this.wake(), RETRY_MS).unref()
  }

  /** A failure such as a full disk ends the capture, not the node. */
  private guarded(write: () => void): void {
    try {
      write()
    } catch (error) {
      noteFailure(this.runtime, this.merge.totals, error)
    }
  }
}
