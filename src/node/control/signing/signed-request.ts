/**
 * Signatures of the audit log, made with the key of a certificate. That of a request covers the action as the log shows
 * it, and a hash of the whole request.
 */
import { createHmac, createPrivateKey, type KeyObject, randomBytes, sign, verify } from 'node:crypto'
import { StackError } from '../../../stack/base/errors.ts'
import { pemBlocks } from '../../../stack/base/text/pem.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import type { AuditAction, RequestSignature } from '../../../stack/transport/audit.ts'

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

/** The HTTP header with the signature of a request to a control port. */
export const SIGNATURE_HEADER = 'putnext-signature'

/** Longest time between the signing of a request and its arrival, in ms. */
export const REQUEST_AGE_MS_MAX = 120_000
const WORD = /^[\w+/=-]{1,1400}$/

/** The node that a request is meant for, as `GET /audit` reports it. */
export interface RequestTarget {
  /** As `node:n1`. */
  readonly node: string
  readonly run: string
}

export interface SentSignature extends RequestSignature {
  /** Key of `digest`. */
  readonly salt: string
}

type SignedFields = Pick<RequestSignature, 'run' | 'atMs' | 'nonce' | 'digest'>

export const statementOf = (
  node: string,
  { action, detail }: AuditAction,
  { run, atMs, nonce, digest }: SignedFields,
): string => JSON.stringify([node, run, atMs, nonce, action, detail ?? null, digest])

export const digestOf = (salt: string, content: string | Uint8Array): string =>
  createHmac('sha256', salt).update(content).digest('base64')

/** @param content - the whole request @returns the text that travels with it */
export function signRequest(
  signer: AuditSigner,
  { node, run }: RequestTarget,
  action: AuditAction,
  content: string | Uint8Array,
  atMs: number,
): string {
  const [nonce, salt] = [randomBytes(16).toString('base64'), randomBytes(16).toString('base64')]
  const fields = { run, atMs, nonce, digest: digestOf(salt, content) }
  const signature = signer.sign('request', statementOf(node, action, fields))
  return JSON.stringify({ ...fields, salt, signature, chain: signer.chain } satisfies SentSignature)
}

export const isChain = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every(one => typeof one === 'string')

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function parseSentSignature(header: string): SentSignature {
  try {
    const { run, atMs, nonce, digest, salt, signature, chain } = JSON.parse(header)
    const areWords = [run, nonce, digest, salt, signature].every(
      one => typeof one === 'string' && WORD.test(one),
    )
    if (areWords && nonce.length <= 64 && Number.isSafeInteger(atMs) && isChain(chain))
      return { run, atMs, nonce, digest, salt, signature, chain }
  } catch {
    // Reported below.
  }
  throw new StackError('ERR_BAD_ARGUMENT', 'the signature of the request is malformed', {
    hint: 'send it with the putnext command',
  })
}
