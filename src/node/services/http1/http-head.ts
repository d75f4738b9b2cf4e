/**
 * Parses HTTP/1 message heads (RFC 9112), as text with one character per byte. Requests are parsed strictly, to prevent
 * request smuggling: a balancer and a server must not read one differently. Responses are parsed as leniently as the
 * RFC allows. Both are reserialized before they are forwarded.
 */

export interface HttpField {
  /** Field name, in lower case. */
  readonly name: string
  readonly value: string
}

export interface RequestHead {
  readonly method: string
  readonly target: string
  /** 0 for HTTP/1.0, 1 for all later versions of HTTP/1 (RFC 9110 §2.5). */
  readonly minor: number
  readonly fields: readonly HttpField[]
}

export interface ResponseHead {
  readonly status: number
  readonly minor: number
  readonly reason: string
  readonly fields: readonly HttpField[]
  /** Whether the head needed no repairs. */
  readonly isStrict: boolean
}

/** How the body after a head is delimited. */
export type Framing =
  | { readonly kind: 'length'; readonly bytes: number }
  | { readonly kind: 'chunked' }
  /** The body extends until the connection closes. */
  | { readonly kind: 'rest' }

/** Maximum number of fields in one head. */
const FIELDS_MAX = 200
export const TOKEN_TEXT = "[!#$%&'*+.^_`|~0-9A-Za-z-]+"
const TOKEN = new RegExp(`^${TOKEN_TEXT}$`)
const REQUEST = new RegExp(String.raw`^(${TOKEN_TEXT}) ([\x21-\x7e\x80-\xff]+) HTTP/1\.([0-9])$`)
const RESPONSE = /^HTTP\/1\.([0-9])[ \t]+([1-9][0-9]{2})(?:[ \t]([\t\x20-\x7e\x80-\xff]*))?$/
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what it looks for
const BAD_REQUEST_VALUE = /[\x00-\x08\x0a-\x1f\x7f]/
/** Characters forbidden in a response's field value. RFC 9110 §5.5 tolerates other control characters. */
const BAD_RESPONSE_VALUE = /[\0\r\n]/
const LENGTH = /^[0-9]+$/
export const EMPTY: Framing = { kind: 'length', bytes: 0 }
/**
 * Hop-by-hop fields (RFC 9110 §7.6.1). `transfer-encoding` is one too, but is forwarded because bodies pass unchanged.
 */
const HOP_BY_HOP = new Set(['connection', 'keep-alive', 'proxy-connection', 'te', 'upgrade'])

/**
 * Parses a request head. RFC 9112 §2.2 allows lines to end with a bare LF, which is accepted if all lines do, as when
 * typed by hand. Mixed line endings are rejected, because other parsers split them differently. So are folded lines
 * (§5.2) and whitespace before a colon (§5.1).
 * @param text - the head, including the final empty line
 * @returns null if it is malformed
 */
export function readRequest(text: string): RequestHead | null {
  const end = text.endsWith('\r\n\r\n') ? '\r\n' : '\n'
  const lines = text.slice(0, -2 * end.length).split(end)
  const match = REQUEST.exec(lines[0]!)
  const fields = readFields(lines, BAD_REQUEST_VALUE)
  if (match === null || fields === null) return null
  return { method: match[1]!, target: match[2]!, minor: match[3] === '0' ? 0 : 1, fields }
}

/**
 * As {@link readRequest}, but with the repairs that RFC 9112 asks of a proxy: lines may end either way (§2.2), white space before a colon is
 * removed (§5.1), and folded lines are joined (§5.2).
 */
export function readResponse(text: string): ResponseHead | null {
  const lines: string[] = []
  let isStrict = !/(?<!\r)\n/.test(text)
  for (const line of text.split(/\r?\n/).slice(0, -2)) {
    const colon = line.indexOf(':')
    const isField = lines.length > 0 && !isSpace(line.charCodeAt(0))
    const isFolded = lines.length > 1 && !isField
    const isPadded = isField && isSpace(line.charCodeAt(colon - 1))
    if (isFolded) lines[lines.length - 1] += ` ${trimmed(line)}`
    else lines.push(isPadded ? trimmed(line.slice(0, colon)) + line.slice(colon) : line)
    isStrict &&= !isFolded && !isPadded
  }
  const match = RESPONSE.exec(lines[0] ?? '')
  const fields = readFields(lines, BAD_RESPONSE_VALUE)
  if (match === null || fields === null) return null
  const minor = match[1] === '0' ? 0 : 1
  return { status: Number(match[2]), minor, reason: match[3] ?? '', fields, isStrict }
}

function readFields(lines: readonly string[], badValue: RegExp): HttpField[] | null {
  if (lines.length > FIELDS_MAX + 1) return null
  const fields: HttpField[] = []
  for (let i = 1; i < lines.length; i++) {
    const line = lines[i]!
    const colon = line.indexOf(':')
    const name = line.slice(0, colon)
    const value = line.slice(colon + 1)
    if (colon < 1 || !TOKEN.test(name) || badValue.test(value)) return null
    fields.push({ name: name.toLowerCase(), value: trimmed(value) })
  }
  return fields
}

/** Trims spaces and tabs only. `trim` would also strip bytes such as 0xa0, which other parsers keep. */
function trimmed(value: string): string {
  let [start, end] = [0, value.length]
  while (start < end && isSpace(value.charCodeAt(start))) start++
  while (end > start && isSpace(value.charCodeAt(end - 1))) end--
  return value.slice(start, end)
}

const isSpace = (code: number): boolean => code === 32 || code === 9

/** Returns all values of a field as one comma-separated list; '' if the field is absent. */
export function httpField(fields: readonly HttpField[], name: string): string {
  let found = ''
  for (const field of fields)
    if (field.name === name) found = found === '' ? field.value : `${found}, ${field.value}`
  return found
}

/** The members of a list, in lower case. */
export const parseList = (value: string): string[] =>
  value === '' ? [] : value.split(',').map(each => trimmed(each).toLowerCase())

/**
 * Returns the Content-Length. RFC 9112 §6.3 allows the same length to be repeated.
 * @returns null if it is absent; NaN if it is invalid or the values differ
 */
export function contentLength(fields: readonly HttpField[]): number | null {
  let bytes: number | null = null
  for (const { name, value } of fields) {
    if (name !== 'content-length') continue
    for (const each of value.split(',')) {
      const one = LENGTH.test(trimmed(each)) ? Number(each) : Number.NaN
      if (!Number.isSafeInteger(one) || one !== (bytes ?? one)) return Number.NaN
      bytes = one
    }
  }
  return bytes
}

/** An error status, with the reason shown to the client. */
export interface HttpRefusal {
  readonly status: string
  readonly why: string
}

/** Determines a request's body framing (RFC 9112 §6.1, §6.3). */
export function requestFraming({ fields, minor }: RequestHead): Framing | HttpRefusal {
  const unclear = { status: '400 Bad Request', why: 'it is not clear where the body ends' }
  const bytes = contentLength(fields)
  // An empty Transfer-Encoding field counts too: other parsers may read only the first such field, or only the last.
  const codings = fields.flatMap(({ name, value }) =>
    name !== 'transfer-encoding' ? [] : value === '' ? [''] : parseList(value),
  )
  if (codings.length === 0)
    return bytes === null ? EMPTY : Number.isNaN(bytes) ? unclear : { kind: 'length', bytes }
  if (bytes !== null || minor === 0 || codings.includes('')) return unclear
  if (codings.indexOf('chunked') !== codings.length - 1) return unclear
  if (codings.length > 1)
    return { status: '501 Not Implemented', why: 'the only transfer coding here is chunked' }
  return { kind: 'chunked' }
}

const isFraming = (name: string): boolean => name === 'content-length' || name === 'transfer-encoding'

/** Replaces all framing fields with `framing`, so that the receiver finds the same end of the body as we did. */
export function withFraming(fields: readonly HttpField[], framing: HttpField | null): HttpField[] {
  const first = fields.findIndex(({ name }) => isFraming(name))
  const others = fields.filter(({ name }) => !isFraming(name))
  if (framing !== null) others.splice(first, 0, framing)
  return others
}

/** Whether the connection may be used again after this message (RFC 9112 §9.3). */
export function isKeepAlive(fields: readonly HttpField[], minor: number): boolean {
  const options = parseList(httpField(fields, 'connection'))
  return minor === 1 ? !options.includes('close') : options.includes('keep-alive')
}

/** The fields to forward: all except the hop-by-hop ones. */
export function forwardedFields(fields: readonly HttpField[]): HttpField[] {
  const named = parseList(httpField(fields, 'connection'))
  return fields.filter(({ name }) => !HOP_BY_HOP.has(name) && !isNamed(name, named))
}

/** Whether `Connection` lists this field for removal. The framing fields and `Host` can never be removed that way. */
const isNamed = (name: string, named: readonly string[]): boolean =>
  named.includes(name) && !isFraming(name) && name !== 'host'

export function formatHead(first: string, fields: readonly HttpField[]): string {
  let text = `${first}\r\n`
  for (const { name, value } of fields) text += `${name}: ${value}\r\n`
  return `${text}\r\n`
}
