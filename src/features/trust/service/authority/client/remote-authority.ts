/** A node's ACME client. Each order has an account with a new key, bound by a code or by the node's certificate. */

import type { KeyObject } from 'node:crypto'
import { isIPv6 } from 'node:net'
import * as v from 'valibot'
import type { Certificate } from '../../../../../distributed/trust/certificates/certificate.ts'
import type { KeyHolder } from '../../../../../distributed/trust/certificates/issue.ts'
import { makeRequest } from '../../../../../distributed/trust/certificates/request.ts'
import { httpField } from '../../../../../node/services/http1/http-head.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { isPem } from '../../../../../stack/base/text/pem.ts'
import { PeerTooOldError } from '../../../../../stack/base/too-old.ts'
import type { CodeBinding } from '../codes.ts'
import { RECEIPT_FIELD, RECEIPT_PATH, signReceipt, x5cOf } from '../receipts.ts'
import type { ListReceipt } from '../revocation-lists.ts'
import { AUTHORITY_PORT } from '../settings.ts'
import { AcmeClient, type AcmeClientAccount } from './acme-client.ts'
import type { CertificateSource, FetchedList } from './renewal.ts'

const DIRECTORY_PATH = '/acme/directory'
const REFRESH_MS = 60_000
const REFRESH_MS_MAX = 86_400_000

const ACCOUNT = v.object({ node: v.object({ name: v.string(), names: v.array(v.string()) }) })

/** @param text - `HOST`, `HOST:PORT` or `https://HOST:PORT` @throws StackError `ERR_BAD_ADDRESS` */
export function authorityUrl(text: string): URL {
  const endpoint = isIPv6(text) ? `[${text}]` : text.replace(/^https:\/\/([^/]*).*$/, '$1')
  const fullUrl = `https://${endpoint}${/:[0-9]+$/.test(endpoint) ? '' : `:${AUTHORITY_PORT}`}`
  if (/^[\w.:[\]-]+$/.test(endpoint) && URL.canParse(fullUrl)) return new URL(fullUrl)
  throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not the address of a CA`, {
    hint: `write ADDRESS or ADDRESS:PORT, as 10.77.1.1 or [fd00::1]:${AUTHORITY_PORT}`,
  })
}

export class RemoteAuthority extends AcmeClient implements CertificateSource {
  private hasStaleCertificate = false
  private isTooOld = false

  /** Notes a server whose certificate is out of date. It may be an impostor, and must not put off the next fetch. */
  markStale(): void {
    this.hasStaleCertificate = true
  }

  /** @returns the certificate of `key`, followed by the authority's */
  async join({ id, key: secret }: CodeBinding, key: KeyObject): Promise<Certificate[]> {
    return this.order(
      await this.openAccount(DIRECTORY_PATH, { key: Buffer.from(secret, 'base64url'), header: { kid: id } }),
      key,
    )
  }

  async register(holder: KeyHolder): Promise<void> {
    await this.accountOf(holder)
  }

  async renew(holder: KeyHolder): Promise<Certificate[]> {
    return this.order(await this.accountOf(holder), holder.key)
  }

  async revocations(): Promise<FetchedList> {
    const { body, fields } = await this.get('/crl.pem')
    const refreshMsMax = this.hasStaleCertificate ? REFRESH_MS : REFRESH_MS_MAX
    this.hasStaleCertificate = false
    const seconds = Number(/max-age=([0-9]+)/.exec(httpField(fields, 'cache-control'))?.[1])
    const pem = body.toString()
    // Any other text would be taken for the path of a file.
    if (!isPem(pem)) throw new StackError('ERR_PROTOCOL', 'the CA sent no revocation list')
    this.isTooOld = httpField(fields, RECEIPT_FIELD) === ''
    return {
      pem,
      refreshMs: Math.min(seconds * 1_000 || REFRESH_MS, refreshMsMax),
      nowMs: Date.parse(httpField(fields, 'date')) || null,
    }
  }

  async confirm(holder: KeyHolder, receipt: ListReceipt): Promise<void> {
    // Refused only after its list has been applied, so that the node never admits a revoked certificate.
    if (this.isTooOld) throw new PeerTooOldError(`the CA at ${this.url.host}`)
    await this.postJson(RECEIPT_PATH, signReceipt(holder, receipt))
  }

  private accountOf({ key, chain }: KeyHolder): Promise<AcmeClientAccount> {
    return this.openAccount(DIRECTORY_PATH, { key, header: { x5c: x5cOf(chain) } })
  }

  /** A node's authorizations are valid from the start. */
  private async order(account: AcmeClientAccount, key: KeyObject): Promise<Certificate[]> {
    const { name, names } = this.read(ACCOUNT, account.created).node
    return this.finalize(account, await this.placeOrder(account, names), makeRequest(key, name, names))
  }
}
