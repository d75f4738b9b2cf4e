/** Signatures of the audit log, made with the key of a certificate. */

import { createPrivateKey, type KeyObject, sign, verify } from 'node:crypto'
import { StackError } from '../../../stack/base/errors.ts'
import { pemBlocks } from '../../../stack/base/text/pem.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'

/** Each kind of signed text begins with its own words, so that no signature is valid as another kind, or in TLS. */
type SignedKind = 'entry' | 'request'

const bytesOf = (kind: SignedKind, text: string): Buffer => Buffer.from(`putnext audit ${kind} 1\n${text}`)

/** EdDSA has a hash of its own. */
const hashFor = (key: KeyObject): string | null => (key.asymmetricKeyType?.startsWith('ed') ? null : 'sha256')

/** A private key and its certificates, as PEM. */
interface SigningKey {
  readonly key: string
  readonly chain: string
}

export class AuditSigner {
  readonly own: SigningKey
  /** The signer's certificate, then its authorities: DER in Base64. */
  readonly chain: readonly string[]
  private readonly key: KeyObject

  constructor(own: SigningKey) {
    this.own = own
    this.key = createPrivateKey(own.key)
    this.chain = pemBlocks(own.chain, 'the certificate')
      .filter(({ label }) => label === 'CERTIFICATE')
      .map(({ der }) => der.toString('base64'))
  }

  sign(kind: SignedKind, text: string): string {
    return sign(hashFor(this.key), bytesOf(kind, text), this.key).toString('base64')
  }
}

export function isSignatureOf(key: KeyObject, kind: SignedKind, text: string, signature: string): boolean {
  const bytes = Buffer.from(signature, 'base64')
  try {
    return bytes.toString('base64') === signature && verify(hashFor(key), bytesOf(kind, text), key, bytes)
  } catch {
    return false
  }
}

/** @param ticket - path of the file with the user's key and certificate */
export function signerIn(ticket: string): AuditSigner {
  try {
    const text = readTextFile(ticket)
    return new AuditSigner({ key: text, chain: text })
  } catch (cause) {
    throw new StackError(
      'ERR_ACCESS',
      `the ticket in ${ticket} cannot sign this request: it has no usable private key`,
      {
        cause,
        hint: 'log in again with "putnext login", or act without a ticket: PUTNEXT_TICKET_DIR=none',
      },
    )
  }
}
