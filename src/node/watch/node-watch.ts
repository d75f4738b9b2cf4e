/** Watches one node for the timeline: its packets, marks, log, counts and plumbing. */
import type { Mark } from '../../base/mark.ts'
import { type Mblk, messageBytes, readMessage } from '../../streams/index.ts'
import type { StackWatcher } from '../../streams/runtime.ts'
import type { EntrySink, PlumbingEntry, TimelineEntry } from '../../timeline/entries.ts'
import type { Node } from '../node.ts'

const HEAD_BYTES = 160

export interface WatchOptions {
  /** Reads the clock that all watched nodes share. */
  readonly nowUs: () => number
  readonly sink: EntrySink
  /** True if the sink gets each packet and mark at once. Nodes of one process then need no merging. */
  readonly isPrompt?: boolean
}

/** A watch has no timer, so that a simulation runs the same with it: its owner calls {@link report}. */
export class NodeWatch implements StackWatcher {
  private readonly node: Node
  private readonly options: WatchOptions
  private readonly sent = new Map<string, { packets: number; bytes: number }>()
  private readonly stopListening: () => void

  constructor(node: Node, options: WatchOptions) {
    this.node = node
    this.options = options
    node.runtime.watcher = this
    for (const mark of node.runtime.roles.values()) this.mark(mark)
    this.stopListening = node.events.listen(({ name, text }) =>
      this.mark({ kind: 'log', text: `${name}: ${text}` }),
    )
  }

  private get stamp(): { node: string; us: number } {
    return { node: this.node.name, us: this.options.nowUs() }
  }

  packet(link: string, mp: Mblk, isSent: boolean): void {
    const bytes = messageBytes(mp)
    const head = Buffer.alloc(Math.min(bytes, HEAD_BYTES))
    readMessage(mp, 0, head, 0, head.length, 'stack')
    this.options.sink([{ type: 'packet', ...this.stamp, link, isSent, bytes, head: head.toString('base64') }])
    if (!isSent) return
    const sum = this.sent.get(link) ?? { packets: 0, bytes: 0 }
    this.sent.set(link, { packets: sum.packets + 1, bytes: sum.bytes + bytes })
  }

  mark(mark: Mark): void {
    this.options.sink([{ type: 'mark', ...this.stamp, ...mark }])
  }

  /** Gives the sink all that waits, and the counts that have changed. */
  report(): void {
    const { stamp } = this
    this.options.sink(
      [...this.sent].map(
        ([link, sum]): TimelineEntry => ({ type: 'counts', ...stamp, link, ...sum, lost: 0, queued: 0 }),
      ),
    )
  }

  /** Gives the sink the plumbing. Its messages and copies are counted from now on, until nothing has asked for a while. */
  reportPlumbing(): void {
    const { node } = this
    const streams = node.plumbing().map(stream => ({
      ...stream,
      instances: stream.instances.map(one => ({
        ...one,
        ...{ read: { ...one.read, messages: 0 }, write: { ...one.write, messages: 0 }, copied: {} },
      })),
    }))
    const entry: PlumbingEntry = {
      type: 'plumbing',
      ...this.stamp,
      streams,
      more: 0,
      copied: {},
      modules: node.modules(),
    }
    this.options.sink([entry])
  }

  close(): void {
    this.stopListening()
    this.node.runtime.watcher = null
  }
}
