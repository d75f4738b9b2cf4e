/** A packet socket for captures: it reports each frame with the kernel's time and the interface. @see packet(7) */
import { TAG_AT, TAG_BYTES } from '../base/vlan.ts'
import { type Advice, orThrow } from './host-error.ts'
import { PACKET_MR_PROMISC, widenReceiveBuffer } from './packet.ts'
import { DESC_WORDS, POLL_READABLE, type PortId, requireShimCall, type Shim } from './shim.ts'

/** The words that `packetCapture` reports; native-shims/packet.c has the same table. */
const [INTERFACE, TYPE, PROTOCOL, SECONDS, MICROS, STATUS, NETWORK, TAG, FACTS] = [0, 1, 2, 3, 4, 5, 6, 7, 8]
const [SOL_SOCKET, SO_TIMESTAMP, SOL_PACKET, PACKET_AUXDATA] = [1, 29, 263, 8]
const [PACKET_OUTGOING, TP_STATUS_CSUMNOTREADY, TP_STATUS_VLAN_VALID] = [4, 0x08, 0x10]

/** The instruction of classic BPF that returns a constant. */
const BPF_RETURN = 6

/** Most bytes that are read of one frame. */
export const TAPPED_BYTES_MAX = 262_144
/** Size in bytes of the socket's buffer. Without root, net.core.rmem_max limits it. */
const BUFFER_BYTES = 32 * 1024 * 1024
/** Most frames in one turn of the event loop. */
const BATCH = 256

export interface TappedFrame {
  /** Index of the interface. */
  readonly index: number
  readonly isSent: boolean
  /** When the kernel saw it, in µs since 1970. */
  readonly timeUs: number
  /** Valid until the next frame. */
  readonly bytes: Buffer
  /** Bytes of the whole frame. */
  readonly length: number
  /** Offset of the packet behind the link's header. */
  readonly networkAt: number
  readonly etherType: number
  /** Whether the sender has left its checksum to the device. */
  readonly needsChecksum: boolean
}

export interface PacketTapOptions {
  /** Path of the network namespace; empty for the current one. */
  readonly namespace: string
  /** The only interface, which becomes promiscuous. Default: all, including those that are added later. */
  readonly index?: number
  /** What is captured, for messages. */
  readonly name: string
  readonly advice: Advice
  readonly onFrame: (frame: TappedFrame) => void
}

export class PacketTap {
  private readonly shim: Shim
  private readonly onFrame: PacketTapOptions['onFrame']
  private readonly fd: number
  private readonly arena: number
  private readonly port: PortId
  /** A frame is read behind room for its VLAN tag, which the kernel reports separately. */
  private readonly memory = Buffer.alloc(TAG_BYTES + TAPPED_BYTES_MAX)
  private readonly frame = this.memory.subarray(TAG_BYTES)
  private readonly metadata = new Int32Array(FACTS)

  /** @throws StackError */
  constructor(shim: Shim, { namespace, index = 0, name, advice, onFrame }: PacketTapOptions) {
    requireShimCall(shim, 'packetCapture')
    const action = `capture on ${name}`
    this.shim = shim
    this.onFrame = onFrame
    const fd = orThrow(shim.packetOpen(namespace), action, advice)
    this.fd = fd
    try {
      widenReceiveBuffer(shim, fd, BUFFER_BYTES)
      orThrow(shim.packetOption(fd, SOL_SOCKET, SO_TIMESTAMP, 1), action)
      orThrow(shim.packetOption(fd, SOL_PACKET, PACKET_AUXDATA, 1), action)
      if (index !== 0) orThrow(shim.packetJoin(fd, index, PACKET_MR_PROMISC, 0, 0), action)
      orThrow(shim.packetBind(fd, index), action)
      this.arena = orThrow(shim.bindArena(this.memory), action)
      const port = shim.attach(
        fd,
        this.arena,
        new Int32Array(DESC_WORDS),
        new Float64Array(1),
        this.readBatch,
      )
      this.port = orThrow(port, action) as PortId
    } catch (error) {
      shim.fdClose(fd)
      throw error
    }
    shim.pollStart(this.port, POLL_READABLE)
  }

  /** Reports the frames that wait, and closes the socket. @returns the frames that have found its buffer full */
  close(): number {
    const { shim } = this
    const dropped = Math.max(0, shim.packetDropped(this.fd))
    // A filter that accepts nothing ends the arrivals, so that the loop ends.
    shim.packetFilter(this.fd, new Uint8Array(Uint16Array.of(BPF_RETURN, 0, 0, 0).buffer))
    // The first read may only fetch the error of an interface that went down.
    this.read()
    while (this.read());
    shim.detach(this.port)
    shim.releaseArena(this.arena)
    return dropped
  }

  private readonly readBatch = (): void => {
    // An interface that goes down reports an error, which stops the polling.
    this.shim.pollStart(this.port, POLL_READABLE)
    for (let left = BATCH; left > 0 && this.read(); left--);
  }

  private read(): boolean {
    const { metadata: facts, memory } = this
    const length = this.shim.packetCapture(this.fd, this.frame, facts)
    if (length < 0) return false
    const tagBytes = (facts[STATUS]! & TP_STATUS_VLAN_VALID) === 0 ? 0 : TAG_BYTES
    if (tagBytes > 0) memory.copyWithin(0, TAG_BYTES, TAG_BYTES + TAG_AT).writeInt32BE(facts[TAG]!, TAG_AT)
    this.onFrame({
      index: facts[INTERFACE]!,
      isSent: facts[TYPE] === PACKET_OUTGOING,
      timeUs: (facts[SECONDS]! >>> 0) * 1_000_000 + facts[MICROS]!,
      bytes: memory.subarray(TAG_BYTES - tagBytes, TAG_BYTES + length),
      length: length + tagBytes,
      networkAt: facts[NETWORK]! + tagBytes,
      etherType: facts[PROTOCOL]!,
      needsChecksum: (facts[STATUS]! & TP_STATUS_CSUMNOTREADY) !== 0,
    })
    return true
  }
}
