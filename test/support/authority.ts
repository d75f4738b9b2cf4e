/** An ACME client for tests, which can send anything, and an authority without a network. */
import type { KeyObject } from 'node:crypto'
import type { KeyHolder } from '../../src/distributed/trust/certificates/issue.ts'
import { newKey } from '../../src/distributed/trust/certificates/keys.ts'
import { makeRequest } from '../../src/distributed/trust/certificates/request.ts'
import { jwkOf, signJws, thumbprintOf } from '../../src/features/trust/service/authority/acme/jws.ts'
import type { HostPolicy } from '../../src/features/trust/service/authority/acme/ordering.ts'
import { identifierOf } from '../../src/features/trust/service/authority/acme/orders.ts'
import { AcmeServer } from '../../src/features/trust/service/authority/acme/server.ts'
import { Issuer } from '../../src/features/trust/service/authority/issuer.ts'
import { AuthorityRecords } from '../../src/features/trust/service/authority/records.ts'
import { HostRandom } from '../../src/stack/base/host-random.ts'
import { TestAuthority } from './trust.ts'

export const ACME_BASE = 'https://ca.test/acme'

export interface AcmeAnswer {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly text: string
  // biome-ignore lint/suspicious/noExplicitAny: tests look at any member
  readonly json: any
  /** Status, type and detail of a problem, in one line. */
  readonly problem: string
}

export class BareAuthority {
  nowMs = Date.UTC(2030, 0, 1)
  /** Sum of the steps by which the clock was set. */
  private stepMs = 0
  readonly ca = new TestAuthority(() => this.nowMs)
  issuer!: Issuer
  server!: AcmeServer
  private readonly policy: Partial<HostPolicy>

  constructor(policy: Partial<HostPolicy> = {}) {
    this.policy = policy
    this.start(new AuthorityRecords(), this.ca.authority)
  }

  /** Sets the clock, while no time passes. */
  step(ms: number): void {
    this.nowMs += ms
    this.stepMs += ms
  }

  /** Starts again from the tables as they are saved. @param tables - replaces some of them */
  restart(tables: object = {}, signer = this.ca.authority): void {
    const saved = JSON.stringify({ ...this.issuer.setup.records.toJSON(), ...tables })
    this.start(new AuthorityRecords(JSON.parse(saved)), signer)
  }

  private start(records: AuthorityRecords, signer: KeyHolder): void {
    this.issuer = new Issuer({
      ...{ signer, roots: this.ca.root.chain, records },
      monotonicMs: () => this.nowMs - this.stepMs,
      ...{ lifetimeMs: 86_400_000, wallMs: () => this.nowMs, random: new HostRandom(), report() {} },
    })
    const standard = {
      names: ['*.lab.test', '10.0.0.0/24'],
      challenges: ['http-01'] as const,
      validate: async () => null,
    }
    this.server = new AcmeServer(this.issuer, { ...standard, ...this.policy })
  }

  send(
    method: string,
    url: string,
    body: string | Uint8Array = '',
    address = '10.0.0.9',
    type = 'application/jose+json',
  ): AcmeAnswer {
    const fields = [
      { name: 'host', value: 'ca.test' },
      { name: 'content-type', value: type },
    ]
    const target = url.replace('https://ca.test', '')
    const reply = this.server.answer({
      method,
      target,
      minor: 1,
      fields,
      body: Buffer.from(body),
      address,
      peer: null,
    })
    const text = String(reply.body ?? '')
    const json = text.startsWith('{') ? JSON.parse(text) : {}
    const problem = `${reply.status} ${json.type?.split(':').at(-1)}: ${json.detail}`
    return { status: reply.status, headers: reply.headers!, text, json, problem }
  }

  nonce(): string {
    return this.send('HEAD', `${ACME_BASE}/new-nonce`).headers['replay-nonce']!
  }
}

export class AcmeTester {
  key: KeyObject
  kid: string | undefined
  address = '10.0.0.9'
  readonly authority: BareAuthority

  constructor(authority: BareAuthority, key = newKey()) {
    this.authority = authority
    this.key = key
  }

  get thumbprint(): string {
    return thumbprintOf(this.key)
  }

  /** @param to - a URL, or a path below the base @param header - replaces members of the usual header */
  post(to: string, payload?: unknown, header: object = {}): AcmeAnswer {
    const url = to.startsWith('https:') ? to : `${ACME_BASE}/${to}`
    const signer = this.kid === undefined ? { jwk: jwkOf(this.key) } : { kid: this.kid }
    const jws = signJws(this.key, { ...signer, url, nonce: this.authority.nonce(), ...header }, payload)
    return this.authority.send('POST', url, JSON.stringify(jws), this.address)
  }

  register(payload: object = {}): AcmeAnswer {
    const answer = this.post('new-account', payload)
    this.kid = answer.headers['location']
    return answer
  }

  bind(key: KeyObject | Uint8Array, header: object, jwk: object = jwkOf(this.key)): AcmeAnswer {
    return this.register({
      externalAccountBinding: signJws(key, { url: `${ACME_BASE}/new-account`, ...header }, jwk),
    })
  }

  order(...names: string[]): AcmeAnswer {
    return this.post('new-order', { identifiers: names.map(identifierOf) })
  }

  finalize(
    { json }: AcmeAnswer,
    names: readonly string[],
    key = newKey(),
    commonName: string | null = null,
  ): AcmeAnswer {
    return this.post(json.finalize, {
      csr: Buffer.from(makeRequest(key, commonName, names)).toString('base64url'),
    })
  }

  /** Orders, meets all challenges, and finalizes. @returns the chain as PEM */
  async obtain(names: readonly string[], key = newKey()): Promise<string> {
    const order = await this.prove(...names)
    return this.post(this.finalize(order, names, key).json.certificate).text
  }

  async prove(...names: string[]): Promise<AcmeAnswer> {
    const order = this.order(...names)
    for (const url of order.json.authorizations)
      for (const one of this.post(url).json.challenges) this.post(one.url, {})
    await new Promise(resolve => setImmediate(resolve))
    return order
  }
}
