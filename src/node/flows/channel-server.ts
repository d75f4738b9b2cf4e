/** The side of a channel at which the sources and sinks run. */

import type { Duplex } from 'node:stream'
import { parseJson } from '../../stack/base/text/json.ts'
import { sharedNowUs } from '../../stack/host/shared-clock.ts'
import {
  type ChannelCall,
  type ChannelLine,
  formatFlowError,
  type OpenCommand,
  readLines,
} from './channel.ts'
import { checkCall } from './channel-calls.ts'
import type { FlowNode, OpenSink, OpenSource, ReceivedFlow, SentFlow } from './orders.ts'

/** Most sources and sinks that are open at once, and most calls that wait for their answers. */
const ENDS_MAX = 16_384
const CALLS_MAX = 4 * ENDS_MAX
/** Most characters that may wait for the lab to read them. Beyond that, the channel ends. */
const UNREAD_MAX = 256 * 1024 * 1024
/** Time for which records are gathered, in ms. Waking the lab for each flow would disturb short flows. */
const BATCH_MS = 200

export type FlowNodeMaker = (nowUs: () => number, command: OpenCommand) => FlowNode

export class ChannelServer {
  private readonly carrier: Duplex
  private readonly nodeFor: FlowNodeMaker
  private readonly ends = new Map<number, Promise<OpenSource | OpenSink>>()
  private calls = 0
  private batch = ''
  private timer: NodeJS.Timeout | undefined

  constructor(carrier: Duplex, nodeFor: FlowNodeMaker) {
    this.carrier = carrier
    this.nodeFor = nodeFor
    readLines(carrier, line => void this.handleCall(line))
    carrier.on('close', () => {
      clearTimeout(this.timer)
      for (const end of [...this.ends.keys()]) this.close(end).catch(() => {})
    })
  }

  /** Sends a line with the next answer, or soon. */
  send(line: ChannelLine): void {
    if (this.carrier.destroyed) return
    this.batch += `${JSON.stringify(line)}\n`
    this.timer ??= setTimeout(() => this.flush(), BATCH_MS)
  }

  private flush(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    if (this.carrier.writableLength > UNREAD_MAX) this.carrier.destroy()
    if (!this.carrier.destroyed) this.carrier.write(this.batch)
    this.batch = ''
  }

  private async handleCall(line: string): Promise<void> {
    let call: number | null = null
    this.calls++
    try {
      const value = parseJson(line) as { call?: unknown } | null
      if (typeof value?.call === 'number') call = value.call
      if (this.calls > CALLS_MAX) throw new Error(`${CALLS_MAX} calls wait for answers, which is the limit`)
      await this.run(checkCall(value))
      this.send({ call })
    } catch (error) {
      this.send({ call, error: formatFlowError(error) })
    }
    this.calls--
    this.flush()
  }

  private async run(call: ChannelCall): Promise<void> {
    if (call.op === 'sink' || call.op === 'source') return await this.open(call.end, call)
    if (call.op === 'close') return await this.close(call.end)
    const end = await this.ends.get(call.end)
    if (end === undefined) throw new Error(`no end has the number ${call.end}`)
    if (call.op === 'done') return await end.done
    if (call.op !== 'drain') {
      const { gate } = end as OpenSource
      if (gate === undefined) throw new Error('only a source with connections that stay open waits to begin')
      return await (call.op === 'begin' ? gate.begin(call.beginUs) : gate.connected())
    }
    if (!('drain' in end)) throw new Error('only a sink can be drained')
    await end.drain(call.expected)
  }

  private async open(end: number, command: OpenCommand): Promise<void> {
    if (this.ends.has(end)) throw new Error(`the end ${end} is open already`)
    if (this.ends.size >= ENDS_MAX)
      throw new Error(`${ENDS_MAX} sources and sinks are open, which is the limit`)
    const node = this.nodeFor(() => Math.floor(sharedNowUs() - command.zeroUs), command)
    const onFlow = (flow: SentFlow | ReceivedFlow): void => this.send({ end, flow })
    const opening =
      command.op === 'sink' ? node.openSink(command.order, onFlow) : node.openSource(command.order, onFlow)
    this.ends.set(end, opening)
    try {
      // The lab need not ask for `done`.
      ;(await opening).done.catch(() => {})
    } catch (error) {
      this.ends.delete(end)
      throw error
    }
  }

  private async close(end: number): Promise<void> {
    const opening = this.ends.get(end)
    this.ends.delete(end)
    await (await opening)?.close()
  }
}
