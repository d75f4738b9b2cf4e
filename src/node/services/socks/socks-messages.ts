/** The messages of SOCKS5 (RFC 1928). A reader gets all bytes so far, and returns null while more are needed. */
import { isIP } from 'node:net'

export const VERSION = 5
export const NO_AUTHENTICATION = 0
export const [IPV4, NAME, IPV6] = [1, 3, 4]

export interface SocksDestination {
  /** An address or a name. */
  readonly host: string
  readonly port: number
}

export interface Sized {
  /** Size of the message, in bytes. */
  readonly size: number
}

/** §3: the client's first message. */
export function readGreeting(
  bytes: Buffer,
): (Sized & { readonly kind: 'open' | 'authenticated' | 'other' }) | null {
  if (bytes.length < 2) return null
  if (bytes[0] !== VERSION) return { size: 2, kind: 'other' }
  const size = 2 + bytes[1]!
  if (bytes.length < size) return null
  return { size, kind: bytes.subarray(2, size).includes(NO_AUTHENTICATION) ? 'open' : 'authenticated' }
}

/** §3: the server's choice of a method. */
export const readChoice = (bytes: Buffer): Sized | null => (bytes.length < 2 ? null : { size: 2 })

/** §4, §6: a request with its command, or a reply with its result. `to` is null for an unknown kind of address. */
export function readAddressed(
  bytes: Buffer,
): (Sized & { readonly code: number; readonly to: SocksDestination | null }) | null {
  if (bytes.length < 5) return null
  const [code, kind] = [bytes[1]!, bytes[3]!]
  if (kind !== IPV4 && kind !== IPV6 && kind !== NAME) return { size: 4, code, to: null }
  const end = kind === IPV4 ? 8 : kind === IPV6 ? 20 : 5 + bytes[4]!
  if (bytes.length < end + 2) return null
  return {
    size: end + 2,
    code,
    to: { host: decodeHost(kind, bytes.subarray(4, end)), port: bytes.readUInt16BE(end) },
  }
}

function decodeHost(kind: number, address: Buffer): string {
  if (kind === IPV4) return address.join('.')
  if (kind === IPV6) return address.toString('hex').replace(/(....)(?!$)/g, '$1:')
  const name = address.toString('latin1', 1)
  // Some programs write an IPv6 address as in a URL.
  const bare = name.replace(/^\[(.*)\]$/, '$1')
  return isIP(bare) === 0 ? name : bare
}
