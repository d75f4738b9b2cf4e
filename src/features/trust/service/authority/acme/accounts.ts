/** ACME accounts (RFC 8555 §7.3). A binding makes an account that of a node: a one-time code, or its certificate. */

import type { KeyObject } from 'node:crypto'
import * as v from 'valibot'
import { parseCertificate } from '../../../../../distributed/trust/certificates/certificate.ts'
import { timeText } from '../../../../../stack/base/text/quantities.ts'
import type { Issuer } from '../issuer.ts'
import { canonicalSubject, isAddress } from '../policy.ts'
import type { AccountRecord, NodeGrant } from '../records.ts'
import { REVOCATION_REASONS } from '../settings.ts'
import { checkSignature, hasMac, type Jws, jwkOf, keyOfJwk, readJws, thumbprintOf } from './jws.ts'
import { randomToken } from './nonces.ts'
import { AcmeProblem, parseShape } from './problem.ts'

const CONTACT = v.optional(v.pipe(v.array(v.pipe(v.string(), v.maxLength(256))), v.maxLength(4)))
const NEW_ACCOUNT = v.object({
  contact: CONTACT,
  onlyReturnExisting: v.optional(v.boolean()),
  externalAccountBinding: v.optional(v.unknown()),
})
const UPDATE = v.object({ contact: CONTACT, status: v.optional(v.string()) })
const KEY_CHANGE = v.object({ account: v.string(), oldKey: v.record(v.string(), v.unknown()) })
const BINDING = 'the external account binding'

/** A request whose signature, nonce and URL were checked. */
export interface SignedRequest {
  /** The URL below which the ACME resources are. */
  readonly base: string
  readonly url: string
  /** The client's address. */
  readonly address: string
  readonly payload: unknown
  readonly key: KeyObject
}

export const accountUrl = (base: string, { id }: AccountRecord): string => `${base}/account/${id}`

/** The field `node` is an extension of this server: it lists the names that a joining node must order. */
export const accountView = (base: string, { id, status, contact, grant }: AccountRecord): object => ({
  status,
  contact,
  orders: `${base}/orders/${id}`,
  node: grant ?? undefined,
})

/** @throws AcmeProblem */
export function checkActive({ status, grant }: AccountRecord): void {
  if (status === 'deactivated')
    throw new AcmeProblem('unauthorized', 'the account was deactivated', {
      status: 401,
      hint: 'register a new key',
    })
  if (status === 'revoked')
    throw new AcmeProblem('unauthorized', `the account of the node ${grant?.name} was revoked`, {
      hint: 'register a new key, with a new code',
    })
}

function checkedContact(contact: readonly string[]): readonly string[] {
  for (const one of contact) {
    if (!one.startsWith('mailto:'))
      throw new AcmeProblem('unsupportedContact', 'a contact must begin with "mailto:"')
    if (!/^mailto:[^\s@,?]+@[^\s@,?]+$/.test(one))
      throw new AcmeProblem(
        'invalidContact',
        'a contact must have exactly one mail address, and no header fields',
      )
  }
  return contact
}

/** @param admitsHosts - whether an account may come without a binding @throws AcmeProblem */
export function newAccount(
  issuer: Issuer,
  request: SignedRequest,
  admitsHosts: boolean,
): { readonly account: AccountRecord; readonly isNew: boolean } {
  const { records } = issuer.setup
  const wanted = parseShape(NEW_ACCOUNT, request.payload, 'the new account')
  const thumbprint = thumbprintOf(request.key)
  const known = records.accountWith(thumbprint)
  if (known !== undefined) {
    checkActive(known)
    return { account: known, isNew: false }
  }
  if (wanted.onlyReturnExisting === true)
    throw new AcmeProblem('accountDoesNotExist', 'no account has this key')
  const contact = checkedContact(wanted.contact ?? [])
  const binding = wanted.externalAccountBinding ?? null
  if (binding === null && !admitsHosts)
    throw new AcmeProblem('externalAccountRequired', 'this CA certifies only nodes that have a code', {
      hint: 'get one with "putnext ca code NAME", or list the names of hosts under services.authority.names',
    })
  const bound = binding === null ? { grant: null, boundBy: null } : readBinding(issuer, request, binding)
  const jwk = jwkOf(request.key)
  const account: AccountRecord = { id: randomToken(), jwk, thumbprint, contact, status: 'valid', ...bound }
  records.addAccount(account)
  return { account, isNew: true }
}

function readBinding(
  issuer: Issuer,
  request: SignedRequest,
  value: unknown,
): Pick<AccountRecord, 'grant' | 'boundBy'> {
  const binding = readJws(value, BINDING)
  checkInner(binding, request, BINDING)
  if (thumbprintOf(keyOfJwk(binding.payload)) !== thumbprintOf(request.key))
    throw new AcmeProblem('malformed', `${BINDING} is for another key than the account's`)
  const { x5c } = binding.header
  if (x5c === undefined) return { grant: useCode(issuer, binding, request.address), boundBy: 'code' }
  const chain = x5c.map(text => parseCertificate(Buffer.from(text, 'base64'), 'the certificate in "x5c"'))
  checkSignature(binding, chain[0]!.publicKey, BINDING)
  return { grant: issuer.admit(chain), boundBy: 'certificate' }
}

function checkInner({ header }: Jws, { url }: SignedRequest, label: string): void {
  if (header.url !== url) throw new AcmeProblem('malformed', `${label} has another URL than the request`)
  if (header.nonce !== undefined) throw new AcmeProblem('malformed', `${label} must not have a nonce`)
}

function useCode(issuer: Issuer, binding: Jws, from: string): NodeGrant {
  const { records, wallMs, report } = issuer.setup
  const code = records.codes.get(binding.header.kid ?? '')
  if (code === undefined)
    throw new AcmeProblem('unauthorized', 'the CA does not know this code', {
      hint: 'check it for typing errors, or make a new one with "putnext ca code NAME"',
    })
  if (!hasMac(binding, Buffer.from(code.key, 'base64url')))
    throw new AcmeProblem('unauthorized', `the MAC of ${BINDING} is wrong`, {
      hint: 'use HS256 and the key that "putnext ca code NAME --json" prints as eabHmacKey',
    })
  const { grant } = code
  const refuse = (fault: string): AcmeProblem =>
    new AcmeProblem('unauthorized', `the code for ${grant.name} ${fault}`, {
      hint: `make a new one with "putnext ca code ${grant.name}"`,
    })
  if (code.status === 'used') throw refuse('was used already')
  if (code.status === 'withdrawn') throw refuse('was withdrawn, or replaced by a newer one')
  if (wallMs() >= code.untilMs) throw refuse(`expired at ${timeText(code.untilMs)}`)
  // The TCP handshake has shown that the client receives at this address.
  const own = grant.names.some(isAddress) ? [] : [canonicalSubject(from.split('%')[0]!)!]
  const claim = records.findNameConflict(own, wallMs(), grant.name)
  if (claim !== null)
    throw new AcmeProblem(
      'unauthorized',
      `the request comes from ${claim.name}, which belongs to the node ${claim.node}`,
      {
        hint: `join from the node's own address, or name it: "putnext ca code ${grant.name} --for ADDRESS"`,
      },
    )
  code.status = 'used'
  if (code.replaces === true)
    issuer.revoke(
      records.certificatesOf('node', grant.name),
      REVOCATION_REASONS.superseded,
      `code ${code.id}`,
    )
  report('joined', `node:${grant.name}, from ${from}`, `code ${code.id}`)
  return { ...grant, names: [...grant.names, ...own] }
}

/** RFC 8555 §7.3.2 and §7.3.6. @throws AcmeProblem */
export function updateAccount(
  { setup: { records } }: Issuer,
  account: AccountRecord,
  payload: unknown,
): void {
  const { contact, status } = parseShape(UPDATE, payload, 'the account')
  if (contact !== undefined) account.contact = checkedContact(contact)
  if (status === 'deactivated') account.status = status
  if (contact !== undefined || status === 'deactivated') records.changes++
}

/** RFC 8555 §7.3.5. @throws AcmeProblem */
export function changeKey(
  { setup: { records } }: Issuer,
  account: AccountRecord,
  request: SignedRequest,
): void {
  const label = 'the inner JWS'
  const inner = readJws(request.payload, label)
  checkInner(inner, request, label)
  const key = keyOfJwk(inner.header.jwk)
  checkSignature(inner, key, label)
  const change = parseShape(KEY_CHANGE, inner.payload, 'the key change')
  if (change.account !== accountUrl(request.base, account))
    throw new AcmeProblem('malformed', 'the key change names another account than the one that signed it')
  if (thumbprintOf(keyOfJwk(change.oldKey)) !== account.thumbprint)
    throw new AcmeProblem('malformed', '"oldKey" is not the key of the account')
  const other = records.accountWith(thumbprintOf(key))
  if (other !== undefined) {
    const headers = { location: accountUrl(request.base, other) }
    throw new AcmeProblem('malformed', 'the new key belongs to an account already', { status: 409, headers })
  }
  account.jwk = jwkOf(key)
  account.thumbprint = thumbprintOf(key)
  records.changes++
}
