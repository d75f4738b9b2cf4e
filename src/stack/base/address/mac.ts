/** An Ethernet address, split into 16 and 32 bits because storing a 48-bit number would allocate. @sealed */
export interface MacAddress {
  /** The first two bytes, 0 to 65,535. */
  readonly high: number
  /** The last four bytes, as int32. */
  readonly low: number
}

/** The broadcast address, ff:ff:ff:ff:ff:ff. */
export const MAC_BROADCAST: MacAddress = { high: 0xffff, low: -1 }

const TEXT = /^[0-9a-f]{2}(?::[0-9a-f]{2}){5}$/i

/**
 * Parses an Ethernet address.
 * @returns null unless the text has the form `02:00:5e:10:00:01`
 */
export function parseMac(text: string): MacAddress | null {
  if (!TEXT.test(text)) return null
  const digits = text.replaceAll(':', '')
  return { high: Number.parseInt(digits.slice(0, 4), 16), low: Number.parseInt(digits.slice(4), 16) | 0 }
}

export function formatMac(high: number, low: number): string {
  const digits = high.toString(16).padStart(4, '0') + (low >>> 0).toString(16).padStart(8, '0')
  return digits.match(/../g)!.join(':')
}

/** Whether this is a multicast or broadcast address (IEEE 802: the first bit on the wire). */
export const isGroupMac = (high: number): boolean => (high & 0x0100) !== 0

/** Whether the address is unicast and non-zero, so that a host can use it. */
export const isHostMac = ({ high, low }: MacAddress): boolean => !isGroupMac(high) && (high | low) !== 0

/** Derives a stable address from a name, using two FNV-1a hashes. */
export function macOfName(name: string): MacAddress {
  const hash = (seed: number): number => {
    let sum = seed
    for (let i = 0; i < name.length; i++) sum = Math.imul(sum ^ name.charCodeAt(i), 0x01000193)
    return sum ^ (sum >>> 15)
  }
  return localMac(hash(0x811c9dc5), hash(0x2f0b4c47))
}

/** A locally administered unicast address from 46 random bits. @param high - any int32 */
export const localMac = (high: number, low: number): MacAddress => ({
  high: (high & 0xfcff) | 0x0200,
  low: low | 0,
})
