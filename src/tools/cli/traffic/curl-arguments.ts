/**
 * Parses and validates the arguments of `putnext curl`.
 *
 * `putnext curl` differs from curl in these ways:
 *
 * - `-d @FILE` keeps line endings if the file is binary, or if `-H` sets a content type.
 * - `-u NAME` does not prompt for a password.
 * - When `-L` follows a redirect, it also turns `-X POST` into GET.
 * - `-O` decodes `%20` in the file name.
 * - `-i` prints header names in lower case, with LF line endings.
 */
import { isUtf8 } from 'node:buffer'
import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { unescape as percentDecoded } from 'node:querystring'
import { buffer } from 'node:stream/consumers'
import { decodeText } from '../../../stack/base/text/decode.ts'
import { UsageError } from '../exit-codes.ts'

export type HeaderLine = readonly [name: string, value: string]

/** A link-local address with its zone as the host of a URL, as RFC 6874 and curl write it: `http://[fe80::1%25eth0]/`. */
const ZONED = /^((?:[a-z][a-z0-9+.-]*:\/\/)?(?:[^/?#@]*@)?\[[0-9a-f:.]+)%(?:25)?([^\]%/]+)(?=\])/i

/** Extracts the IPv6 zone from a URL, or null. `URL` cannot represent zones, and servers do not need them. */
export function zoneOf(text: string): string | null {
  return ZONED.exec(text)?.[2] ?? null
}

/** Parses a URL, defaulting to HTTP as in `10.77.1.1/x`. Strips any zone; see {@link zoneOf}. @throws UsageError */
export function readUrl(given: string): URL {
  const text = given.replace(ZONED, '$1')
  const withScheme = /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : `http://${text}`
  const url = URL.canParse(withScheme) ? new URL(withScheme) : null
  if (url === null) throw new UsageError(`"${given}" is no URL`)
  if (url.protocol !== 'http:' && url.protocol !== 'https:')
    throw new UsageError(`"${url.protocol}" is not supported`, 'http: and https: are')
  return url
}

/**
 * Removes the user and password from a URL, so that no message shows them.
 * @returns `NAME:PASSWORD`, or undefined if the URL has neither
 */
export function takeUser(url: URL): string | undefined {
  if (url.username === '' && url.password === '') return undefined
  const user = `${percentDecoded(url.username)}:${percentDecoded(url.password)}`
  url.username = url.password = ''
  return user
}

/** A header given with -H. A null value removes our default header of that name. */
export type HeaderOption = readonly [name: string, value: string | null]

const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/

/**
 * Parses -H values: `Name: value`, `Name:` to remove a header, `Name;` for an empty one, or `@FILE` with such lines.
 * @throws UsageError
 */
export function readHeaders(given: readonly string[]): HeaderOption[] {
  const lines = given.flatMap(each =>
    each.startsWith('@')
      ? decodeText(readFileArgument('-H', each), each.slice(1)).split(/\r?\n/).filter(Boolean)
      : each,
  )
  return lines.map((line): HeaderOption => {
    const [, name = '', value] = /^\s*([^:;\s]+)\s*(?::[ \t]*(.*?)|;)[ \t]*$/.exec(line) ?? []
    if (!TOKEN.test(name)) throw new UsageError(`-H: "${line}" is not a header`, 'write "Name: value"')
    // Node sends headers as latin1, so pass the UTF-8 bytes as one character each.
    return [name, value === '' ? null : Buffer.from(value ?? '').toString('latin1')]
  })
}

export const hasHeader = (headers: readonly HeaderOption[], name: string): boolean =>
  headers.some(([own]) => own.toLowerCase() === name)

export interface RequestParts {
  readonly url: URL
  readonly method: string
  readonly headers: readonly HeaderOption[]
  /** Credentials as `NAME:PASSWORD`. */
  readonly user: string | undefined
  readonly body: Uint8Array | null
}

/** Methods that send no Content-Length without a body. All others should send Content-Length: 0 (RFC 9110 §8.6). */
const WITHOUT_CONTENT = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'DELETE'])

/** All headers of a request: those from -H, plus our defaults unless -H overrides them. */
export function buildHeaders({ url, method, headers, user, body }: RequestParts): HeaderLine[] {
  const own: HeaderLine[] = [
    ['host', url.host],
    ['user-agent', 'putnext'],
    ['accept', '*/*'],
  ]
  if (user !== undefined)
    own.push([
      'authorization',
      `Basic ${Buffer.from(user.includes(':') ? user : `${user}:`).toString('base64')}`,
    ])
  if (body !== null) own.push(['content-type', 'application/x-www-form-urlencoded'])
  const given = headers.filter((field): field is HeaderLine => field[1] !== null)
  if ((body !== null || !WITHOUT_CONTENT.has(method)) && !hasHeader(given, 'transfer-encoding'))
    own.push(['content-length', String(body?.length ?? 0)])
  return [...own.filter(([name]) => !hasHeader(headers, name)), ...given]
}

/** RFC 9110 §9.1: a method is a token. @throws UsageError */
export function checkMethod(text: string): string {
  if (TOKEN.test(text)) return text
  throw new UsageError(`-X: "${text}" is not a method`, 'one word, as PUT')
}

/** Certificates to trust, from the file of --cacert. @throws UsageError */
export function readCertificates(path: string): Buffer {
  let text: Buffer
  try {
    text = readFileSync(path)
  } catch (error) {
    throw new UsageError(`--cacert: cannot read ${path} (${(error as NodeJS.ErrnoException).code})`)
  }
  if (/-----BEGIN [A-Z0-9 ]*CERTIFICATE-----/.test(text.toString('latin1'))) return text
  throw new UsageError(
    `--cacert: ${path} has no certificate`,
    'certificates are in PEM there: -----BEGIN CERTIFICATE-----',
  )
}

/**
 * Joins the -d values with `&`. `@FILE` reads a file, `@-` reads stdin.
 * @param isForm - strip line endings from text read that way, as curl does
 * @returns null without -d
 * @throws UsageError
 */
export async function requestBody(
  parts: readonly string[],
  isForm: boolean,
  stdin: NodeJS.ReadableStream,
): Promise<Uint8Array | null> {
  if (parts.length === 0) return null
  const input = parts.includes('@-') ? await buffer(stdin) : null
  const bytesOf = (part: string): Buffer => {
    if (!part.startsWith('@')) return Buffer.from(part)
    const content = part === '@-' ? input! : readFileArgument('-d', part)
    const isText = isForm && isUtf8(content) && !content.includes(0)
    return isText ? Buffer.from(content.toString().replace(/[\r\n]/g, '')) : content
  }
  return Buffer.concat(parts.flatMap((part, i) => [Buffer.from(i === 0 ? '' : '&'), bytesOf(part)]))
}

/** @param word - `@FILE` @throws UsageError */
function readFileArgument(option: string, word: string): Buffer {
  try {
    return readFileSync(word.slice(1))
  } catch (error) {
    throw new UsageError(`${option}: cannot read ${word.slice(1)} (${(error as NodeJS.ErrnoException).code})`)
  }
}

/**
 * Parses --resolve values of the form `HOST:PORT:ADDRESS`. The host `*` matches any host.
 * @returns addresses keyed by `HOST:PORT`
 * @throws UsageError
 */
export function readResolves(texts: readonly string[]): Map<string, string> {
  return new Map(
    texts.map((text): [string, string] => {
      const [, host = '', port = '', address = ''] = /^([^:]+):([0-9]+):(.+)$/.exec(text) ?? []
      const bare = address.replace(/^\[(.*)\]$/, '$1')
      if (isIP(bare) === 0)
        throw new UsageError(`--resolve: "${text}" is not HOST:PORT:ADDRESS`, 'as example.org:443:10.77.1.1')
      return [`${host.toLowerCase()}:${Number(port)}`, bare]
    }),
  )
}
