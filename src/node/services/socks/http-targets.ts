/** The destination of a request to an HTTP proxy (RFC 9112 §3.2), and the fields to forward. */
import { isPort } from '../../../stack/base/address/hosts.ts'
import type { SocksDestination } from './socks-messages.ts'

const AUTHORITY = /^(?:\[([0-9a-f:.]+(?:%[\w.~-]+)?)\]|([\w.~-]+))(?::([0-9]*))?$/i
const ABSOLUTE = /^http:\/\/(?:[^/?#]*@)?([^/?#]*)([/?][\x21\x22\x24-\xff]*)?(?:#.*)?$/i
/** Hop-by-hop fields (RFC 9110 §7.6.1), plus those that this proxy handles itself. */
const HOP_BY_HOP = [
  'connection',
  'keep-alive',
  'proxy-connection',
  'proxy-authorization',
  'te',
  'trailer',
  'upgrade',
  'expect',
]

/** Parses `HOST:PORT`, as in CONNECT. @param port - default port @returns null if it is invalid */
export function readAuthority(text: string, port = 0): SocksDestination | null {
  const [, literal, name, digits] = AUTHORITY.exec(text) ?? []
  // RFC 6874: a zone follows an encoded percent sign.
  const host = literal?.replace(/%25(?=.)/, '%') ?? name
  const targetPort = digits ? Number(digits) : port
  return host === undefined || !isPort(targetPort) ? null : { host, port: targetPort }
}

export interface ProxyTarget {
  readonly to: SocksDestination
  readonly authority: string
  /** Path and query, exactly as the client wrote them. */
  readonly path: string
}

/** @returns null unless `url` is an absolute `http:` URL */
export function readTarget(url: string): ProxyTarget | null {
  const [, authority = '', rest = ''] = ABSOLUTE.exec(url) ?? []
  const to = readAuthority(authority, 80)
  return to === null ? null : { to, authority, path: rest[0] === '/' ? rest : `/${rest}` }
}

/** @param raw - alternating names and values @returns `raw` without the hop-by-hop fields and those in `dropped` */
export function endToEnd(raw: readonly string[], dropped: readonly string[] = []): string[] {
  const nameAt = (i: number): string => raw[i - (i % 2)]!.toLowerCase()
  const named = raw
    .flatMap((value, i) =>
      i % 2 === 1 && nameAt(i) === 'connection' ? value.toLowerCase().split(/[ \t,]+/) : [],
    )
    .filter(name => name !== 'content-length' && name !== 'transfer-encoding' && name !== 'host')
  const omitted = new Set([...HOP_BY_HOP, ...named, ...dropped])
  return raw.filter((_, i) => !omitted.has(nameAt(i)))
}
