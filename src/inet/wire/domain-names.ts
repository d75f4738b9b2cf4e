/** Lists of domain names in options of DHCP (RFC 3397) and of routers (RFC 8106): RFC 1035 §3.1 and §4.1.4. */

/** RFC 1035 §2.3.4, as text. */
const NAME_CHARACTERS_MAX = 253
/** Search domains of a node; as many as Kubernetes allows. */
export const SEARCH_MAX = 32
/** Two bits that make a length a pointer. */
const POINTER = 0xc0
const LABEL = /^[a-z0-9_-]{1,63}$/i

const decoder = new TextDecoder('latin1')

/** @returns the names before the first that makes no sense, {@link SEARCH_MAX} at the most */
export function readDomainNames(bytes: Uint8Array): string[] {
  const names: string[] = []
  for (let at = 0; at < bytes.length && names.length < SEARCH_MAX; ) {
    const read = readName(bytes, at)
    if (read === null) break
    // Zeros at the end fill an option up.
    if (read.name !== '') names.push(read.name)
    at = read.end
  }
  return names
}

/** Whether a text is a valid domain name. */
export const isDomain = (text: string): boolean =>
  text.length <= NAME_CHARACTERS_MAX && text.split('.').every(label => LABEL.test(label))

function readName(bytes: Uint8Array, start: number): { readonly name: string; readonly end: number } | null {
  let name = ''
  /** Behind the first pointer. */
  let end = -1
  /** Pointers lead back only, so this ends. */
  let from = start
  for (let at = start; at < bytes.length; ) {
    const size = bytes[at]!
    if (size === 0) return { name, end: end < 0 ? at + 1 : end }
    if (size >= POINTER) {
      const to = ((size - POINTER) << 8) | (bytes[at + 1] ?? 0xff)
      if (to >= from) return null
      if (end < 0) end = at + 2
      at = from = to
      continue
    }
    const label = decoder.decode(bytes.subarray(at + 1, at + 1 + size))
    name = name === '' ? label : `${name}.${label}`
    if (label.length !== size || !isDomain(name)) return null
    at += 1 + size
  }
  return null
}
