/** A server's side of DHCP messages: RFC 2131 §4.3, RFC 2132, and the options of PXE (RFC 4578). Addresses are words. */

import { formatMac, isHostMac } from '../../../stack/base/address/mac.ts'
import { i32, putI32, putU16, u16 } from '../../../stack/base/bytes.ts'
import {
  BOOT_REPLY,
  BOOT_REQUEST,
  COOKIE,
  DHCP_ACK,
  DHCP_NAK,
  DHCP_SIZE_MIN,
  type DhcpOptions,
  ETHERNET,
  FIELD,
  MESSAGE_BYTES_MIN,
  OPTION,
  readDhcpOptions,
  readOptionField,
} from '../../../stack/base/dhcp.ts'
import { IPV4_HEADER_SIZE, UDP_HEADER_SIZE } from '../../../stack/base/wire.ts'

const MAC_BYTES = 6
const BROADCAST_FLAG = 0x8000
/** Largest reply with its headers, in bytes: boot firmware does not reassemble fragments. */
const PACKET_BYTES_MAX = 1_500
const OPTION_BYTES_MAX = 255
/** The entry of iPXE's option that says that this build has HTTP. */
const IPXE_HAS_HTTP = 19

/** The program that asks for a boot file. */
export type BootLoader = 'ipxe' | 'bios' | 'x64' | 'arm64'
/** Firmware by its architecture number. Most x64 firmware sends 7, and some sends 9 (RFC 4578 §2.1 and its erratum). */
const FIRMWARE: Readonly<Record<number, BootLoader>> = { 0: 'bios', 7: 'x64', 9: 'x64', 11: 'arm64' }

export interface ClientMessage {
  readonly type: number
  readonly mac: string
  /** The client's current address; 0 for none, as in the next three fields. */
  readonly client: number
  readonly relay: number
  readonly requested: number
  readonly server: number
  /** The client's own name; empty unless it is a plain one. */
  readonly hostName: string
  /** Null if the client does not boot from the network, or has an unknown architecture. */
  readonly loader: BootLoader | null
  readonly options: DhcpOptions
  readonly bytes: Uint8Array
}

export type ReplyOption = readonly [code: number, value: Uint8Array]

export interface ServerMessage {
  readonly type: number
  readonly server: number
  /** The address that the client gets. */
  readonly yours?: number
  /** A name on this server's TFTP, or a URL. */
  readonly file?: string
  /** In the order of their importance: those that do not fit are left out. */
  readonly options: readonly ReplyOption[]
}

export function wordsOption(code: number, ...words: readonly number[]): ReplyOption {
  const value = new Uint8Array(4 * words.length)
  for (const [i, word] of words.entries()) putI32(value, 4 * i, word)
  return [code, value]
}

export const textOption = (code: number, text: string): ReplyOption => [code, Buffer.from(text, 'latin1')]

const decodeTextOption = (option: Uint8Array = new Uint8Array()): string =>
  Buffer.from(option).toString('latin1').split('\0', 1)[0]!

/** @returns null unless it is a DHCP request of an Ethernet card */
export function readClientMessage(bytes: Uint8Array): ClientMessage | null {
  if (bytes.length < FIELD.options || i32(bytes, FIELD.magic) !== COOKIE) return null
  if (bytes[0] !== BOOT_REQUEST || bytes[1] !== ETHERNET || bytes[2] !== MAC_BYTES) return null
  const [high, low] = [u16(bytes, FIELD.hardware), i32(bytes, FIELD.hardware + 2)]
  const options = readDhcpOptions(bytes, 0, bytes.length)
  const type = options?.get(OPTION.type)?.[0]
  if (options === null || type === undefined || !isHostMac({ high, low })) return null
  const word = (code: number): number => (options.get(code)?.length === 4 ? i32(options.get(code)!, 0) : 0)
  const hostName = decodeTextOption(options.get(OPTION.hostName))
  return {
    type,
    mac: formatMac(high, low),
    client: i32(bytes, FIELD.client),
    relay: i32(bytes, FIELD.relay),
    requested: word(OPTION.requested),
    server: word(OPTION.server),
    hostName: /^[\w.-]{1,63}$/.test(hostName) ? hostName : '',
    loader: detectLoader(options),
    options,
    bytes,
  }
}

function detectLoader(options: DhcpOptions): BootLoader | null {
  if (!decodeTextOption(options.get(OPTION.vendorClass)).startsWith('PXEClient')) return null
  // An iPXE without HTTP, as in some ROMs, counts as plain firmware, and so loads a complete one.
  const own = options.get(OPTION.ipxe) ?? new Uint8Array()
  const features: DhcpOptions = new Map()
  readOptionField(features, own, 0, own.length)
  const isIpxe = decodeTextOption(options.get(OPTION.userClass)) === 'iPXE'
  if (features.has(IPXE_HAS_HTTP) || (isIpxe && features.size === 0)) return 'ipxe'
  const architecture = options.get(OPTION.architecture) ?? new Uint8Array()
  return FIRMWARE[architecture.length < 2 ? 0 : u16(architecture, 0)] ?? null
}

export function emitServerMessage(
  { bytes: request, options, relay }: ClientMessage,
  reply: ServerMessage,
): Uint8Array {
  const bytes = new Uint8Array(PACKET_BYTES_MAX + OPTION_BYTES_MAX)
  bytes.set([BOOT_REPLY, ETHERNET, MAC_BYTES])
  const copy = (at: number, size: number): void => bytes.set(request.subarray(at, at + size), at)
  copy(FIELD.xid, 4)
  copy(FIELD.flags, 2)
  copy(FIELD.relay, 4)
  copy(FIELD.hardware, MAC_BYTES)
  if (reply.type === DHCP_ACK) copy(FIELD.client, 4)
  // RFC 2131 §4.3.2: the relay must broadcast a refusal, since the client's address may be wrong.
  if (reply.type === DHCP_NAK && relay !== 0) putU16(bytes, FIELD.flags, BROADCAST_FLAG)
  putI32(bytes, FIELD.yours, reply.yours ?? 0)
  if (reply.file !== undefined) {
    putI32(bytes, FIELD.nextServer, reply.server)
    bytes.set(Buffer.from(reply.file, 'latin1'), FIELD.file)
  }
  putI32(bytes, FIELD.magic, COOKIE)
  let end: number = FIELD.options
  const put = ([code, value]: ReplyOption, capacity: number): void => {
    if (value.length === 0 || value.length > OPTION_BYTES_MAX || end + 2 + value.length >= capacity) return
    bytes.set([code, value.length, ...value], end)
    end += 2 + value.length
  }
  const echo = (code: number): ReplyOption => [code, options.get(code) ?? new Uint8Array()]
  const size = options.get(OPTION.messageSize)
  const accepted = Math.max(MESSAGE_BYTES_MIN, size?.length === 2 ? u16(size, 0) : 0)
  const capacity = Math.min(accepted, PACKET_BYTES_MAX) - IPV4_HEADER_SIZE - UDP_HEADER_SIZE
  const first = [[OPTION.type, Uint8Array.of(reply.type)] as const, wordsOption(OPTION.server, reply.server)]
  // RFC 6842 and RFC 4578 §2.3: the client's identifiers come back.
  for (const option of [...first, ...reply.options, echo(OPTION.clientId), echo(OPTION.machineId)])
    put(option, capacity)
  // RFC 3046 §2.2: the relay's option comes back last, and the relay removes it.
  put(echo(OPTION.relayAgent), bytes.length)
  bytes[end++] = OPTION.end
  return bytes.subarray(0, Math.max(end, DHCP_SIZE_MIN))
}
