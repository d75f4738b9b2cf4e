/** A request that its asker signed. The signature covers the action as the log shows it, and a hash of the whole request. */
import { createHmac, randomBytes } from 'node:crypto'
import { StackError } from '../../../stack/base/errors.ts'
import type { AuditAction, RequestSignature } from '../../../stack/transport/audit.ts'
import type { AuditSigner } from './signing.ts'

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
