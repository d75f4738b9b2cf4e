/**
 * Reads the packets that `putnext inject` sends from a capture, and converts them for the injection point (the joint).
 */
import { readFileSync, statSync } from 'node:fs'
import { u16 } from '../../../stack/base/bytes.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { ETHERNET_HEADER_SIZE, ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../../../stack/base/wire.ts'
import {
  FLAG_INBOUND,
  FLAG_OUTBOUND,
  LINKTYPE_ETHERNET,
  LINKTYPE_RAW,
} from '../../../stack/module/capture/pcapng.ts'
import { isPcapng, readPcapng } from '../../../stack/module/capture/pcapng-reader.ts'
import { isPcap, readPcap } from './pcap-reader.ts'

const FILE_BYTES_MAX = 64 * 1024 * 1024
/** Link types that mean raw IP, including the numbers other systems use. */
const RAW_TYPES = [LINKTYPE_RAW, 12, 14, 228, 229]
const IP_TYPES = [ETHERTYPE_IPV4, ETHERTYPE_IPV6]
const TRUNCATED = 'ends in the middle of a packet, which is left out'
const UNFINISHED = 'has no closing statistics block: its capture was interrupted, or still runs'

export interface InjectionPoint {
  readonly direction: 'up' | 'down'
  /** Whether the joint carries Ethernet frames instead of IP packets. */
  readonly hasFrames: boolean
}

interface RecordedPacket {
  readonly linkType: number
  readonly original: number
  readonly bytes: Uint8Array
  /** 0 if the capture has no flags. */
  readonly flags: number
}

/** The part of a capture that can be sent. */
export interface SendablePackets {
  /** Packets that are complete and were not recorded in the opposite direction. */
  readonly packets: readonly Uint8Array[]
  /** How the file shows that it is incomplete; null if it does not. */
  readonly warning: string | null
}

/**
 * @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS`, `ERR_PROTOCOL` if the file is not a capture, `ERR_NOT_SUPPORTED`
 * for an unsupported link type
 */
export function readPackets(file: string, joint: InjectionPoint): SendablePackets {
  const other = joint.direction === 'up' ? FLAG_OUTBOUND : FLAG_INBOUND
  const { recorded, warning } = parseCapture(file, readBytes(file))
  const packets = recorded.flatMap(({ linkType, original, bytes, flags }) => {
    if (bytes.length < original || (flags & 3) === other) return []
    const packet = convertFraming(bytes, linkType, joint.hasFrames)
    return packet === null || packet.length === 0 ? [] : [packet]
  })
  return { packets, warning }
}

function readBytes(file: string): Uint8Array {
  try {
    if (statSync(file).size <= FILE_BYTES_MAX) return readFileSync(file)
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    if (code === 'EISDIR') throw new StackError('ERR_NOT_FOUND', `${file} is a directory`, { cause })
    if (code === 'ENOENT' || code === 'ENOTDIR')
      throw new StackError('ERR_NOT_FOUND', `there is no file ${file}`, { cause })
    throw new StackError('ERR_ACCESS', `cannot read ${file} (${code})`, { cause })
  }
  throw new StackError('ERR_MSG_TOO_LONG', `${file} has more than ${FILE_BYTES_MAX} bytes`, {
    hint: 'take a part of it: editcap -r FILE PART 1-10000',
  })
}

function parseCapture(
  file: string,
  bytes: Uint8Array,
): { recorded: RecordedPacket[]; warning: string | null } {
  if (isPcap(bytes)) {
    const { linkType, packets, isTruncated } = readPcap(bytes)
    return {
      recorded: packets.map(packet => ({ ...packet, linkType, flags: 0 })),
      warning: isTruncated ? TRUNCATED : null,
    }
  }
  if (!isPcapng(bytes))
    throw new StackError('ERR_PROTOCOL', `${file} is ${bytes.length === 0 ? 'empty' : 'no capture'}`, {
      hint: 'name a pcapng or pcap file, not compressed, as "putnext capture NODE -w FILE" and "tcpdump -w FILE" write it',
    })
  const { interfaces, packets, isTruncated: isCut, isUnfinished } = readPcapng(bytes)
  const warning = isCut ? TRUNCATED : isUnfinished ? UNFINISHED : null
  const linkTypeOf = (id: number): number => interfaces[id]?.linkType ?? -1
  return {
    recorded: packets.map(packet => ({ ...packet, linkType: linkTypeOf(packet.interfaceId) })),
    warning,
  }
}

/**
 * Converts a captured packet to the joint's format. @returns null for a non-IP frame if the joint carries IP packets
 */
function convertFraming(bytes: Uint8Array, linkType: number, hasFrames: boolean): Uint8Array | null {
  const isFrame = linkType === LINKTYPE_ETHERNET
  if (!isFrame && !RAW_TYPES.includes(linkType))
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `the capture is of link type ${linkType}: only IP and Ethernet can be injected`,
    )
  if (isFrame === hasFrames) return bytes
  if (hasFrames)
    throw new StackError('ERR_NOT_SUPPORTED', 'the capture has IP packets, and Ethernet frames pass there', {
      hint: 'inject them above the module "ether": --at LINK/head',
    })
  const type = bytes.length < ETHERNET_HEADER_SIZE ? 0 : u16(bytes, 12)
  return IP_TYPES.includes(type) ? bytes.subarray(ETHERNET_HEADER_SIZE) : null
}
