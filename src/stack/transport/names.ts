import { formatV4Word, formatV6Words } from '../base/address/address.ts'

/** A socket's address and port, in readable form. */
export interface SocketName {
  readonly address: string
  readonly family: 4 | 6
  readonly port: number
}

/**
 * Builds a socket name from four address words, most significant first. With family 6, an IPv4 address is shown
 * v4-mapped.
 */
export function socketNameOf(
  family: 4 | 6,
  w0: number,
  w1: number,
  w2: number,
  w3: number,
  port: number,
): SocketName {
  return { address: family === 4 ? formatV4Word(w3) : formatV6Words(w0, w1, w2, w3), family, port }
}

/** Formats a name as `10.77.1.2:80` or `[fd77::2]:80`. */
export function formatSocketName({ address, family, port }: SocketName): string {
  return family === 4 ? `${address}:${port}` : `[${address}]:${port}`
}
