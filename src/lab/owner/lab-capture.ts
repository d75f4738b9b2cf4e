/** A capture on a node of a lab, as the caller of `startLab` sees it. */

import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import * as v from 'valibot'
import { whole } from '../../node/base/check-request.ts'
import { checkCallOptions, optional } from '../../node/config/call-options.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { checkWritable, writeError, writePrivateFile } from '../../stack/host/file/write-file.ts'
import { linkOfPacket } from '../../stack/module/capture/link-comment.ts'
import { FLAG_OUTBOUND, LINKTYPE_ETHERNET } from '../../stack/module/capture/pcapng.ts'
import { readPcapng } from '../../stack/module/capture/pcapng-reader.ts'
import type { CaptureNotice } from './calls.ts'
import type { OwnerClient } from './client.ts'
import { type PacketTexts, packetTexts } from './packet-text.ts'

/** Most bytes of a capture, which lies in the caller's memory. */
const CAPTURE_BYTES = 256 * 1024 * 1024
const LESS_HINT = 'capture less with the option "filter" or "snaplen"'

/** The options of a lab's `capture`. */
export interface LabCaptureOptions {
  /**
   * Records only the packets that match, as in `host web and tcp port 80`. The syntax is tcpdump's. A node's name stands
   * for all its addresses.
   */
  readonly filter?: string | undefined
  /** Where to record, as `--at` of `putnext capture`. Default: each packet that crosses the node, once. */
  readonly at?: string | undefined
  /** Most bytes that are kept of each packet. */
  readonly snaplen?: number | undefined
  /** A pcapng file that is written when the capture ends, also if the test fails before its `stop`. */
  readonly file?: string | URL | undefined
}

/** A packet of a lab's capture. */
export interface LabPacket {
  /** In µs since 1970; in a simulation, on the node's clock. */
  readonly timeUs: number
  /** The name of the interface or link. */
  readonly link: string
  readonly direction: 'in' | 'out'
  /** True if `bytes` begin with an Ethernet header, false if with an IP header. */
  readonly isFrame: boolean
  readonly bytes: Uint8Array
  /** Bytes of the whole packet: more than `bytes` has if `snaplen` has cut it. */
  readonly size: number
  /** The packet in one line, as `putnext capture` prints it. Its wording may change. */
  readonly text: string
}

/**
 * A capture that runs on a node of a lab. It ends at the latest with the lab.
 *
 * In the mode `netns`, the kernel buffers up to 64 MiB for a capture of its interfaces, or without root twice
 * `net.core.rmem_max`. Frames that do not fit are reported as lost, even if the filter would have left them out.
 */
export interface LabCapture extends AsyncDisposable {
  /**
   * Ends the capture. It may be called again.
   * @returns the packets, in the order of their times
   * @throws StackError if packets are missing: the node has ended, they came too fast, or they exceed 256 MiB
   */
  stop(): Promise<readonly LabPacket[]>
}

const OPTIONS = optional({
  filter: v.string(),
  at: v.string(),
  snaplen: whole(1, 2 ** 31 - 1),
  file: v.union([v.string(), v.instance(URL)]),
})

function parsePackets(pcapng: Uint8Array, { frameLine, packetLine }: PacketTexts): LabPacket[] {
  const { interfaces, packets } = readPcapng(pcapng)
  return packets.map(packet => {
    const { interfaceId, time, flags, bytes, original } = packet
    const own = interfaces[interfaceId]!
    const isFrame = own.linkType === LINKTYPE_ETHERNET
    return {
      timeUs: Number(time),
      link: linkOfPacket(packet, own),
      direction: (flags & FLAG_OUTBOUND) === 0 ? 'in' : 'out',
      isFrame,
      bytes,
      size: original,
      text: (isFrame ? frameLine : packetLine)(bytes, original),
    }
  })
}

/** Resolves once packets are recorded. */
export async function startCapture(
  features: Features,
  keeper: OwnerClient,
  node: string,
  given: LabCaptureOptions = {},
): Promise<LabCapture> {
  checkCallOptions('capture', OPTIONS, given)
  const { file, ...options } = given
  const path = file instanceof URL ? fileURLToPath(file) : file && resolve(file)
  if (path !== undefined) checkWritable(path)
  await keeper.checkOpen()
  const controller = new AbortController()
  const { id, stream } = keeper.openStream()
  const chunks: Buffer[] = []
  let size = 0
  const read = async (): Promise<void> => {
    for await (const chunk of stream) {
      size += chunk.length
      if (size <= CAPTURE_BYTES) chunks.push(chunk)
      else controller.abort()
    }
  }
  const { promise: started, resolve: onStart } = Promise.withResolvers<void>()
  const onNotice = (update: CaptureNotice): void =>
    update === 'started' ? onStart() : process.emitWarning(update.warning, 'PutnextWarning')
  const call = keeper.call(
    'capture',
    { node, options, id },
    { stop: controller.signal, onNotice, isBackground: true },
  )
  const ended = Promise.allSettled([call, read()])
  await keeper.waitFor(Promise.race([started, call])).catch(error => {
    // The owner may have refused the call without claiming the stream.
    stream.destroy()
    throw error
  })

  const finish = async (): Promise<LabPacket[]> => {
    controller.abort()
    const [totals, reading] = await keeper.waitFor(ended)
    const pcapng = Buffer.concat(chunks.splice(0))
    try {
      if (path !== undefined) writePrivateFile(path, pcapng)
    } catch (error) {
      throw writeError(path!, error)
    }
    if (totals.status === 'rejected') throw totals.reason
    if (reading.status === 'rejected') throw reading.reason
    const { failure, notRecorded } = totals.value
    const incomplete = (reason: string) =>
      new StackError('ERR_NO_BUFFERS', `the capture on ${node} ${reason}`, { hint: LESS_HINT })
    if (size > CAPTURE_BYTES) throw incomplete('exceeds 256 MiB')
    if (notRecorded > 0) throw incomplete(`has missed ${counted(notRecorded, 'packet')}`)
    if (failure !== undefined)
      throw new StackError('ERR_HOST', `the capture on ${node} broke off: ${failure}`)
    return parsePackets(pcapng, await packetTexts(features))
  }
  let result: Promise<LabPacket[]> | null = null
  const stop = (): Promise<LabPacket[]> => {
    result ??= finish()
    return result
  }
  return {
    stop,
    // The caller of an earlier `stop` has got its error.
    [Symbol.asyncDispose]: async () => void (await (result?.catch(() => {}) ?? stop())),
  }
}
