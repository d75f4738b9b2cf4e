import { StackError } from '../errors.ts'
import { parseAddress } from './address.ts'

/**
 * A host's IPv4 address, its IPv6 address, or both, as int32 words. {@link packetAddress} creates one. A packet is
 * compared with, or set to, the address of the packet's family.
 * @sealed
 */
export interface PacketAddress {
  readonly v4: Int32Array | null
  readonly v6: Int32Array | null
  /** The word of `v4` again, which is faster to read. */
  readonly word: number
}

/**
 * Parses addresses once, for comparing and setting them in many packets.
 * @param texts - an IPv4 address, an IPv6 address, or one of each
 * @throws {@link StackError} `ERR_BAD_ADDRESS`
 */
export function packetAddress(...texts: readonly string[]): PacketAddress {
  let v4: Int32Array | null = null
  let v6: Int32Array | null = null
  for (const text of texts) {
    const address = typeof text !== 'string' || text.includes('%') ? null : parseAddress(text)
    if (address === null)
      throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not an IP address`)
    if ((address.family === 4 ? v4 : v6) !== null)
      throw new StackError('ERR_BAD_ADDRESS', `"${text}" is a second IPv${address.family} address`)
    if (address.family === 4) v4 = Int32Array.of(address.words[3])
    else v6 = Int32Array.from(address.words)
  }
  if (texts.length === 0) throw new StackError('ERR_BAD_ADDRESS', 'no address is given')
  return { v4, v6, word: v4?.[0] ?? 0 }
}
