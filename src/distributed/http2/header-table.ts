/** The tables of header fields that a compressed header refers to (RFC 7541 §2.3). */

/** A header field. Name and value have one character per byte. */
export type HeaderField = readonly [name: string, value: string]

/** The static table (appendix A). Each entry is a name, followed by a colon and a value if it has one. */
const STATIC_TEXT = `:authority|:method:GET|:method:POST|:path:/|:path:/index.html|:scheme:http|:scheme:https|:status:200|:status:204|:status:206|\
:status:304|:status:400|:status:404|:status:500|accept-charset|accept-encoding:gzip, deflate|accept-language|accept-ranges|accept|\
access-control-allow-origin|age|allow|authorization|cache-control|content-disposition|content-encoding|content-language|content-length|\
content-location|content-range|content-type|cookie|date|etag|expect|expires|from|host|if-match|if-modified-since|if-none-match|if-range|\
if-unmodified-since|last-modified|link|location|max-forwards|proxy-authenticate|proxy-authorization|range|referer|refresh|retry-after|server|\
set-cookie|strict-transport-security|transfer-encoding|user-agent|vary|via|www-authenticate`

export const STATIC_FIELDS: readonly HeaderField[] = STATIC_TEXT.split('|').map(text => {
  const colon = text.indexOf(':', 1)
  return colon < 0 ? [text, ''] : [text.slice(0, colon), text.slice(colon + 1)]
})

/** Overhead of a field beyond its characters, in bytes (§4.1). */
const ENTRY_BYTES = 32
/** Table size that a peer may use, in bytes; we never ask for another size. */
export const TABLE_BYTES = 4_096

export const fieldSize = ([name, value]: HeaderField): number => ENTRY_BYTES + name.length + value.length

/** The dynamic table: fields from a peer's earlier headers. */
export class HeaderTable {
  /** The dynamic table, oldest entry first. */
  private readonly fields: HeaderField[] = []
  private bytes = 0
  private maxBytes = TABLE_BYTES

  /** @param index - 1-based, as on the wire: the static fields first, then the dynamic ones from newest to oldest */
  get(index: number): HeaderField | undefined {
    if (index <= STATIC_FIELDS.length) return STATIC_FIELDS[index - 1]
    return this.fields[this.fields.length + STATIC_FIELDS.length - index]
  }

  add(field: HeaderField): void {
    this.bytes += fieldSize(field)
    this.fields.push(field)
    this.evict()
  }

  /** @param bytes - {@link TABLE_BYTES} at most */
  resize(bytes: number): void {
    this.maxBytes = bytes
    this.evict()
  }

  private evict(): void {
    let evicted = 0
    for (; this.bytes > this.maxBytes; evicted++) this.bytes -= fieldSize(this.fields[evicted]!)
    if (evicted > 0) this.fields.splice(0, evicted)
  }
}
