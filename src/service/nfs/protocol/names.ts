/** Names on the wire are bytes, one character each. Programs have names in UTF-8. */

/** @returns the name as the protocol has it */
export function toWireName(name: string): string {
  return Buffer.from(name, 'utf8').toString('latin1')
}

/** @returns the name as programs have it; bytes that are no UTF-8 become U+FFFD */
export function fromWireName(name: string): string {
  return Buffer.from(name, 'latin1').toString('utf8')
}

/** The wire form of the replacement character, which programs see for bytes that are not UTF-8. */
const REPLACED = toWireName('\ufffd')

/** Whether a name may stand for another one, which has bytes that programs cannot write. */
export const isVague = (name: string): boolean => name.includes(REPLACED)

/** @returns those that look the same to programs */
export function alike<T extends { readonly name: string }>(name: string, all: readonly T[]): T[] {
  const shown = fromWireName(name)
  return all.filter(one => fromWireName(one.name) === shown)
}
