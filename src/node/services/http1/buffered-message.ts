/** Collects one small HTTP/1 message in memory, for exchanges that need no streaming. */
import { HttpBody } from './http-body.ts'
import {
  contentLength,
  type Framing,
  type HttpRefusal,
  httpField,
  type RequestHead,
  type ResponseHead,
  readRequest,
  readResponse,
  requestFraming,
} from './http-head.ts'

/** Largest head, in bytes. */
const HEAD_BYTES_MAX = 16 * 1024
const HEAD_END = /\n\r?\n/

export type BufferedMessage<Head> = Head & { readonly body: Buffer }

/** Parses a head. @returns null for an interim response, which is skipped */
type HeadParser<Head> = (text: string) => { head: Head; framing: Framing } | HttpRefusal | null

const badRequest = (why: string): HttpRefusal => ({ status: '400 Bad Request', why })

export const parseRequestHead: HeadParser<RequestHead> = text => {
  const head = readRequest(text)
  if (head === null) return badRequest('this is not an HTTP/1 request')
  const framing = requestFraming(head)
  return 'why' in framing ? framing : { head, framing }
}

export const parseResponseHead: HeadParser<ResponseHead> = text => {
  const head = readResponse(text)
  if (head === null) return badRequest('this is not an HTTP/1 response')
  if (head.status < 200) return null
  if (httpField(head.fields, 'transfer-encoding') !== '') return { head, framing: { kind: 'chunked' } }
  const bytes = head.status === 204 || head.status === 304 ? 0 : contentLength(head.fields)
  if (Number.isNaN(bytes)) return badRequest('it is not clear where the body ends')
  return { head, framing: bytes === null ? { kind: 'rest' } : { kind: 'length', bytes } }
}

export class BufferedMessageReader<Head> {
  private readonly parse: HeadParser<Head>
  private readonly bodyBytesMax: number
  private text = ''
  private partial: { readonly head: Head; readonly body: HttpBody } | null = null
  private readonly parts: Buffer[] = []
  private bodyBytes = 0

  constructor(parse: HeadParser<Head>, bodyBytesMax: number) {
    this.parse = parse
    this.bodyBytesMax = bodyBytesMax
  }

  /** @param bytes - copied @returns null while the message is incomplete */
  push(bytes: Buffer): BufferedMessage<Head> | HttpRefusal | null {
    if (this.partial !== null) return this.pushBody(this.partial.body, bytes)
    this.text += bytes.toString('latin1')
    for (;;) {
      const end = HEAD_END.exec(this.text)
      const size = end === null ? this.text.length : end.index + end[0].length
      if (size > HEAD_BYTES_MAX)
        return {
          status: '431 Request Header Fields Too Large',
          why: `the head exceeds ${HEAD_BYTES_MAX} bytes`,
        }
      if (end === null) return null
      const parsed = this.parse(this.text.slice(0, size))
      this.text = this.text.slice(size)
      if (parsed === null) continue
      if ('why' in parsed) return parsed
      const { head, framing } = parsed
      if (framing.kind === 'length' && framing.bytes > this.bodyBytesMax) return this.tooLarge()
      this.partial = {
        head,
        body: new HttpBody(framing, framing.kind === 'chunked' ? 'decoded' : 'response'),
      }
      return this.pushBody(this.partial.body, Buffer.from(this.text, 'latin1'))
    }
  }

  /** Reports that the peer has closed its side, which completes a response without a length. */
  end(): BufferedMessage<Head> | HttpRefusal {
    return this.partial?.body.framing.kind === 'rest'
      ? this.complete()
      : badRequest('the message ends too early')
  }

  private pushBody(body: HttpBody, bytes: Buffer): BufferedMessage<Head> | HttpRefusal | null {
    for (let at = 0; at < bytes.length && !body.isComplete && !body.isMalformed;) {
      const end = body.pass(bytes, at, bytes.length)
      if (end > at) this.parts.push(Buffer.from(bytes.subarray(at, end)))
      this.bodyBytes += end - at
      at = end + body.dropped
    }
    if (this.bodyBytes > this.bodyBytesMax) return this.tooLarge()
    if (body.isMalformed) return badRequest('a chunk of the body is malformed')
    return body.isComplete ? this.complete() : null
  }

  private complete(): BufferedMessage<Head> {
    return { ...this.partial!.head, body: Buffer.concat(this.parts) }
  }

  private tooLarge(): HttpRefusal {
    return { status: '413 Content Too Large', why: `the body exceeds ${this.bodyBytesMax} bytes` }
  }
}
