/** The layout of DHCP messages, which client and server share: RFC 2131 §2, RFC 2132. */
import type { ReadonlyBytes } from './checksum.ts'

export const DHCP_CLIENT_PORT = 68
export const DHCP_SERVER_PORT = 67
/** Minimum message size in bytes, because old relays drop shorter ones (RFC 1542 §2.1). */
export const DHCP_SIZE_MIN = 300
/** Message size in bytes that every client must accept (RFC 2132 §9.10). */
export const MESSAGE_BYTES_MIN = 576

/** Offsets in a message. */
export const FIELD = {
  xid: 4,
  seconds: 8,
  flags: 10,
  client: 12,
  yours: 16,
  nextServer: 20,
  relay: 24,
  hardware: 28,
  serverName: 44,
  file: 108,
  magic: 236,
  options: 240,
} as const
export const COOKIE = 0x63825363
export const BOOT_REQUEST = 1
export const BOOT_REPLY = 2
export const ETHERNET = 1

export const DHCP_DISCOVER = 1
export const DHCP_OFFER = 2
export const DHCP_REQUEST = 3
export const DHCP_DECLINE = 4
export const DHCP_ACK = 5
export const DHCP_NAK = 6
export const DHCP_RELEASE = 7
export const DHCP_INFORM = 8

/** Codes of options. */
export const OPTION = {
  pad: 0,
  mask: 1,
  router: 3,
  dns: 6,
  hostName: 12,
  domain: 15,
  mtu: 26,
  staticRoutes: 33,
  vendor: 43,
  requested: 50,
  lease: 51,
  overload: 52,
  type: 53,
  server: 54,
  wanted: 55,
  messageSize: 57,
  renewal: 58,
  rebinding: 59,
  vendorClass: 60,
  clientId: 61,
  userClass: 77,
  relayAgent: 82,
  architecture: 93,
  machineId: 97,
  search: 119,
  classlessRoutes: 121,
  ipxe: 175,
  end: 255,
} as const
/** The option with the URL of a boot service, from the range for private use (RFC 3942). */
export const DHCP_BOOT_URL = 231

/** Bits of the overload option, which selects the fields in which options continue (RFC 2132 §9.3). */
const IN_FILE = 1
const IN_SERVER_NAME = 2

export type DhcpOptions = Map<number, Uint8Array>

/** RFC 2131 §4.1, RFC 3396 §5: options may continue in `file` and then in `sname`; parts of one option are joined. */
export function readDhcpOptions(bytes: ReadonlyBytes, at: number, end: number): DhcpOptions | null {
  const options: DhcpOptions = new Map()
  if (!readOptionField(options, bytes, at + FIELD.options, end)) return null
  const overload = options.get(OPTION.overload)?.[0] ?? 0
  if ((overload & IN_FILE) !== 0 && !readOptionField(options, bytes, at + FIELD.file, at + FIELD.magic))
    return null
  if (
    (overload & IN_SERVER_NAME) !== 0 &&
    !readOptionField(options, bytes, at + FIELD.serverName, at + FIELD.file)
  )
    return null
  return options
}

/** @returns false if an option reaches beyond the field */
export function readOptionField(
  options: DhcpOptions,
  bytes: ReadonlyBytes,
  at: number,
  end: number,
): boolean {
  for (let i = at; i < end && bytes[i] !== OPTION.end;) {
    if (bytes[i] === OPTION.pad) {
      i++
      continue
    }
    const size = i + 1 < end ? bytes[i + 1]! : end
    if (i + 2 + size > end) return false
    const before = options.get(bytes[i]!) ?? new Uint8Array()
    const joined = new Uint8Array(before.length + size)
    joined.set(before)
    for (let j = 0; j < size; j++) joined[before.length + j] = bytes[i + 2 + j]!
    options.set(bytes[i]!, joined)
    i += 2 + size
  }
  return true
}
