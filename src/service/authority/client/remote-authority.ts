/** A node's ACME client. Each order has an account with a new key, bound by a code or by the node's certificate. */
import type { KeyObject } from 'node:crypto'
import { isIPv6 } from 'node:net'
import * as v from 'valibot'
import { StackError } from '../../../base/errors.ts'
import { parseJson } from '../../../base/json.ts'
import type { SocketHost } from '../../../socket/host.ts'
import type { Trust } from '../../../transport/trust.ts'
import { type Certificate, parseCertificates } from '../../../trust/certificates/certificate.ts'
import type { KeyHolder } from '../../../trust/certificates/issue.ts'
import { newKey } from '../../../trust/certificates/keys.ts'
import { printable } from '../../../trust/certificates/names.ts'
import { makeRequest } from '../../../trust/certificates/request.ts'
import { type WebCall, type WebResponse, webCall } from '../../http1/client.ts'
import { httpField } from '../../http1/http-head.ts'
import { jwkOf, signJws } from '../acme/jws.ts'
import { identifierOf } from '../acme/orders.ts'
import { PROBLEM_PREFIX } from '../acme/problem.ts'
import type { CodeBinding } from '../codes.ts'
import { AUTHORITY_PORT } from '../settings.ts'
import type { CertificateSource } from './renewal.ts'

/** Attempts of a request whose nonce is refused, as after a restart of the authority. */
const NONCE_ATTEMPTS = 3
const REFRESH_MS = 60_000
const REFRESH_MS_MAX = 86_400_000

const DIRECTORY = v.object({ newAccount: v.string(), newOrder: v.string() })
const ACCOUNT = v.object({ node: v.object({ name: v.string(), names: v.array(v.string()) }) })
const ORDER = v.object({ finalize: v.string() })
const FINALIZED = v.object({ certificate: v.string() })
const PROBLEM = v.object({ type: v.string(), detail: v.string(), hint: v.optional(v.string()) })

/** @param text - `HOST`, `HOST:PORT` or `https://HOST:PORT` @throws StackError `ERR_BAD_ADDRESS` */
export function authorityUrl(text: string): URL {
  const place = isIPv6(text) ? `[${text}]` : text.replace(/^https:\/\/([^/]*).*$/, '$1')
  const whole = `https://${place}${/:[0-9]+$/.test(place) ? '' : `:${AUTHORITY_PORT}`}`
  if (/^[\w.:[\]-]+$/.test(place) && URL.canParse(whole)) return new URL(whole)
  throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not the address of an authority`, {
    hint: `write ADDRESS or ADDRESS:PORT, as 10.77.1.1 or [fd00::1]:${AUTHORITY_PORT}`,
  })
}

function contentOf<T>(schema: v.GenericSchema<unknown, T>, { body }: WebResponse): T | null {
  try {
    return v.parse(schema, parseJson(body.toString()))
  } catch {
    return null
  }
}

export class RemoteAuthority implements CertificateSource {
  private readonly host: SocketHost
  private readonly url: URL
  private readonly call: WebCall
  private nonce = ''

  constructor(host: SocketHost, url: URL, trust: Trust, signal?: AbortSignal) {
    this.host = host
    this.url = url
    this.call = { trust, signal }
  }

  /** Fetches a page. @throws StackError */
  async get(path: string): Promise<WebResponse> {
    return this.checked(await this.send(path))
  }

  /** @throws StackError */
  async postJson(path: string, value: object): Promise<WebResponse> {
    const headers = { 'content-type': 'application/json' }
    return this.checked(await this.send(path, { headers, body: JSON.stringify(value) }))
  }

  /** @returns the certificate of `key`, followed by the authority's */
  async join({ id, key: secret }: CodeBinding, key: KeyObject): Promise<Certificate[]> {
    return this.order(await this.account(Buffer.from(secret, 'base64url'), { kid: id }), key)
  }

  async register(holder: KeyHolder): Promise<void> {
    await this.accountOf(holder)
  }

  async renew(holder: KeyHolder): Promise<Certificate[]> {
    return this.order(await this.accountOf(holder), holder.key)
  }

  async revocations(): Promise<{ readonly pem: string; readonly refreshMs: number }> {
    const { body, fields } = await this.get('/crl.pem')
    const seconds = Number(/max-age=([0-9]+)/.exec(httpField(fields, 'cache-control'))?.[1])
    return { pem: body.toString(), refreshMs: Math.min(seconds * 1_000 || REFRESH_MS, REFRESH_MS_MAX) }
  }

  private accountOf({ key, chain }: KeyHolder) {
    return this.account(key, { x5c: chain.map(({ der }) => Buffer.from(der).toString('base64')) })
  }

  private async account(bindingKey: KeyObject | Uint8Array, bindingHeader: object) {
    const { newAccount: url, newOrder } = this.read(DIRECTORY, await this.get('/acme/directory'))
    const key = newKey()
    const jwk = jwkOf(key)
    const externalAccountBinding = signJws(bindingKey, { ...bindingHeader, url }, jwk)
    const response = await this.post(key, { jwk }, url, { externalAccountBinding })
    const kid = httpField(response.fields, 'location')
    const post = (to: string, payload?: object): Promise<WebResponse> => this.post(key, { kid }, to, payload)
    return { ...this.read(ACCOUNT, response).node, newOrder, post }
  }

  /** A node's authorizations are valid from the start, and the authority signs before it answers: no polling. */
  private async order(
    account: Awaited<ReturnType<RemoteAuthority['account']>>,
    key: KeyObject,
  ): Promise<Certificate[]> {
    const { name, names, newOrder, post } = account
    const { finalize } = this.read(ORDER, await post(newOrder, { identifiers: names.map(identifierOf) }))
    const csr = Buffer.from(makeRequest(key, name, names)).toString('base64url')
    const { certificate } = this.read(FINALIZED, await post(finalize, { csr }))
    return parseCertificates((await post(certificate)).body.toString(), "the authority's answer")
  }

  private async post(key: KeyObject, header: object, url: string, payload?: object): Promise<WebResponse> {
    const headers = { 'content-type': 'application/jose+json' }
    for (let attempt = 1; ; attempt++) {
      const body = JSON.stringify(signJws(key, { ...header, url, nonce: this.nonce }, payload))
      const response = await this.send(url, { headers, body })
      const isStale = contentOf(PROBLEM, response)?.type === `${PROBLEM_PREFIX}badNonce`
      if (!isStale || attempt === NONCE_ATTEMPTS) return this.checked(response)
    }
  }

  private async send(path: string, content: WebCall = {}): Promise<WebResponse> {
    const url = URL.canParse(path, this.url.href) ? new URL(path, this.url) : null
    if (url?.origin !== this.url.origin) throw this.notAuthority('refers to another server')
    const response = await webCall(this.host, url, { ...this.call, ...content }).catch(cause => {
      if (!(cause instanceof StackError)) throw cause
      const hint = cause.hint ?? 'check the address, and that its node runs with services.authority'
      const fault = cause.code === 'ERR_ACCESS' ? 'cannot trust' : 'cannot reach'
      throw new StackError(cause.code, `${fault} the authority at ${url.host}: ${cause.message}`, {
        cause,
        hint,
      })
    })
    this.nonce = httpField(response.fields, 'replay-nonce') || this.nonce
    return response
  }

  private checked(response: WebResponse): WebResponse {
    if (response.status < 300) return response
    const problem = contentOf(PROBLEM, response)
    if (problem === null) throw this.notAuthority(`answers with the status ${response.status}`)
    const { detail, hint } = problem
    const code = response.status === 429 || response.status >= 500 ? 'ERR_BUSY' : 'ERR_ACCESS'
    const message = printable(detail.replace(`; ${hint}`, ''))
    throw new StackError(code, message, hint === undefined ? {} : { hint: printable(hint) })
  }

  private read<T>(schema: v.GenericSchema<unknown, T>, response: WebResponse): T {
    const content = contentOf(schema, response)
    if (content === null) throw this.notAuthority('sent an unexpected answer')
    return content
  }

  private notAuthority(fault: string): StackError {
    return new StackError(
      'ERR_PROTOCOL',
      `${this.url.host} ${fault}, and so is not an authority of Putnext`,
      {
        hint: `give the address and port of a node with services.authority; the port is ${AUTHORITY_PORT} by default`,
      },
    )
  }
}
