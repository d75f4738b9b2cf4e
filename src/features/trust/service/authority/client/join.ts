/** The first contact of a bare node with its authority. */

import {
  type Certificate,
  certificatesPem,
  parseCertificates,
} from '../../../../../distributed/trust/certificates/certificate.ts'
import { trustedPath } from '../../../../../distributed/trust/certificates/chain.ts'
import { HeldCredentials } from '../../../../../distributed/trust/certificates/held-credentials.ts'
import { certifiedKeyOf } from '../../../../../distributed/trust/certificates/issue.ts'
import { newKey } from '../../../../../distributed/trust/certificates/keys.ts'
import type { CertifiedKey } from '../../../../../distributed/trust/credentials.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import type { SocketHost } from '../../../../../stack/socket/host.ts'
import { bindingOfCode } from '../codes.ts'
import { anonymousTrust, credulousTrust } from './client-trust.ts'
import { authorityUrl, RemoteAuthority } from './remote-authority.ts'

export interface JoinRequest {
  /** `HOST` or `HOST:PORT`. */
  readonly authority: string
  /** SHA-256 of the root's certificate. */
  readonly root: string
  readonly code: string
}

/** Accepts any case, colons, and the prefix that OpenSSL prints. @throws StackError `ERR_BAD_ARGUMENT` */
export function fingerprintDigits(fingerprint: string): string {
  const digits = fingerprint.toLowerCase().replace(/^sha-?256( fingerprint)?[:=]|[:\s]/g, '')
  if (/^[0-9a-f]{64}$/.test(digits)) return digits
  throw new StackError('ERR_BAD_ARGUMENT', 'the fingerprint of the root is not 64 hexadecimal digits', {
    hint: 'copy all of it from the output of "putnext ca code" or "putnext ca list"',
  })
}

/**
 * Fetches the root from a server that cannot be verified yet, and accepts it only by its fingerprint.
 * @throws StackError `ERR_ACCESS` if it is another root; `ERR_BAD_ARGUMENT`, or the error of the connection
 */
export async function fetchRoot(
  host: SocketHost,
  url: URL,
  fingerprint: string,
  signal?: AbortSignal,
): Promise<Certificate> {
  const digits = fingerprintDigits(fingerprint)
  const { body } = await new RemoteAuthority(host, url, credulousTrust(host), signal).get('/root.crt')
  const root = parseCertificates(body.toString(), `the answer of ${url.host}`)[0]!
  if (root.fingerprint === digits) return root
  // The message omits the other fingerprint, which a hurried user would copy into the next attempt.
  throw new StackError('ERR_ACCESS', `the root of ${url.host} does not have this fingerprint`, {
    hint: 'compare it with "putnext ca list" on the CA\'s machine; if it is right, another server answers at this address',
  })
}

/** Makes a key and gets its certificate. The code is used only after the server has proved to be below the root. */
export async function joinAuthority(
  host: SocketHost,
  request: JoinRequest,
  signal?: AbortSignal,
): Promise<CertifiedKey & { readonly root: string }> {
  const url = authorityUrl(request.authority)
  const binding = bindingOfCode(request.code)
  const root = await fetchRoot(host, url, request.root, signal)
  const trust = anonymousTrust(host, new HeldCredentials({ roots: [root], wallMs: host.runtime.wallMs }))
  const key = newKey()
  const chain = await new RemoteAuthority(host, url, trust, signal).join(binding, key)
  trustedPath(chain, [root])
  return { root: certificatesPem([root]), ...certifiedKeyOf({ key, chain }) }
}
