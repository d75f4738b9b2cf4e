/** What strangers send to an authority: HTTP, a JWS, and payloads that have a good signature. */

import { newKey } from '../../src/distributed/trust/certificates/keys.ts'
import { makeRequest } from '../../src/distributed/trust/certificates/request.ts'
import { jwkOf, signJws } from '../../src/features/trust/service/authority/acme/jws.ts'
import {
  BufferedMessageReader,
  parseRequestHead,
  parseResponseHead,
} from '../../src/node/services/http1/buffered-message.ts'
import { assert } from '../../src/stack/base/errors.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { ACME_BASE, type AcmeAnswer, AcmeTester, BareAuthority } from '../support/authority.ts'
import type { FuzzTarget } from './target.ts'

const authority = new BareAuthority({ names: ['*.lab.test'] })
const { eabKid, eabHmacKey } = authority.issuer.makeCode({ name: 'n1', groups: [], names: [] }, 'fuzz')
const node = new AcmeTester(authority)
node.bind(Buffer.from(eabHmacKey, 'base64url'), { kid: eabKid })
const [key, holder] = [newKey(), authority.ca.holder('n2')]

const base64url = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64url')
const seed = (value: unknown): Uint8Array =>
  Uint8Array.from(Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)))

function parsed(input: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(input).toString())
  } catch {
    return null
  }
}

function outcomeOf({ status, json, problem }: AcmeAnswer): string {
  assert(status < 400 || (status < 500 && json.status === status), `not a problem document: ${problem}`)
  return `${status} ${json.type}`
}

/** The input is `[resource, payload, header]`. It is signed after its mutation, so that it reaches the resource. */
function signed(input: Uint8Array): string {
  const value = parsed(input)
  if (!Array.isArray(value) || typeof value[0] !== 'string') return 'no request'
  const [resource, payload, header] = value
  const client = resource === 'new-account' || resource === 'revoke' ? new AcmeTester(authority, key) : node
  const answer = client.post(
    resource === 'finalize' ? node.order('n1').json.finalize : resource,
    payload,
    header,
  )
  if (resource === 'new-account')
    authority.issuer.setup.records.accounts.delete(answer.headers['location']?.split('/').at(-1) ?? '')
  return outcomeOf(answer)
}

function http(input: Uint8Array, random: Random): string {
  const read = (step: number): unknown => {
    const reader =
      input[0] === 72
        ? new BufferedMessageReader(parseResponseHead, 256)
        : new BufferedMessageReader(parseRequestHead, 256)
    for (let at = 0; at < input.length; at += step) {
      const message = reader.push(Buffer.from(input.subarray(at, at + step)))
      if (message !== null) return 'why' in message ? 'refused' : message
    }
    const last = reader.end()
    return 'why' in last ? 'refused' : last
  }
  const whole = JSON.stringify(read(input.length))
  assert(whole === JSON.stringify(read(1 + random.below(7))), 'the message depends on how it is cut')
  return whole.slice(0, 16)
}

const url = `${ACME_BASE}/new-account`
const x5c = holder.chain.map(({ der }) => Buffer.from(der).toString('base64'))
const change = { account: node.kid, oldKey: jwkOf(key) }

export const targets: readonly FuzzTarget[] = [
  {
    name: 'acme-jws',
    seeds: [seed(signJws(key, { jwk: jwkOf(key), url, nonce: 'x' }, {}))],
    run: input => outcomeOf(authority.send('POST', url, input)),
  },
  {
    name: 'acme-payload',
    seeds: [
      [
        'new-account',
        { contact: ['mailto:a@b'], onlyReturnExisting: false },
        { alg: 'ES256', jwk: jwkOf(key) },
      ],
      ['new-account', { externalAccountBinding: signJws(holder.key, { x5c, url }, jwkOf(key)) }],
      [
        'new-order',
        {
          identifiers: [
            { type: 'dns', value: 'n1' },
            { type: 'ip', value: '10.0.0.9' },
          ],
        },
      ],
      ['finalize', { csr: base64url(makeRequest(key, 'n1', ['n1'])) }],
      ['revoke', { certificate: base64url(holder.chain[0]!.der), reason: 1 }],
      ['key-change', signJws(key, { jwk: jwkOf(key), url: `${ACME_BASE}/key-change` }, change)],
      ['challenge/a/0/http-01', {}],
    ].map(seed),
    run: signed,
  },
  {
    name: 'whole-http-message',
    seeds: [
      'POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nhi',
      'POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2;a=b\r\nhi\r\n0\r\nA: b\r\n\r\n',
      'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.0 200 OK\n\nto the end',
    ].map(seed),
    run: http,
  },
]
