/** DNS constants, and the limits of names: RFC 1035, 3596 (AAAA), 2782 (SRV), 6891 (EDNS). */

/** DNS constants: RFC 1035, 3596 (AAAA), 2782 (SRV), 6891 (EDNS). */
export const DNS_PORT = 53
/** DNS over TLS: RFC 7858. */
export const DNS_TLS_PORT = 853
export const DNS_TLS_PROTOCOLS = ['dot']
export const HEADER_BYTES = 12
/** Longest name in bytes, including the lengths of its labels. */
export const NAME_BYTES_MAX = 255
export const LABEL_BYTES_MAX = 63
/** Message size that every client accepts over UDP, in bytes. */
export const UDP_BYTES_MIN = 512
/** Message size that passes every path without fragmentation, in bytes. */
export const UDP_BYTES = 1_232
export const MESSAGE_BYTES_MAX = 65_535

export const TYPE = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  HINFO: 13,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  OPT: 41,
  IXFR: 251,
  AXFR: 252,
  ANY: 255,
} as const
export const CLASS_IN = 1

export const RCODE = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const

/** Bits of the second word of a header. */
export const FLAG = { QR: 0x8000, AA: 0x0400, TC: 0x0200, RD: 0x0100, RA: 0x0080 } as const
export const OPCODE_MASK = 0x7800
/** Size of an OPT record without options, in bytes. */
export const OPT_BYTES = 11

/** Maps ASCII to lower case, since names are case-insensitive. */
export const LOWER = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte >= 65 && byte <= 90 ? byte + 32 : byte,
)

/** Whether text is a name that can be queried. */
export function isDnsName(name: string): boolean {
  const labels = name.replace(/\.$/, '').split('.')
  const isEach = labels.every(label => /^[!-[\]-~]{1,63}$/.test(label))
  return isEach && name.length < NAME_BYTES_MAX - 1
}
