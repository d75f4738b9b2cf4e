/** The client's side of ACME (RFC 8555): accounts with an external binding, and orders. It answers no challenges. */

import type { KeyObject } from 'node:crypto'
import * as v from 'valibot'
import {
  type Certificate,
  parseCertificates,
} from '../../../../../distributed/trust/certificates/certificate.ts'
import { newKey } from '../../../../../distributed/trust/certificates/keys.ts'
import { type WebCall, type WebResponse, webCall } from '../../../../../node/services/http1/client.ts'
import { httpField } from '../../../../../node/services/http1/http-head.ts'
import { delay } from '../../../../../stack/base/delay.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { parseJson } from '../../../../../stack/base/text/json.ts'
import { printable } from '../../../../../stack/base/text/printable.ts'
import type { SocketHost } from '../../../../../stack/socket/host.ts'
import type { Trust } from '../../../../../stack/transport/trust.ts'
import { jwkOf, signJws } from '../acme/jws.ts'
import { identifierOf } from '../acme/orders.ts'
import { PROBLEM_PREFIX } from '../acme/problem.ts'
import { AUTHORITY_PORT } from '../settings.ts'

/** Attempts of a request whose nonce is refused, as after a restart of the authority. */
const NONCE_ATTEMPTS = 3
/** Errors that occur before a request is sent. */
const NOT_SENT: ReadonlySet<string> = new Set(['ERR_ACCESS', 'ERR_CONN_REFUSED', 'ERR_NOT_FOUND'])
/** Pauses between requests for an order that the server is still processing, in ms. */
const PROCESSING_PAUSES_MS = [50, 200, 1_000, 2_000, 5_000, 10_000]

const DIRECTORY = v.object({ newNonce: v.string(), newAccount: v.string(), newOrder: v.string() })
const ORDER = v.object({ finalize: v.string(), authorizations: v.array(v.string()) })
const PROGRESS = v.object({ status: v.string() })
const FINALIZED = v.object({ certificate: v.string() })
const PROBLEM = v.object({
  type: v.string(),
  detail: v.string(),
  hint: v.optional(v.string()),
  reason: v.optional(v.string()),
})

export interface AcmeBinding {
  /** A private key, or the key of a MAC. */
  readonly key: KeyObject | Uint8Array
  /** Members of the JWS header that identify the key. */
  readonly header: object
}

export interface AcmeClientAccount {
  /** The server's answer to the registration. */
  readonly created: WebResponse
  readonly newOrder: string
  /** Sends a signed request. @param payload - absent for a POST-as-GET */
  post(url: string, payload?: object): Promise<WebResponse>
}

export interface AcmeClientOrder {
  readonly url: string
  readonly finalize: string
  readonly authorizations: readonly string[]
}

function parseBody<T>(schema: v.GenericSchema<unknown, T>, { body }: WebResponse): T | null {
  try {
    return v.parse(schema, parseJson(body.toString()))
  } catch {
    return null
  }
}

export class AcmeClient {
  private readonly host: SocketHost
  protected readonly url: URL
  private readonly call: WebCall
  private nonce = ''

  constructor(host: SocketHost, url: URL, trust: Trust, signal?: AbortSignal) {
    this.host = host
    this.url = url
    this.call = { trust, signal }
  }

  /** Fetches a page. @throws StackError */
  async get(path: string): Promise<WebResponse> {
    return this.checkStatus(await this.send(path))
  }

  /** @throws StackError */
  async postJson(path: string, value: object): Promise<WebResponse> {
    const headers = { 'content-type': 'application/json' }
    return this.checkStatus(await this.send(path, { headers, body: JSON.stringify(value) }))
  }

  /** Registers a new key. @param members - further members of the request @throws StackError */
  async openAccount(
    directory: string,
    binding: AcmeBinding,
    members: object = {},
  ): Promise<AcmeClientAccount> {
    const { newNonce, newAccount: url, newOrder } = this.read(DIRECTORY, await this.get(directory))
    // RFC 8555 §7.2: the directory need not bring a nonce.
    if (this.nonce === '') await this.get(newNonce)
    const key = newKey()
    const jwk = jwkOf(key)
    const externalAccountBinding = signJws(binding.key, { ...binding.header, url }, jwk)
    const created = await this.post(key, { jwk }, url, { ...members, externalAccountBinding })
    const kid = httpField(created.fields, 'location')
    return { created, newOrder, post: (to, payload) => this.post(key, { kid }, to, payload) }
  }

  /** @throws StackError */
  async placeOrder(
    { newOrder, post }: AcmeClientAccount,
    names: readonly string[],
  ): Promise<AcmeClientOrder> {
    const response = await post(newOrder, { identifiers: names.map(identifierOf) })
    return { ...this.read(ORDER, response), url: httpField(response.fields, 'location') }
  }

  /** Gets the chain for an order whose authorizations are valid. @param request - PKCS #10, as DER @throws StackError */
  async finalize(
    { post }: AcmeClientAccount,
    order: AcmeClientOrder,
    request: Uint8Array,
  ): Promise<Certificate[]> {
    let response = await post(order.finalize, { csr: Buffer.from(request).toString('base64url') })
    for (let pauses = 0; this.read(PROGRESS, response).status === 'processing'; pauses++) {
      const ms = PROCESSING_PAUSES_MS[pauses]
      if (ms === undefined)
        throw new StackError('ERR_BUSY', `${this.url.host} takes too long to sign the certificate`, {
          hint: 'try again later',
        })
      await delay(this.host.runtime, ms)
      response = await post(order.url)
    }
    const { certificate } = this.read(FINALIZED, response)
    return parseCertificates((await post(certificate)).body.toString(), "the CA's answer")
  }

  private async post(key: KeyObject, header: object, url: string, payload?: object): Promise<WebResponse> {
    const headers = { 'content-type': 'application/jose+json' }
    for (let attempt = 1; ; attempt++) {
      const body = JSON.stringify(signJws(key, { ...header, url, nonce: this.nonce }, payload))
      const response = await this.send(url, { headers, body })
      const isStale = parseBody(PROBLEM, response)?.type === `${PROBLEM_PREFIX}badNonce`
      if (!isStale || attempt === NONCE_ATTEMPTS) return this.checkStatus(response)
    }
  }

  private async send(path: string, content: WebCall = {}): Promise<WebResponse> {
    const url = URL.canParse(path, this.url.href) ? new URL(path, this.url) : null
    if (url?.origin !== this.url.origin) throw this.notAuthority('refers to another server')
    const response = await webCall(this.host, url, { ...this.call, ...content }).catch(cause => {
      if (!(cause instanceof StackError)) throw cause
      const hint = cause.hint ?? 'check the address, and that its node runs with services.authority'
      const fault = cause.code === 'ERR_ACCESS' ? 'cannot trust' : 'cannot reach'
      throw new StackError(cause.code, `${fault} the CA at ${url.host}: ${cause.message}`, {
        cause,
        hint,
        // A request with a body changes something, and may have arrived.
        ...(content.body !== undefined && !NOT_SENT.has(cause.code) && { mayHaveRun: true }),
      })
    })
    this.nonce = httpField(response.fields, 'replay-nonce') || this.nonce
    return response
  }

  private checkStatus(response: WebResponse): WebResponse {
    if (response.status < 300) return response
    const problem = parseBody(PROBLEM, response)
    if (problem === null) throw this.notAuthority(`answers with the status ${response.status}`)
    // An authority of 0.7.0 sends no `reason`, and ends its `detail` with the hint.
    const { detail, hint, reason = detail.replace(`; ${hint}`, '') } = problem
    const code = response.status === 429 || response.status >= 500 ? 'ERR_BUSY' : 'ERR_ACCESS'
    throw new StackError(code, printable(reason), hint === undefined ? {} : { hint: printable(hint) })
  }

  protected read<T>(schema: v.GenericSchema<unknown, T>, response: WebResponse): T {
    const content = parseBody(schema, response)
    if (content === null) throw this.notAuthority('sent an unexpected answer')
    return content
  }

  private notAuthority(fault: string): StackError {
    return new StackError('ERR_PROTOCOL', `${this.url.host} ${fault}, and so is not a CA of Putnext`, {
      hint: `give the address and port of a node with services.authority; the port is ${AUTHORITY_PORT} by default`,
    })
  }
}
