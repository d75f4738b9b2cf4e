/** The lab's side of a channel to sources and sinks in another process. */

import type { Duplex } from 'node:stream'
import type { Deviation, ProcessStall } from '../../stack/base/verdict.ts'
import { type ChannelLine, type EndCommand, type OpenCommand, readLines } from './channel.ts'
import type { OpenSink, OpenSource, ReceivedFlow, SentFlow } from './orders.ts'

/** Longest wait for an end to open or close, in ms. Only a process that is paused or hangs needs as long. */
export const CHANNEL_TIMEOUT_MS = 30_000

export const timeoutMessage = (owner: string): string =>
  `${owner} has not answered for ${CHANNEL_TIMEOUT_MS / 1_000} s: is it paused?`

export type NoteDeviation = (deviation: Omit<Deviation, 'lastMs'>) => void

export type NoteStall = (stall: ProcessStall) => void

export class ChannelClient {
  private readonly carrier: Duplex
  private readonly owner: string
  private readonly waiting = new Map<number, (error: string | undefined) => void>()
  private readonly readers = new Map<number, (flow: never) => void>()
  private lastId = 0
  /** The reason why the channel has ended; null while it is open. */
  endReason: string | null = null

  /** @param owner - names the other side in messages */
  constructor(carrier: Duplex, owner: string, note: NoteDeviation, noteStall?: NoteStall) {
    this.carrier = carrier
    this.owner = owner
    readLines(carrier, text => {
      const line = JSON.parse(text) as ChannelLine
      if ('flow' in line) this.readers.get(line.end)?.(line.flow as never)
      else if ('deviation' in line) note(line.deviation)
      else if ('stall' in line) noteStall?.(line.stall)
      else if (line.call !== null) this.waiting.get(line.call)?.(line.error)
    })
    carrier.on('close', () => this.end(`${owner} has gone: it was stopped, or it crashed`))
  }

  /** Resolves when the other side answers calls. */
  ready(): Promise<void> {
    return this.callWithTimeout(++this.lastId, { op: 'close' })
  }

  /** A source has the same members as a sink, but cannot be drained. */
  async open<Flow extends SentFlow | ReceivedFlow>(
    command: OpenCommand,
    onFlow: (flow: Flow) => void,
  ): Promise<OpenSink & OpenSource> {
    const end = ++this.lastId
    this.readers.set(end, onFlow)
    await this.callWithTimeout(end, command)
    const done = this.call(end, { op: 'done' })
    done.catch(() => {})
    let closed: Promise<void> | undefined
    return {
      done,
      gate: {
        connected: () => this.call(end, { op: 'connected' }),
        begin: beginUs => this.callWithTimeout(end, { op: 'begin', beginUs }),
      },
      drain: expected => this.call(end, { op: 'drain', expected }),
      close: () =>
        (closed ??= this.callWithTimeout(end, { op: 'close' }).finally(() => this.readers.delete(end))),
    }
  }

  /** Fails the calls that wait. The other side closes its ends. */
  end(reason: string): void {
    this.endReason ??= reason
    this.carrier.destroy()
    for (const settle of this.waiting.values()) settle(this.endReason)
  }

  private async callWithTimeout(end: number, command: OpenCommand | EndCommand): Promise<void> {
    const timer = setTimeout(() => this.end(timeoutMessage(this.owner)), CHANNEL_TIMEOUT_MS)
    await this.call(end, command).finally(() => clearTimeout(timer))
  }

  private call(end: number, command: OpenCommand | EndCommand): Promise<void> {
    if (this.endReason !== null) return Promise.reject(new Error(this.endReason))
    const call = ++this.lastId
    return new Promise((resolve, reject) => {
      this.waiting.set(call, error => {
        this.waiting.delete(call)
        if (error === undefined) resolve()
        else reject(new Error(error))
      })
      this.carrier.write(`${JSON.stringify({ call, end, ...command })}\n`)
    })
  }
}
