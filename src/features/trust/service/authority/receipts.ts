/**
 * The wire form of a node's receipt for a revocation list: a JWS by the node's key. A client certificate would not do,
 * since TLS refuses it whenever the authority's clock is wrong. A replayed receipt confirms only the list that it names.
 */
import * as v from 'valibot'
import { type Certificate, parseCertificate } from '../../../../distributed/trust/certificates/certificate.ts'
import type { KeyHolder } from '../../../../distributed/trust/certificates/issue.ts'
import { checkSignature, type FlattenedJws, jsonOf, readJws, signJws } from './acme/jws.ts'
import { AcmeProblem, parseShape } from './acme/problem.ts'
import type { ListReceipt } from './revocation-lists.ts'

export const RECEIPT_PATH = '/receipt'
/** Field of a list's reply with the version of the receipts that the authority accepts. */
export const RECEIPT_FIELD = 'putnext-receipts'
export const RECEIPT_VERSION = 1

const LABEL = 'the receipt'
const RECEIPT = v.object({
  version: v.literal(RECEIPT_VERSION),
  applied: v.nullable(v.string()),
  held: v.nullable(v.string()),
})

export const x5cOf = (chain: readonly Certificate[]): string[] =>
  chain.map(({ der }) => Buffer.from(der).toString('base64'))

export const signReceipt = ({ key, chain }: KeyHolder, receipt: ListReceipt): FlattenedJws =>
  signJws(key, { url: RECEIPT_PATH, x5c: x5cOf(chain) }, { version: RECEIPT_VERSION, ...receipt })

/** Verifies the signature, but not the chain. @throws AcmeProblem, StackError */
export function readReceipt(body: Buffer): { readonly chain: Certificate[]; readonly receipt: ListReceipt } {
  const jws = readJws(jsonOf(body, LABEL), LABEL)
  const { url, x5c } = jws.header
  if (url !== RECEIPT_PATH || x5c === undefined)
    throw new AcmeProblem('malformed', `${LABEL} needs the URL ${RECEIPT_PATH}, and a certificate in "x5c"`)
  const chain = x5c.map(text => parseCertificate(Buffer.from(text, 'base64'), 'the certificate in "x5c"'))
  checkSignature(jws, chain[0]!.publicKey, LABEL)
  return { chain, receipt: parseShape(RECEIPT, jws.payload, LABEL) }
}
