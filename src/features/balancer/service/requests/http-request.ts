/**
 * A request prepared for sending to a backend, possibly more than once.
 *
 * `Max-Forwards` passes unchanged, so that `TRACE` reaches a server (compare RFC 9110 §7.6.2). An HTTP/1.0 request is
 * forwarded as 1.0 on a connection of its own, because its client cannot read chunks. The response is sent as 1.1
 * without chunked encoding (compare RFC 9112 §2.3).
 */

import { HttpBody } from '../../../../node/services/http1/http-body.ts'
import {
  EMPTY,
  type Framing,
  formatHead,
  forwardedFields,
  type HttpField,
  type HttpRefusal,
  httpField,
  isKeepAlive,
  parseList,
  type RequestHead,
  readRequest,
  requestFraming,
  withFraming,
} from '../../../../node/services/http1/http-head.ts'
import { OUTSIDE_FIELD } from '../../../../stack/socket/forwarded.ts'
import type { BackendTarget } from './backend-targets.ts'

/** Most bytes of a body that are kept so that it can be resent. */
const HELD_BYTES_MAX = 64 * 1024
/** The idempotent methods (RFC 9110 §9.2.2). */
const IDEMPOTENT = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE'])
/** Matches a host and port (RFC 3986 §3.2.2, §3.2.3), but without commas, which would make the field a list. */
const HOST = /^(?:\[[0-9a-z:.%_~-]+\]|[\w.~%!$&'()*+;=-]*)(?::[0-9]*)?$/i
const ABSOLUTE = /^https?:\/\/([^/?]+)(.*)$/i
const OTHER_VERSION = /^\S+ \S+ HTTP\/[02-9]\.[0-9]\r?\n/

const bad = (reason: string): HttpRefusal => ({ status: '400 Bad Request', why: reason })

export class HttpRequest {
  readonly method: string
  readonly minor: number
  readonly body: HttpBody
  /** The head for the backend. */
  readonly text: string
  /** Whether the client may send another request on its connection. */
  readonly isKeepAlive: boolean
  readonly upgrades: boolean
  /** Whether the rest of the connection is relayed to one backend without being parsed. */
  readonly isTunnel: boolean
  /** Backends that failed to answer this request. */
  readonly tried: BackendTarget[] = []
  /** The body sent so far; null if it was too large to keep. */
  retainedBody: Uint8Array[] | null = []
  private heldBytes = 0

  private constructor(head: RequestHead, body: HttpBody, text: string, upgrades: boolean, isTunnel: boolean) {
    this.method = head.method
    this.minor = head.minor
    this.body = body
    this.text = text
    this.isKeepAlive = !isTunnel && isKeepAlive(head.fields, head.minor)
    this.upgrades = upgrades
    this.isTunnel = isTunnel
  }

  /** @param text - what the backend gets before the rest of an HTTP/2 connection */
  static tunnel(text: string): HttpRequest {
    const head = { method: 'PRI', target: '*', minor: 1, fields: [] }
    return new HttpRequest(head, new HttpBody(EMPTY, 'request'), text, false, true)
  }

  /**
   * @param text - the head, including the final empty line
   * @param client - the client's address
   * @param outside - that of a stranger at a published port
   */
  static read(text: string, client: string, outside?: string): HttpRequest | HttpRefusal {
    const head = readRequest(text)
    if (head === null && OTHER_VERSION.test(text))
      return { status: '505 HTTP Version Not Supported', why: 'this is not an HTTP/1 request' }
    if (head === null) return bad('this is not an HTTP/1 request')
    const { method, minor } = head
    const framing = requestFraming(head)
    if ('why' in framing) return framing
    if (method === 'CONNECT') return { status: '501 Not Implemented', why: 'this is not a proxy for CONNECT' }
    const addressed = addressOf(head)
    if ('why' in addressed) return addressed
    const { target, fields } = addressed
    const upgrade = httpField(fields, 'upgrade')
    // RFC 9110 §7.8: HTTP/1.0 has no upgrades.
    const upgrades =
      upgrade !== '' && minor === 1 && parseList(httpField(fields, 'connection')).includes('upgrade')
    const sent = [
      ...forwardedFor(withFraming(forwardedFields(fields), framingField(framing)), client, minor),
      ...(outside === undefined ? [] : [{ name: OUTSIDE_FIELD, value: outside }]),
      ...(upgrades
        ? [
            { name: 'connection', value: 'upgrade' },
            { name: 'upgrade', value: upgrade },
          ]
        : []),
    ]
    const out = formatHead(`${method} ${target} HTTP/1.${minor}`, sent)
    return new HttpRequest(head, new HttpBody(framing, 'request'), out, upgrades, false)
  }

  /** Whether the request can be resent even if a backend may already have executed it. */
  get isRepeatable(): boolean {
    return this.retainedBody !== null && IDEMPOTENT.has(this.method)
  }

  /** Whether the body has to be kept as it is sent. */
  get holds(): boolean {
    return this.isRepeatable
  }

  hold(size: number, copy: () => Uint8Array): void {
    this.heldBytes += size
    if (this.heldBytes > HELD_BYTES_MAX) this.retainedBody = null
    else this.retainedBody?.push(copy())
  }
}

function framingField(framing: Framing): HttpField | null {
  if (framing === EMPTY) return null
  if (framing.kind === 'length') return { name: 'content-length', value: `${framing.bytes}` }
  return { name: 'transfer-encoding', value: 'chunked' }
}

/** RFC 9112 §3.2: the backend gets a path and one host. The host in an absolute URL replaces the Host field. */
function addressOf({
  fields,
  method,
  minor,
  target,
}: RequestHead): Pick<RequestHead, 'target' | 'fields'> | HttpRefusal {
  const hosts = fields.filter(({ name }) => name === 'host')
  if (hosts.length > 1 || (hosts.length === 0 && minor === 1)) return bad('a request needs one Host field')
  if (!HOST.test(hosts[0]?.value ?? '')) return bad('the Host field is not a host')
  if (target.includes('#')) return bad('the target has a fragment')
  if (target[0] === '/' || (target === '*' && method === 'OPTIONS')) return { target, fields }
  const [, host, rest = ''] = ABSOLUTE.exec(target) ?? []
  if (host === undefined || host[0] === ':' || !HOST.test(host))
    return bad('the target is neither a path nor a URL of HTTP')
  return {
    target: rest[0] === '/' ? rest : rest === '' && method === 'OPTIONS' ? '*' : `/${rest}`,
    fields: [{ name: 'host', value: host }, ...fields.filter(({ name }) => name !== 'host')],
  }
}

/** Adds the forwarding fields: Forwarded (RFC 7239), its predecessor X-Forwarded-For, and Via (RFC 9110 §7.6.3). */
function forwardedFor(fields: readonly HttpField[], client: string, minor: number): HttpField[] {
  const node = client.includes(':') ? `"[${client}]"` : client
  const added: readonly HttpField[] = [
    { name: 'x-forwarded-for', value: client },
    { name: 'forwarded', value: `for=${node}` },
    { name: 'via', value: `1.${minor} putnext` },
  ]
  const others = fields.filter(({ name }) => added.every(each => each.name !== name))
  const joined = added.map(({ name, value }) => {
    const before = httpField(fields, name)
    return { name, value: before === '' ? value : `${before}, ${value}` }
  })
  return [...others, ...joined]
}
