/** Captures through a stack's control port: at one joint between its modules, or on all of its links. */
import type { IncomingMessage } from 'node:http'
import { pipeline } from 'node:stream/promises'
import type { ControlClient } from '../../node/control/client.ts'
import type { LinkStatus } from '../../node/links/link-status.ts'
import { CAPTURE_ID_HEADER, CAPTURE_TOTALS_TRAILER } from '../../node/plumbing/capture-headers.ts'
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import { FLAG_OUTBOUND, LINKTYPE_ETHERNET } from '../../stack/module/capture/pcapng.ts'
import { PcapngReader } from '../../stack/module/capture/pcapng-reader.ts'
import { SeenArrivals } from './arrivals.ts'
import { leadsToKernel, OwnCalls } from './own-calls.ts'
import {
  captureAborted,
  type PacketRecorder,
  PcapngRecording,
  type RecordedPacket,
  type RecordingOptions,
} from './recording.ts'
import { TimeOrder } from './time-order.ts'

/** Intervals in ms at which the packets of several links are merged, and at which new links are looked for. */
const [MERGE_MS, LINKS_MS] = [20, 250]
/** Bytes of a packet that {@link SeenArrivals} needs. */
const HEADER_BYTES = 256

/** The node checks the request, and knows no `undefined`. */
const request = (client: ControlClient, body: object): Promise<IncomingMessage> =>
  client.capture(JSON.parse(JSON.stringify(body)) as object)

/** Asks the node to stop instead of disconnecting, so that it sends the rest and its totals. */
const stop = (client: ControlClient, response: IncomingMessage): void =>
  void client
    .stopCapture(String(response.headers[CAPTURE_ID_HEADER]))
    .catch(() => response.complete || response.destroy())

/** Node's HTTP client says only "aborted" if the server goes away in the middle of a response. */
const explainAbort = (cause: Error): Error =>
  captureAborted(cause.message === 'aborted' ? 'the node has ended' : cause.message, cause)

/** @throws StackError if the capture is incomplete */
function totalsOf({ trailers }: IncomingMessage): CaptureTotals {
  const reported = trailers[CAPTURE_TOTALS_TRAILER]
  if (reported === undefined) throw captureAborted('the node has ended')
  const totals = JSON.parse(reported) as CaptureTotals
  if (totals.failure !== undefined) throw captureAborted(totals.failure)
  return totals
}

export function stackRecorder(client: ControlClient, options: RecordingOptions): PacketRecorder {
  return async (sink, signal, onStart, warn) => {
    const links = options.at ? [] : await linksOf(client)
    if (links.length === 0) return await boundaryRecorder(client, options)(sink, signal, onStart)
    const recording = new PcapngRecording(sink, options, links.length === 1 ? links[0]!.name : undefined)
    const captures = new LinkCaptures(client, recording, options)
    await captures.start(links, link =>
      warn?.(`the link ${link} is new: the packets of about its first ${LINKS_MS} ms may be missing`),
    )
    onStart()
    return await recording.run(signal, () => captures.close())
  }
}

/** Passes on the node's own file. */
function boundaryRecorder(
  client: ControlClient,
  { at, snaplen, filter, count, seconds }: RecordingOptions,
): PacketRecorder {
  return async (sink, signal, onStart) => {
    const [stream, module] = at?.split('/') ?? []
    const response = await request(client, {
      stream: stream || undefined,
      module,
      snaplen,
      filter,
      count,
      seconds,
    })
    onStart()
    const end = (): void => stop(client, response)
    signal.addEventListener('abort', end)
    if (signal.aborted) end()
    try {
      await pipeline(response, sink, { end: false })
    } catch (cause) {
      response.destroy()
      throw explainAbort(cause as Error)
    } finally {
      signal.removeEventListener('abort', end)
    }
    return totalsOf(response)
  }
}

/** The links that carry packets to IP or to a switch. A lower link would repeat those of the link above it. */
const linksOf = async (client: ControlClient): Promise<LinkStatus[]> =>
  (await client.links()).filter(({ joined, upper }) => joined && upper === undefined)

interface LinkPacket extends RecordedPacket {
  readonly id: number
  readonly isFrame: boolean
  readonly isKernelLink: boolean
}

/** One capture on each link, merged into one recording. */
class LinkCaptures {
  private readonly client: ControlClient
  private readonly recording: PcapngRecording
  private readonly options: RecordingOptions
  private readonly running = new Map<string, { response: IncomingMessage; ended: Promise<void> }>()
  private readonly order = new TimeOrder<LinkPacket>()
  private readonly arrivals = new SeenArrivals()
  private readonly timers: NodeJS.Timeout[] = []
  /** Null while the kernel's link is the only one. All its packets are recorded then. */
  private ownCalls: OwnCalls | null = null
  private isPolling = false
  private isClosed = false

  constructor(client: ControlClient, recording: PcapngRecording, options: RecordingOptions) {
    this.client = client
    this.recording = recording
    this.options = options
  }

  /** @param onLate - called for a link that was found after the start */
  async start(links: readonly LinkStatus[], onLate: (link: string) => void): Promise<void> {
    this.learnAddresses(links)
    try {
      for (const link of links) await this.open(link)
    } catch (error) {
      await this.close()
      throw error
    }
    // After a stall of this process, the sockets must be read before a link counts as idle.
    const merge = (): void => void setImmediate(() => this.write(this.order.take(performance.now())))
    this.timers.push(
      setInterval(merge, MERGE_MS),
      setInterval(() => void this.openNew(onLate), LINKS_MS),
    )
  }

  async close(): Promise<void> {
    this.isClosed = true
    for (const timer of this.timers) clearInterval(timer)
    const running = [...this.running.values()]
    for (const { response } of running) stop(this.client, response)
    await Promise.all(running.map(({ ended }) => ended))
    this.write(this.order.take(Number.POSITIVE_INFINITY))
  }

  private async openNew(onLate: (link: string) => void): Promise<void> {
    if (this.isPolling) return
    this.isPolling = true
    // A node that is paused gets no links, and the running captures report one that has ended.
    const links = await linksOf(this.client).catch(() => [])
    if (links.some(({ name }) => !this.running.has(name))) this.learnAddresses(links)
    for (const link of links)
      if (!this.running.has(link.name) && !this.isClosed)
        await this.open(link).then(
          () => onLate(link.name),
          error => error.code === 'ERR_NOT_FOUND' || this.recording.fail(error),
        )
    this.isPolling = false
  }

  private learnAddresses(links: readonly LinkStatus[]): void {
    this.ownCalls = links.length > 1 && links.some(leadsToKernel) ? new OwnCalls(links) : null
  }

  private async open(status: LinkStatus): Promise<void> {
    const [link, isOfKernel] = [status.name, leadsToKernel(status)]
    const { snaplen, filter: given } = this.options
    const filter = isOfKernel && this.ownCalls !== null ? this.ownCalls.narrow(given) : given
    const body = { stream: link, filter, snaplen: snaplen && Math.max(snaplen, HEADER_BYTES) }
    const response = await request(this.client, body)
    if (this.isClosed) return void response.destroy()
    const ended = this.read(link, isOfKernel, response)
      .catch(cause => this.recording.fail(cause.hint === undefined ? explainAbort(cause) : cause))
      .finally(() => {
        this.running.delete(link)
        if (this.running.size === 0) this.recording.end()
      })
    this.running.set(link, { response, ended })
  }

  private async read(name: string, isKernelLink: boolean, response: IncomingMessage): Promise<void> {
    const reader = new PcapngReader()
    for await (const chunk of response) {
      const packets = reader
        .read(chunk)
        .filter(({ bytes }) => !isKernelLink || (this.ownCalls?.includes(bytes) ?? true))
      const [link] = reader.interfaces
      if (link === undefined) continue
      const [id, isFrame] = [this.recording.linkId({ ...link, name }), link.linkType === LINKTYPE_ETHERNET]
      const read = packets.map(({ time, flags, bytes, original, comment }) => {
        const isSent = (flags & FLAG_OUTBOUND) !== 0
        return {
          id,
          isFrame,
          isKernelLink,
          timeUs: Number(time),
          isSent,
          bytes,
          original,
          comment,
        }
      })
      this.order.add(name, read, performance.now())
      if (this.running.size === 1 && this.timers.length > 0)
        this.write(this.order.take(Number.POSITIVE_INFINITY))
    }
    this.recording.countDropped(totalsOf(response).notRecorded)
  }

  private write(packets: readonly LinkPacket[]): void {
    for (const packet of packets)
      if (this.arrivals.isNew(packet.bytes, packet.isFrame, packet.id, packet.isSent, packet.isKernelLink))
        this.recording.add(packet.id, packet)
  }
}
