// @module-tag long
import { createPrivateKey, generateKeyPair } from 'node:crypto'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { ACME_BASE, AcmeTester, BareAuthority } from '../../../../../../test/support/authority.ts'
import { derOf } from '../../../../../../test/support/trust.ts'
import { revokedFromMs } from '../../../../../distributed/trust/audit/revoked.ts'
import {
  type Certificate,
  identityOf,
  parseCertificates,
} from '../../../../../distributed/trust/certificates/certificate.ts'
import { applyRevocationFile } from '../../../../../distributed/trust/certificates/files.ts'
import {
  issueCertificate,
  type KeyHolder,
  makeAuthority,
} from '../../../../../distributed/trust/certificates/issue.ts'
import { listsPem } from '../../../../../distributed/trust/certificates/issuer-lists.ts'
import { keyPem, newKey } from '../../../../../distributed/trust/certificates/keys.ts'
import {
  makeRevocationList,
  parseRevocationList,
} from '../../../../../distributed/trust/certificates/revocation-list.ts'
import { HostRandom } from '../../../../../stack/base/host-random.ts'
import type { JoinCode } from '../issuer.ts'
import { readReceipt, signReceipt } from '../receipts.ts'
import { CERTIFICATES_PER_HOLDER_MAX, HOST_ACCOUNTS_MAX } from '../records.ts'
import { jwkOf, keyOfJwk, signJws, thumbprintOf } from './jws.ts'
import { NONCES_MAX, Nonces } from './nonces.ts'
import { ORDERS_PER_ACCOUNT_MAX } from './orders.ts'
import { AcmeProblem } from './problem.ts'

const HOUR_MS = 3_600_000

function registered(authority = new BareAuthority()): AcmeTester {
  const client = new AcmeTester(authority)
  expect(client.register().status).toBe(201)
  return client
}

const codeFor = ({ issuer }: BareAuthority, name: string, ...names: string[]): JoinCode =>
  issuer.makeCode({ name, groups: ['web'], names }, 'test')
const useCode = (client: AcmeTester, { eabKid, eabHmacKey }: JoinCode) =>
  client.bind(Buffer.from(eabHmacKey, 'base64url'), { kid: eabKid })
const show = (client: AcmeTester, { key, chain }: KeyHolder) =>
  client.bind(key, { x5c: chain.map(({ der }) => Buffer.from(der).toString('base64')) })
const revocationOf = (pem: string) => ({
  certificate: Buffer.from(parseCertificates(pem)[0]!.der).toString('base64url'),
})

async function joined(authority: BareAuthority, name: string, address: string): Promise<KeyHolder> {
  const [client, key] = [new AcmeTester(authority), newKey()]
  useCode(client, codeFor(authority, name, address))
  return { key, chain: parseCertificates(await client.obtain([name], key)) }
}

describe('requests', () => {
  it('RFC 8037 A.3: the thumbprint of a key', () => {
    const key = keyOfJwk({ kty: 'OKP', crv: 'Ed25519', x: '11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo' })
    expect(thumbprintOf(key)).toBe('kPrK_qmxVWaYVA9wwBF6Iuo3vVzz7TxHCTwXBygrS4k')
  })

  it('RFC 8555 §6: each fault has its own problem, and a new nonce', async () => {
    const client = registered()
    const { authority } = client
    const [url, used] = [`${ACME_BASE}/new-order`, authority.nonce()]
    client.post(client.kid!, undefined, { nonce: used })
    const other = new AcmeTester(authority)
    other.kid = client.kid
    const { privateKey } = await promisify(generateKeyPair)('rsa', { modulusLength: 1_024 })
    const weak = createPrivateKey(keyPem(privateKey))
    const answers = [
      authority.send('GET', url),
      authority.send('POST', url, '{}', undefined, 'application/json'),
      authority.send('POST', url, '{'),
      authority.send('POST', url, '{"payload":""}'),
      client.post('nothing'),
      client.post(url, {}, { nonce: used }),
      client.post(url, {}, { nonce: undefined }),
      client.post(url, {}, { url: `${ACME_BASE}/revoke` }),
      client.post(url, {}, { alg: 'none' }),
      client.post(url, {}, { alg: 'RS256' }),
      client.post(url, {}, { crit: ['b64'] }),
      client.post(url, {}, { jwk: jwkOf(client.key) }),
      client.post(url, {}, { kid: `${ACME_BASE}/account/x` }),
      client.post('new-account', {}),
      other.post(url, {}),
      new AcmeTester(authority, weak).register(),
      new AcmeTester(authority).register({ onlyReturnExisting: true }),
      new AcmeTester(authority).register({ contact: ['tel:1'] }),
      new AcmeTester(authority).register({ contact: ['mailto:a@b,c@d'] }),
      new AcmeTester(new BareAuthority({ names: [] })).register(),
      client.post(url, {}),
      client.post(url, { identifiers: [{ type: 'email', value: 'a@b' }] }),
      client.post(url, { identifiers: [{ type: 'dns', value: '10.0.0.1' }] }),
      client.post(url, {
        identifiers: [{ type: 'dns', value: 'a.lab.test' }],
        notAfter: '2040-01-01T00:00:00Z',
      }),
      client.order('a/b.lab.test'),
      client.order('evillab.test'),
      client.order('10.0.1.1'),
      client.order('*.a.lab.test'),
    ]
    expect(
      answers.filter(
        ({ headers }) => !headers['replay-nonce'] || headers['content-type'] !== 'application/problem+json',
      ),
    ).toEqual([])
    expect(answers.map(({ problem }) => problem)).toMatchInlineSnapshot(`
      [
        "405 malformed: this resource takes only POST",
        "415 malformed: the Content-Type must be application/jose+json",
        "400 malformed: the request is not JSON",
        "400 malformed: "protected" of the request is missing",
        "404 malformed: there is no such resource; begin at https://ca.test/acme/directory",
        "400 badNonce: the nonce is unknown, or was used already; retry with the new one",
        "400 badNonce: the header has no nonce",
        "403 unauthorized: the request is signed for another URL than https://ca.test/acme/new-order",
        "400 badSignatureAlgorithm: the algorithm of the request is not supported",
        "400 badSignatureAlgorithm: the algorithm of the request does not fit the key",
        "400 malformed: "crit" of the header of the request is invalid: no extension is supported",
        "400 malformed: the header must have either "jwk" or "kid"",
        "400 accountDoesNotExist: there is no account at the URL in "kid"; register again",
        "400 malformed: this resource needs "jwk" in the header",
        "400 malformed: the signature of the request is wrong",
        "400 badPublicKey: the RSA key has 1024 bits: use 2048 to 4096",
        "400 accountDoesNotExist: no account has this key",
        "400 unsupportedContact: a contact must begin with "mailto:"",
        "400 invalidContact: a contact must have exactly one mail address, and no header fields",
        "400 externalAccountRequired: this CA certifies only nodes that have a code; get one with "putnext ca code NAME", or list the names of hosts under services.authority.names",
        "400 malformed: "identifiers" of the order is missing",
        "400 unsupportedIdentifier: the type "email" is neither dns nor ip",
        "400 malformed: "10.0.0.1" is not a DNS name",
        "400 malformed: "notAfter" of the order is invalid: the CA sets the time of validity",
        "400 malformed: "a/b.lab.test" is not a DNS name",
        "400 rejectedIdentifier: this CA does not certify evillab.test; add it to services.authority.names",
        "400 rejectedIdentifier: this CA does not certify 10.0.1.1; add it to services.authority.names",
        "400 rejectedIdentifier: the wildcard *.a.lab.test needs the challenge dns-01, which is off; list name servers under services.authority.nameServers",
      ]
    `)
  })

  it('bounds nonces, orders, accounts and certificates', () => {
    const nonces = new Nonces()
    const made = Array.from({ length: NONCES_MAX + 1 }, () => nonces.make())
    expect([nonces.use(made[0]!), nonces.use(made[1]!)]).toEqual([false, true])
    const client = registered()
    const orders = Array.from(
      { length: ORDERS_PER_ACCOUNT_MAX + 1 },
      () => client.order('a.lab.test').headers['location']!,
    )
    expect([client.post(orders[0]!).status, client.post(orders[1]!).status]).toEqual([404, 200])
    client.authority.nowMs += HOUR_MS
    expect(client.post(orders[1]!).status).toBe(404)

    const { issuer, nowMs } = client.authority
    const { records } = issuer.setup
    const [account] = records.accounts.values()
    const host = {
      kind: 'host',
      name: 'a',
      groups: [],
      names: [],
      untilMs: nowMs,
      account: account!.id,
      revoked: null,
    } as const
    for (let i = 0; i < CERTIFICATES_PER_HOLDER_MAX; i++)
      records.addCertificate({ ...host, serial: `${i}` }, nowMs)
    expect(() => records.addCertificate({ ...host, serial: 'x' }, nowMs)).toThrow(
      'the host a has 250 certificates',
    )
    for (let i = 0; i < HOST_ACCOUNTS_MAX; i++) records.addAccount({ ...account!, id: `${i}` })
    expect([records.accounts.size, records.accounts.has(account!.id), records.accounts.has('0')]).toEqual([
      HOST_ACCOUNTS_MAX,
      true,
      false,
    ])
    records.addCertificate({ ...host, serial: 'x' }, nowMs + 1)
    expect(records.certificates.size).toBe(1)
  })
})

describe('accounts', () => {
  it('RFC 8555 §7.3.5, §7.3.6: changes its key, and ends', () => {
    const client = registered()
    const other = registered(client.authority)
    const change = (key = newKey(), payload = {}) =>
      client.post(
        'key-change',
        signJws(
          key,
          { jwk: jwkOf(key), url: `${ACME_BASE}/key-change` },
          { account: client.kid, oldKey: jwkOf(client.key), ...payload },
        ),
      )
    expect(change(other.key)).toMatchObject({ status: 409, headers: { location: other.kid } })
    expect(change(newKey(), { account: other.kid }).problem).toMatch('names another account')
    expect(change(newKey(), { oldKey: jwkOf(other.key) }).problem).toMatch('"oldKey" is not')
    const key = newKey('ed25519')
    expect(change(key).status).toBe(200)
    expect(client.post(client.kid!).status).toBe(400)
    client.key = key
    expect(new AcmeTester(client.authority, key).register()).toMatchObject({
      status: 200,
      headers: { location: client.kid },
    })
    expect(other.post(client.kid!, { status: 'deactivated' }).status).toBe(403)
    expect(client.post(client.kid!, { status: 'deactivated' }).json.status).toBe('deactivated')
    expect(client.order('a.lab.test').problem).toMatch('401 unauthorized: the account was deactivated')
  })
})

describe('hosts', () => {
  it('get a certificate for exactly the proved names, and no identity beyond them', async () => {
    const client = registered()
    const names = ['a.lab.test', '10.0.0.7']
    expect(client.finalize(client.order(...names), names).problem).toBe(
      '403 orderNotReady: the order is pending, not ready',
    )
    const order = await client.prove(...names)
    expect(registered(client.authority).finalize(order, names).problem).toMatch('belongs to another account')
    expect(client.finalize(order, [...names, 'b.lab.test']).problem).toMatch(
      'badCSR: the CSR has the name b.lab.test',
    )
    expect(client.finalize(order, names, newKey(), 'n1').problem).toMatch('badCSR: the CSR has the name n1')
    expect(client.finalize(order, ['a.lab.test']).problem).toMatch('badCSR: the CSR lacks the name 10.0.0.7')
    expect(client.finalize(order, names, client.key).problem).toMatch(
      'badCSR: the CSR has the key of the account',
    )
    expect(client.post(order.json.finalize, { csr: 'AAAA' }).problem).toMatch('badCSR: the CSR is not')
    const [leaf] = parseCertificates(client.post(client.finalize(order, names).json.certificate).text)
    expect(identityOf(leaf!)).toMatchObject({ kind: 'host', name: 'a.lab.test', groups: [] })
    expect([leaf!.dnsNames, leaf!.addresses]).toEqual([['a.lab.test'], ['10.0.0.7']])
    expect(client.finalize(order, names).problem).toMatch('the order is valid, not ready')
  })

  it('a failed challenge ends its order', async () => {
    const client = registered(
      new BareAuthority({ validate: async () => new AcmeProblem('connection', 'refused') }),
    )
    const order = await client.prove('a.lab.test')
    expect(client.post(order.headers['location']!).json).toMatchObject({
      status: 'invalid',
      error: { detail: 'refused' },
    })
    expect(client.finalize(order, ['a.lab.test']).status).toBe(403)
  })

  it('RFC 8555 §7.6: the account, the key, or a proof of all names revokes', async () => {
    const client = registered()
    const { authority } = client
    const [key, other] = [newKey(), registered(authority)]
    const chains = [
      await client.obtain(['a.lab.test']),
      await client.obtain(['a.lab.test'], key),
      await client.obtain(['a.lab.test']),
    ]
    const [first, second, third] = chains.map(revocationOf)
    expect([
      other.post('revoke', first).status,
      new AcmeTester(authority, key).post('revoke', first).status,
    ]).toEqual([403, 403])
    expect(client.post('revoke', { ...first, reason: 2 }).problem).toMatch('badRevocationReason')
    expect(
      client.post('revoke', revocationOf(new BareAuthority().ca.issue('host:a.lab.test').chain)).status,
    ).toBe(404)
    await other.prove('a.lab.test')
    const answers = [
      client.post('revoke', first),
      new AcmeTester(authority, key).post('revoke', second),
      other.post('revoke', third),
    ]
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200])
    expect(client.post('revoke', first).problem).toMatch('alreadyRevoked')
    const { revoked } = parseRevocationList(authority.issuer.signedList().der)
    expect([...revoked.keys()]).toEqual(chains.map(pem => parseCertificates(pem)[0]!.serial))
  })
})

describe('nodes', () => {
  it('each kind of bad code has its own message', () => {
    const authority = new BareAuthority()
    const attempt = (code: JoinCode): string =>
      useCode(new AcmeTester(authority), code).problem.split(';')[0]!
    const [replaced, code, late] = [
      codeFor(authority, 'n1'),
      codeFor(authority, 'n1'),
      codeFor(authority, 'n2'),
    ]
    expect(attempt({ ...code, eabKid: 'x' })).toBe('403 unauthorized: the CA does not know this code')
    expect(attempt({ ...code, eabHmacKey: late.eabHmacKey })).toMatch(
      'the MAC of the external account binding is wrong',
    )
    expect(attempt(replaced)).toMatch('the code for n1 was withdrawn, or replaced')
    const forOther = new AcmeTester(authority).bind(
      Buffer.from(code.eabHmacKey, 'base64url'),
      { kid: code.eabKid },
      jwkOf(newKey()),
    )
    expect(forOther.problem).toMatch('is for another key')
    authority.nowMs += HOUR_MS - 1
    expect(useCode(new AcmeTester(authority), code).json.node).toEqual({
      name: 'n1',
      groups: ['web'],
      names: ['n1', '10.0.0.9'],
    })
    expect(attempt(code)).toMatch('the code for n1 was used already')
    expect(attempt(late)).toMatch('the request comes from 10.0.0.9, which belongs to the node n1')
    authority.nowMs++
    expect(attempt(late)).toMatch('the code for n2 expired at 2030-01-01 01:00:00 UTC')
  })

  it("no node or host gets another node's name or address", async () => {
    const authority = new BareAuthority({ challenges: ['http-01', 'dns-01'] })
    const host = registered(authority)
    const early = await host.prove('10.0.0.1')
    await joined(authority, 'n1.lab.test', '10.0.0.1')
    expect(host.finalize(early, ['10.0.0.1']).problem).toMatch('10.0.0.1 is reserved for a node')
    for (const name of ['N1.lab.test', '*.lab.test', '::ffff:10.0.0.1'])
      expect(host.order(name).problem).toMatch('reserved for a node')
    expect(() => codeFor(authority, 'n1.lab.test')).toThrow('has joined already')
    expect(() => codeFor(authority, 'n2', '10.0.0.1')).toThrow('10.0.0.1 belongs to the node n1.lab.test')
    const n2 = new AcmeTester(authority)
    show(n2, await joined(authority, 'n2', '10.0.0.2'))
    for (const name of ['n1.lab.test', '10.0.0.1'])
      expect(n2.order(name).problem).toMatch('is not a name of the node n2')
    expect(n2.finalize(n2.order('n2'), ['n2'], newKey(), 'n1.lab.test').problem).toMatch('badCSR')
    expect(identityOf(parseCertificates(await n2.obtain(['n2']))[0]!)).toMatchObject({
      kind: 'node',
      name: 'n2',
      groups: ['web'],
    })
  })

  it('only the key of a node, below the root, renews its certificate', () => {
    const authority = new BareAuthority()
    const attempt = (holder: KeyHolder): string => show(new AcmeTester(authority), holder).problem
    expect(attempt({ ...authority.ca.holder('n1'), key: newKey() })).toMatch(
      'the signature of the external account binding is wrong',
    )
    expect(attempt(new BareAuthority().ca.holder('n1'))).toMatch('403 unauthorized')
    expect(attempt(authority.ca.holder('person:alice'))).toMatch("is a person's, not a node's")
  })

  it.each([
    ['another key', (_: KeyHolder) => newKey(), ['root']],
    ['fewer groups', (old: KeyHolder) => old.key, []],
  ])('a certificate no longer renews once one with %s is known', async (_, keyOf, groups) => {
    const authority = new BareAuthority()
    const { ca } = authority
    const attempt = (holder: KeyHolder): string => show(new AcmeTester(authority), holder).problem
    const unseen = ca.holder('n1')
    authority.nowMs += HOUR_MS
    const old = ca.holder('n1', { groups: ['root'] })
    authority.nowMs += HOUR_MS
    const [key, subject] = [keyOf(old), { kind: 'node', name: 'n1', names: ['n1'], groups } as const]
    const options = { nowMs: authority.nowMs, random: new HostRandom() }
    const last = { key, chain: issueCertificate(ca.authority, key, subject, options) }
    // The node renews once more before it gets its new files.
    authority.nowMs += HOUR_MS
    const client = new AcmeTester(authority)
    show(client, old)
    const renewed = { key: old.key, chain: parseCertificates(await client.obtain(['n1'], old.key)) }
    expect(attempt(last)).toMatch(/^201/)
    expect(client.order('n1').status).toBe(400)
    authority.nowMs += 72 * HOUR_MS
    authority.restart()
    for (const holder of [unseen, old, renewed]) expect(attempt(holder)).toMatch('has a later certificate')
    expect(attempt(last)).toMatch(/^201/)
  })

  it('tables of 0.3.0, which have no keys, give an expired certificate none of its lost groups', () => {
    const authority = new BareAuthority()
    const old = authority.ca.holder('n1', { groups: ['root'] })
    authority.nowMs += 48 * HOUR_MS
    const last = authority.ca.holder('n1')
    authority.issuer.admit(last.chain)
    authority.nowMs += 48 * HOUR_MS
    authority.restart({ nodes: undefined, signers: undefined })
    expect(() => authority.issuer.admit(old.chain)).toThrow('has a later certificate')
    expect(authority.issuer.admit(last.chain).groups).toEqual([])
  })

  it('RFC 5280 §3.3: a new authority keeps the revocations of the former, and adds to them', async () => {
    const authority = new BareAuthority()
    const { ca } = authority
    const [erin, bob, carol] = ['erin', 'bob', 'carol'].map(name => ca.holder(`person:${name}`).chain)
    const key = newKey()
    const host = await registered(authority).obtain(['a.lab.test'], key)
    const revoke = (chain: readonly Certificate[]) =>
      authority.issuer.revoke([authority.issuer.recordFor(chain[0]!, ...chain.slice(1))], 1, 'test')
    revoke(erin!)
    const signer = makeAuthority(ca.root, 'next', { nowMs: authority.nowMs, random: new HostRandom() })
    authority.restart({}, signer)
    expect(new AcmeTester(authority, key).post('revoke', revocationOf(host)).status).toBe(200)
    authority.restart({ signers: undefined }, signer)
    revoke(bob!)
    expect(() => revoke(new BareAuthority().ca.holder('person:carol').chain)).toThrow('another "test root"')
    const list = parseRevocationList(authority.issuer.signedList().der)
    const later = ca.credentials('n9')
    later.replaceRevocations(list, signer.chain)
    for (const chain of [erin!, bob!, parseCertificates(host)]) {
      expect(() => later.verify(derOf(chain), 'client')).toThrow('was revoked')
      expect(revokedFromMs([...chain, ...ca.root.chain], [list])).toBe(authority.nowMs + 1_000)
    }
    expect(later.verify(derOf(carol!), 'client').name).toBe('carol')
  })

  it('a revocation also covers certificates that the tables have forgotten, but not the node that joins anew', async () => {
    const authority = new BareAuthority()
    const { issuer } = authority
    const first = await joined(authority, 'n1', '10.0.0.1')
    const client = new AcmeTester(authority)
    authority.nowMs += 48 * HOUR_MS
    expect(show(client, first).status).toBe(201)
    for (const _ of [1, 2]) await client.obtain(['n1'])
    const [record] = issuer.setup.records.certificatesOf('node', 'n1')
    expect(issuer.setup.records.certificates.has(first.chain[0]!.serial)).toBe(false)
    expect(issuer.revoke([record!], 0, 'test')).toHaveLength(2)
    expect(client.order('n1').problem).toMatch('the account of the node n1 was revoked')
    const second = await joined(authority, 'n1', '10.0.0.1')
    expect(show(new AcmeTester(authority), first).problem).toMatch('the node n1 was revoked at')
    const old = { certificate: Buffer.from(first.chain[0]!.der).toString('base64url') }
    expect(new AcmeTester(authority, first.key).post('revoke', old).problem).toMatch('alreadyRevoked')
    expect(show(new AcmeTester(authority), second).status).toBe(201)
  })
})

describe('a CA whose clock is set', () => {
  const YEAR_MS = 365 * 24 * HOUR_MS
  const listOf = ({ issuer }: BareAuthority) => parseRevocationList(issuer.signedList().der)
  const certify = (
    { issuer }: BareAuthority,
    kind: 'node' | 'person',
    name: string,
    key = newKey(),
  ): KeyHolder => ({
    key,
    chain: issuer.issue({ kind, name, publicKey: key }, 'test'),
  })
  const revoke = ({ issuer }: BareAuthority, { chain }: KeyHolder) =>
    issuer.revoke([issuer.recordFor(chain[0]!)], 1, 'test')

  it('RFC 5280 §5.2.3: numbers grow across restarts and signers, and above a list that a node shows, if the CA signed it', () => {
    const authority = new BareAuthority()
    const node = certify(authority, 'node', 'n1')
    authority.step(YEAR_MS)
    const ahead = listOf(authority).number
    authority.step(-YEAR_MS)
    authority.restart(
      {},
      makeAuthority(authority.ca.root, 'next', { nowMs: authority.nowMs, random: new HostRandom() }),
    )
    expect(listOf(authority).number).toBe(ahead + 1n)
    authority.restart({ listNumber: undefined })
    expect(listOf(authority).number).toBe(BigInt(authority.nowMs))
    const { nowMs } = authority
    const report = (number: bigint, { key, chain } = node, signer = authority.ca.authority) => {
      const held = Buffer.from(makeRevocationList(signer, [], { nowMs, number })).toString('base64')
      const sent = readReceipt(
        Buffer.from(JSON.stringify(signReceipt({ key, chain }, { applied: null, held }))),
      )
      authority.issuer.acceptReceipt(sent.chain, sent.receipt)
      return listOf(authority).number
    }
    expect([ahead, 1n, ahead + 1n].map(number => report(number))).toEqual([
      ahead + 1n,
      ahead + 1n,
      ahead + 1n,
    ])
    expect(report(1n << 127n, node, new BareAuthority().ca.authority)).toBe(ahead + 1n)
    expect(report(1n << 127n)).toBe((1n << 127n) + 1n)
    expect(() => report(1n, { ...node, key: newKey() })).toThrow('the signature of the receipt is wrong')
    expect(() => report(1n, certify(authority, 'person', 'alice'))).toThrow('only a node')
    revoke(authority, node)
    expect(() => report(1n)).toThrow('only a node')
  })

  it('a node that holds a higher number still applies further revocations, and neither a replay nor a restart cancels any', () => {
    const authority = new BareAuthority()
    const [first, second] = [certify(authority, 'node', 'n1'), certify(authority, 'person', 'alice')]
    const backup = JSON.parse(JSON.stringify(authority.issuer.setup.records))
    const peer = authority.ca.credentials('peer')
    authority.step(HOUR_MS)
    revoke(authority, first)
    const higher = listOf(authority)
    peer.replaceRevocations(higher)
    authority.step(-HOUR_MS)
    authority.restart(backup)
    revoke(authority, second)
    expect(peer.replaceRevocations(listOf(authority))).toBe(false)
    expect(peer.replaceRevocations(higher)).toBe(true)
    const restarted = authority.ca.credentials(null)
    applyRevocationFile(restarted, listsPem(peer.issuerLists.values()))
    for (const one of [peer, restarted])
      for (const { chain } of [first, second])
        expect(() => one.verify(derOf(chain), 'client')).toThrow('was revoked')
  })

  it('forgets no certificate while it is ahead, but does when their time has passed', () => {
    const authority = new BareAuthority()
    const [alice, bob] = [certify(authority, 'person', 'alice'), certify(authority, 'person', 'bob')]
    revoke(authority, alice)
    authority.step(YEAR_MS)
    authority.restart()
    certify(authority, 'person', 'carol')
    expect([...listOf(authority).revoked.keys()]).toEqual([alice.chain[0]!.serial])
    authority.step(-YEAR_MS)
    expect(authority.issuer.setup.records.certificates.has(bob.chain[0]!.serial)).toBe(true)
    expect(listOf(authority).fromMs).toBeLessThan(authority.nowMs)
    authority.nowMs += 25 * HOUR_MS
    expect(listOf(authority).revoked.size).toBe(0)
  })

  it.each([72, -72])(
    'a revocation at %i hours off covers forgotten certificates, and spares a later join',
    hours => {
      const authority = new BareAuthority()
      const first = certify(authority, 'node', 'n1')
      authority.nowMs += 48 * HOUR_MS
      const last = [1, 2].map(() => certify(authority, 'node', 'n1', first.key))[1]!
      const peer = authority.ca.credentials('peer')
      authority.step(hours * HOUR_MS)
      revoke(authority, last)
      authority.step(-hours * HOUR_MS)
      peer.replaceRevocations(listOf(authority))
      expect(() => peer.verify(derOf(first.chain), 'client')).toThrow('was revoked')
      expect(() => authority.issuer.admit(first.chain)).toThrow('was revoked')
      authority.nowMs += 2_000
      const joinedAnew = certify(authority, 'node', 'n1')
      peer.replaceRevocations(listOf(authority))
      expect(peer.verify(derOf(joinedAnew.chain), 'client').name).toBe('n1')
      expect(() => peer.verify(derOf(first.chain), 'client')).toThrow('was revoked')
      expect(() => authority.issuer.admit(first.chain)).toThrow(/was revoked|has a later certificate/)
    },
  )

  it('certificates from the future do not keep a node from renewing, and tickets tolerate an hour', () => {
    const authority = new BareAuthority()
    const { key } = certify(authority, 'node', 'n1')
    const { records } = authority.issuer.setup
    const [record] = records.certificatesOf('node', 'n1')
    for (let at = 1; at < CERTIFICATES_PER_HOLDER_MAX; at++)
      records.certificates.set(`${at}`, { ...record!, serial: `${at}`, untilMs: record!.untilMs + YEAR_MS })
    certify(authority, 'node', 'n1', key)
    expect(records.certificates.size).toBe(CERTIFICATES_PER_HOLDER_MAX)
    expect(certify(authority, 'person', 'alice').chain[0]!.fromMs).toBe(authority.nowMs - HOUR_MS)
    authority.step(-2 * YEAR_MS)
    expect(() => certify(authority, 'person', 'alice')).toThrow("the CA's clock reads")
  })
})
