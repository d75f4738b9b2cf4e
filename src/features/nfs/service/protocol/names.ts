/** Names on the wire are bytes, one character each. Programs have names in UTF-8. */

/** @returns the name in wire form */
export function toWireName(name: string): string {
  return Buffer.from(name, 'utf8').toString('latin1')
}

/** @returns the name decoded as UTF-8; invalid bytes become U+FFFD */
export function fromWireName(name: string): string {
  return Buffer.from(name, 'latin1').toString('utf8')
}

/** The wire form of the replacement character, which programs see for bytes that are not UTF-8. */
const REPLACED = toWireName('\ufffd')

/** Whether a name contains U+FFFD, and so may stand for a name that is not valid UTF-8. */
export const isLossyName = (name: string): boolean => name.includes(REPLACED)

/** @returns the entries whose names decode to the same text as `name` */
export function lossyMatches<T extends { readonly name: string }>(name: string, all: readonly T[]): T[] {
  const decoded = fromWireName(name)
  return all.filter(one => fromWireName(one.name) === decoded)
}
