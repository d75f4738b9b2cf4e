/**
 * A response head, rewritten for the client.
 *
 * The balancer's own errors have no `Date`, because they end the connection and are not cached (compare RFC 9110
 * §6.6.1).
 */

import { HttpBody } from '../../../../node/services/http1/http-body.ts'
import {
  contentLength,
  EMPTY,
  type Framing,
  formatHead,
  forwardedFields,
  type HttpField,
  httpField,
  isKeepAlive,
  parseList,
  type ResponseHead,
  readResponse,
  withFraming,
} from '../../../../node/services/http1/http-head.ts'
import type { HttpRequest } from './http-request.ts'

export type HttpResponse =
  /** `text` is empty if the client does not support interim responses. */
  | { readonly kind: 'interim' | 'upgrade'; readonly text: string }
  | {
      readonly kind: 'final'
      readonly text: string
      readonly body: HttpBody
      /** Whether the backend's connection, and the client's, may carry another request. */
      readonly keepsUpstream: boolean
      readonly keepsClient: boolean
    }

/** A body's framing, and the field that declares it; null if no field does. */
interface BodyFraming {
  readonly framing: Framing
  readonly field: HttpField | null
}

/** @param text - a head with its empty line @returns null if it is malformed or ambiguous */
export function parseResponse(request: HttpRequest, text: string): HttpResponse | null {
  const head = readResponse(text)
  if (head === null) return null
  const { status } = head
  const first = `HTTP/1.1 ${status} ${head.reason}`
  if (status === 101)
    return request.upgrades ? { kind: 'upgrade', text: formatHead(first, head.fields) } : null
  if (status < 200) {
    const fields = withFraming(forwardedFields(head.fields), null)
    return { kind: 'interim', text: request.minor === 0 ? '' : formatHead(first, fields) }
  }
  const declared = responseFraming(head, request.minor)
  const hasBody = request.method !== 'HEAD' && status !== 204 && status !== 304
  const framing = hasBody ? declared?.framing : EMPTY
  if (framing === undefined) return null
  const isDecoded = framing.kind === 'chunked' && request.minor === 0
  const isComplete = framing.kind !== 'rest' && request.body.isComplete
  // After a nonconforming head, do not reuse the backend's connection: extra bytes could pass for the next response.
  const isSure = head.isStrict && (status !== 204 || !declaresBody(head.fields))
  const keepsUpstream = isComplete && isSure && request.minor === 1 && isKeepAlive(head.fields, head.minor)
  const keepsClient = isComplete && request.isKeepAlive && !isDecoded
  const fields = withFraming(forwardedFields(head.fields), status === 204 ? null : (declared?.field ?? null))
  if (!keepsClient) fields.push({ name: 'connection', value: 'close' })
  else if (request.minor === 0) fields.push({ name: 'connection', value: 'keep-alive' })
  const body = new HttpBody(framing, isDecoded ? 'decoded' : 'response')
  return { kind: 'final', text: formatHead(first, fields), body, keepsUpstream, keepsClient }
}

const declaresBody = (fields: readonly HttpField[]): boolean =>
  httpField(fields, 'transfer-encoding') !== '' || (contentLength(fields) ?? 0) !== 0

/**
 * Determines a response's body framing (RFC 9112 §6.3).
 * @returns null if it is ambiguous, or uses a coding that this client does not support
 */
function responseFraming({ fields, minor }: ResponseHead, clientMinor: number): BodyFraming | null {
  const bytes = contentLength(fields)
  if (!fields.some(({ name }) => name === 'transfer-encoding')) {
    if (bytes === null) return { framing: { kind: 'rest' }, field: null }
    if (Number.isNaN(bytes)) return null
    return { framing: { kind: 'length', bytes }, field: { name: 'content-length', value: `${bytes}` } }
  }
  if (bytes !== null || minor === 0) return null
  // RFC 2616 §3.6 had `identity` for no coding.
  const codings = parseList(httpField(fields, 'transfer-encoding')).filter(
    each => each !== '' && each !== 'identity',
  )
  const isChunked = codings.at(-1) === 'chunked'
  const otherCodings = isChunked ? codings.slice(0, -1) : codings
  // Reject other codings that contain the word `chunked`: many clients would take them for chunked coding.
  if (otherCodings.some(each => each.includes('chunked')) || (otherCodings.length > 0 && clientMinor === 0))
    return null
  const isNamed = codings.length > 0 && clientMinor === 1
  return {
    framing: { kind: isChunked ? 'chunked' : 'rest' },
    field: isNamed ? { name: 'transfer-encoding', value: codings.join(', ') } : null,
  }
}
