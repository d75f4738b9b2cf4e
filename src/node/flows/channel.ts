/**
 * The channel by which a lab in real time drives the ends of its workloads in another process. Both directions carry
 * lines of JSON, after `GET /flows` on the control port with the headers `Connection: Upgrade` and
 * `Upgrade: putnext-flows`. Each call of the lab gets the answer `{call}` or `{call, error}`:
 *
 * - `sink`: when the sink listens.
 * - `source`: when the source waits for its first flow.
 * - `done`: when a source has ended all its flows, or a sink is closed.
 * - `drain`: when a sink has received `expected` flows or datagrams, or has stopped waiting for them.
 * - `close`: when the end is closed, and has sent all its records.
 *
 * Times in orders and records are in µs since `zeroUs`. When the channel closes, the node closes all its ends. The
 * audit log records the request, but not the calls. The channel's limits are here and in channel-server.ts.
 */

import type { Duplex } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { LineSplitter } from '../../stack/base/text/lines.ts'
import type { Deviation, ProcessStall } from '../../stack/base/verdict.ts'
import type { ReceivedFlow, SentFlow, SinkOrder, SourceOrder } from './orders.ts'

export const FLOWS_PROTOCOL = 'putnext-flows'

interface FlowEndOptions {
  /** The lab's 0 s on the clock of `sharedNowUs`. */
  readonly zeroUs: number
  /** The path of a kernel host's network namespace. A stack needs none. */
  readonly namespace?: string | undefined
  /** The name of that kernel host. */
  readonly host?: string | undefined
}

export type OpenCommand = FlowEndOptions &
  (
    | { readonly op: 'sink'; readonly order: SinkOrder }
    | { readonly op: 'source'; readonly order: SourceOrder }
  )

/** These are the members of an open source or sink, and of a source's gate. */
export type EndCommand =
  | { readonly op: 'done' | 'close' | 'connected' }
  | { readonly op: 'begin'; readonly beginUs: number }
  | { readonly op: 'drain'; readonly expected: number }

/** The lab chooses both numbers: one for each call, and one for each end. */
export type ChannelCall = { readonly call: number; readonly end: number } & (OpenCommand | EndCommand)

export type ChannelLine =
  | { readonly call: number | null; readonly error?: string }
  | { readonly end: number; readonly flow: SentFlow | ReceivedFlow }
  | { readonly deviation: Omit<Deviation, 'lastMs'> }
  | { readonly stall: ProcessStall }

/** Longest line, in characters. An order lists all pairs of its workload. */
const LINE_LENGTH_MAX = 16 * 1024 * 1024

/** Calls `take` for each line. Ends the channel at a line that is too long, or when the peer has ended its direction. */
export function readLines(carrier: Duplex, take: (line: string) => void): void {
  const splitter = new LineSplitter(LINE_LENGTH_MAX)
  // The socket of an HTTP server refuses `setEncoding`.
  const decoder = new StringDecoder('utf8')
  carrier.on('data', (chunk: Buffer) => {
    const lines = splitter.fragments(decoder.write(chunk))
    if (splitter.isMidLine) carrier.destroy()
    for (const line of lines) if (!carrier.destroyed) take(line)
  })
  for (const event of ['end', 'error']) carrier.on(event, () => carrier.destroy())
}

/** A result has only a text for its failure, so that text includes the remedy. */
export function formatFlowError(error: unknown): string {
  const { message = String(error), hint } = error as { message?: string; hint?: string }
  return hint === undefined ? message : `${message}; ${hint}`
}
