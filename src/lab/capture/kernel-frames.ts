/** Records what a packet socket reports: the frames of a kernel's interfaces, or the IP packets in them. */
import { putU16, u16 } from '../../stack/base/bytes.ts'
import { sumBytes } from '../../stack/base/checksum.ts'
import { IPPROTO_TCP, IPPROTO_UDP } from '../../stack/base/wire.ts'
import type { KernelLink } from '../../stack/host/netlink/rtnetlink.ts'
import type { TappedFrame } from '../../stack/host/packet-tap.ts'
import { parseCaptureFilter } from '../../stack/module/capture/capture-filter.ts'
import { OFFLOAD_COMMENTS } from '../../stack/module/capture/capture-recording.ts'
import { LINKTYPE_ETHERNET, LINKTYPE_RAW } from '../../stack/module/capture/pcapng.ts'
import { PacketCursor } from '../../stack/packet/reader.ts'
import type { BorrowedMblk } from '../../stack/streams/mblk/mblk.ts'
import { pseudoHeaderSum } from '../../stack/streams/mblk/segmentation.ts'
import type { PcapngRecording } from './recording.ts'

const IP_TYPES = [0x0800, 0x86dd]
const cursor = new PacketCursor()

/** An interface that has its number in the file. */
export interface TappedLink extends Pick<KernelLink, 'name' | 'mtu'> {
  readonly id: number
}

export class KernelFrames {
  private readonly recording: PcapngRecording
  private readonly keepsFrames: boolean
  private readonly filter: (packet: BorrowedMblk) => boolean

  /** @param keepsFrames - false to record only IP packets, without the link's header @throws StackError for the filter */
  constructor(recording: PcapngRecording, keepsFrames: boolean, filter = '') {
    this.recording = recording
    this.keepsFrames = keepsFrames
    this.filter = parseCaptureFilter(filter, { frames: keepsFrames })
  }

  link({ name, mtu }: Pick<KernelLink, 'name' | 'mtu'>): TappedLink {
    const linkType = this.keepsFrames ? LINKTYPE_ETHERNET : LINKTYPE_RAW
    return { name, mtu, id: this.recording.linkId({ name, description: "the kernel's side", linkType }) }
  }

  /** @returns the bytes that would be recorded; null for a frame that has none */
  private bytesOf({ bytes, networkAt, etherType }: TappedFrame): Buffer | null {
    if (this.keepsFrames) return bytes
    return IP_TYPES.includes(etherType) ? bytes.subarray(networkAt) : null
  }

  /** Records a frame if it passes the filter. @param isSent - the direction for the file */
  add(link: TappedLink, frame: TappedFrame, isSent: boolean): void {
    const { networkAt, length, timeUs } = frame
    const bytes = this.bytesOf(frame)
    if (bytes === null) return
    const view = { bytes, rptr: 0, wptr: bytes.length, cont: null }
    if (!this.filter(view as unknown as BorrowedMblk)) return
    let comment = ''
    if (frame.needsChecksum && finishChecksum(frame.bytes.subarray(networkAt)))
      comment = length - networkAt > link.mtu ? OFFLOAD_COMMENTS.super : OFFLOAD_COMMENTS.checksum
    const original = this.keepsFrames ? length : length - networkAt
    this.recording.add(link.id, { timeUs, bytes, original, isSent, comment })
  }
}

/** Does the device's work (RFC 1071, RFC 768). @returns false if the unfinished checksum is not the outermost one */
function finishChecksum(packet: Buffer): boolean {
  if (cursor.readBytes(packet) !== null) return false
  const { protocol, transportAt, checksumAt, end } = cursor
  if ((protocol !== IPPROTO_TCP && protocol !== IPPROTO_UDP) || checksumAt < 0) return false
  if (u16(packet, checksumAt) !== pseudoHeaderSum(packet, 0, protocol, end - transportAt)) return false
  const sum = ~sumBytes(packet, transportAt, end) & 0xffff
  putU16(packet, checksumAt, sum === 0 && protocol === IPPROTO_UDP ? 0xffff : sum)
  return true
}
