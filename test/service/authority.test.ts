/** An authority and its nodes in virtual time. */
import { describe, expect, it } from 'vitest'
import { HeldCredentials } from '../../src/distributed/trust/certificates/held-credentials.ts'
import { certifiedKeyOf, issueCertificate } from '../../src/distributed/trust/certificates/issue.ts'
import { newKey } from '../../src/distributed/trust/certificates/keys.ts'
import type { Node, NodeConfig, NodeConfigInput } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { credentialsOf } from '../../src/features/trust/in-node.ts'
import { validateChallenge } from '../../src/features/trust/service/authority/acme/challenges.ts'
import {
  credulousTrust,
  undatedTrust,
} from '../../src/features/trust/service/authority/client/client-trust.ts'
import { joinAuthority } from '../../src/features/trust/service/authority/client/join.ts'
import {
  authorityUrl,
  RemoteAuthority,
} from '../../src/features/trust/service/authority/client/remote-authority.ts'
import { type CertificateSource, Renewal } from '../../src/features/trust/service/authority/client/renewal.ts'
import { BufferedMessageReader, parseRequestHead } from '../../src/node/services/http1/buffered-message.ts'
import { webCall } from '../../src/node/services/http1/client.ts'
import { HttpExchange } from '../../src/node/services/http1/exchange.ts'
import { textReply } from '../../src/node/services/http1/server.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { trustOf } from '../../src/stack/transport/trust.ts'
import { derOf, TestAuthority } from '../support/trust.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

/** The authority `ca` is 10.0.0.1, and the node `n2` is 10.0.0.2. */
class Pair {
  readonly events: string[] = []
  readonly world = new World({
    onEvent: (node, { name, text }) => void this.events.push(`${node} ${name} ${text}`),
  })
  readonly ca = new TestAuthority(() => this.world.machine('ca').wallMs())
  readonly own = this.ca.config('ca', { names: ['10.0.0.1'] })

  config(name: string, more: object = {}): NodeConfig {
    const links = [
      { name: 'eth0', driver: 'wire', wire: 'w', addresses: [`10.0.0.${name === 'ca' ? 1 : 2}/24`] },
    ]
    const input = { version: 1, name, arena: { size: '16MiB' }, control: false, links, ...more }
    return checkNodeConfig(input as unknown as NodeConfigInput)
  }

  authorityConfig(options: object = {}, trust: object | null = this.own): NodeConfig {
    const { chain: certificate, key } = certifiedKeyOf(this.ca.authority)
    const services = { echo: true, authority: { directory: '/ca', certificate, key, ...options } }
    return this.config('ca', trust === null ? { services } : { trust, services })
  }

  get authority() {
    return this.world.node('ca').authority!
  }

  async code(): Promise<string> {
    return (
      await this.world.until(this.authority.makeCode({ name: 'n2', groups: ['web'], names: [] }, 'test'))
    ).code
  }

  join(code: string, root = this.authority.root.fingerprint, authority = '10.0.0.1') {
    return this.world.until(joinAuthority(this.world.node('n2'), { authority, root, code }))
  }

  /** Joins a bare node, and starts it again with its certificate. */
  async joined(): Promise<NodeConfig> {
    await this.world.start(this.config('n2'))
    const { root, chain: certificate, key } = await this.join(await this.code())
    await this.world.stop('n2')
    const config = this.config('n2', {
      trust: { root, certificate, key, authority: '10.0.0.1' },
      services: { echo: true },
    })
    await this.world.start(config)
    return config
  }

  /** Opens a sealed connection to the other node's echo service. */
  connect(from: Node): TcpConnection {
    const address = from.name === 'ca' ? '10.0.0.2' : '10.0.0.1'
    const tcp = TcpConnection.connect(from.runtime, { address, port: 7 })
    trustOf(from.runtime)!.seal(tcp.stream, { role: 'client', serverName: address })
    return tcp
  }

  async echoes(from: string): Promise<boolean> {
    const tcp = this.connect(this.world.node(from))
    tcp.write(Buffer.from('hi'))
    await this.world.run(100)
    const size = tcp.fill(Buffer.alloc(2), 0, 2)
    tcp.close()
    return size === 2
  }

  count(event: string): number {
    return this.events.filter(line => line.startsWith(event)).length
  }
}

describe('an authority in virtual time', () => {
  it('a revocation that cannot be saved is not reported as undone', async () => {
    const pair = new Pair()
    await pair.world.start(pair.authorityConfig())
    await pair.joined()
    const { settings } = pair.world.machine('ca').disk
    settings.sizeBytes = 0
    const revoking = pair.world.until(pair.authority.revoke('n2', 'retired', 'test'))
    await expect(revoking).rejects.toMatchObject({ code: 'ERR_DISK_FULL', mayHaveRun: true })
    expect(pair.authority.list().certificates.find(({ name }) => name === 'n2')!.revoked).not.toBeNull()
  })

  it('its own node and a joined one renew for days, also after both were off for a month', async () => {
    const pair = new Pair()
    const { world } = pair
    const authority = pair.authorityConfig({ refresh: '6h' })
    await world.start(authority)
    const n2 = await pair.joined()
    for (let hours = 0; hours < 3 * 24; hours += 8) {
      expect([hours, await pair.echoes('n2'), await pair.echoes('ca')]).toEqual([hours, true, true])
      await world.run(8 * HOUR_MS)
    }
    for (const node of ['ca', 'n2']) expect([4, 5, 6]).toContain(pair.count(`${node} trust.renewed`))
    expect(pair.events.filter(line => / (tls|trust\.no)/.test(line))).toEqual([])

    for (const node of ['ca', 'n2']) await world.losePower(node)
    await world.run(30 * DAY_MS)
    await world.start(n2)
    await world.run(HOUR_MS)
    expect(pair.count('n2 trust.invalid the certificate of "n2" expired')).toBe(1)
    expect(pair.count('n2 trust.not-renewed cannot reach the CA at 10.0.0.1:7443')).toBe(1)
    await world.start(authority)
    await world.run(75_000)
    expect(await pair.echoes('n2')).toBe(true)
    expect(
      pair.authority.list().certificates.map(({ name, groups, names }) => [name, groups, names]),
    ).toEqual([
      ['ca', [], ['ca', '10.0.0.1']],
      ['n2', ['web'], ['n2', '10.0.0.2']],
    ])
    await world.end()
  })

  it('a revocation ends open connections, survives a power failure, and stops renewals', async () => {
    const pair = new Pair()
    const { world } = pair
    await world.start(pair.authorityConfig())
    const n2 = await pair.joined()
    const peer = { kind: 'person', name: 'alice', groups: [] } as const
    const [ticket] = await world.until(pair.authority.issue({ ...peer, publicKey: newKey() }, 'test'))
    const refusal = () =>
      trustOf(world.node('n2').runtime)!.refusalOf('echo', {
        ...peer,
        serial: ticket!.serial,
        untilMs: ticket!.untilMs,
      })
    await world.run(1_000)
    await world.until(pair.authority.revoke('alice', 'unspecified', 'test'))
    expect(refusal()).toBeNull()
    await world.run(60_000)
    expect(refusal()?.message).toMatch('was revoked')

    const open = pair.connect(world.node('n2'))
    await world.run(1_000)
    expect(open.closeReason).toBeNull()
    await expect(pair.authority.revoke('ca', 'retired', 'test')).rejects.toThrow('ca runs the CA')
    await world.until(pair.authority.revoke('node:n2', 'key-compromise', 'test'))
    await world.run(5_000)
    expect(open.closeReason).not.toBeNull()
    open.close()

    for (const node of ['ca', 'n2']) await world.losePower(node)
    await world.start(pair.authorityConfig({ refresh: '1d' }))
    await world.start(n2)
    expect(await pair.echoes('n2')).toBe(false)
    await world.stop('n2')
    await world.run(DAY_MS)
    await world.start(n2)
    await world.run(5_000)
    expect(pair.count('n2 trust.not-renewed the node n2 was revoked')).toBe(1)
    expect(pair.count('n2 trust.renewed')).toBe(0)
    await world.end()
  })

  it('a revocation ends a connection that outlived its certificate, and spares the node that joins anew', async () => {
    const pair = new Pair()
    const { world } = pair
    await world.start(pair.authorityConfig({ lifetime: '10s' }))
    await pair.joined()
    const open = pair.connect(world.node('n2'))
    await world.run(25_000)
    const { chain } = pair.ca.issue('person:alice')
    await world.until(pair.authority.revoke(chain, 'retired', 'test'))
    await world.run(2_000)
    expect(open.closeReason).toBeNull()
    await world.until(pair.authority.revoke('n2', 'retired', 'test'))
    await world.run(2_000)
    expect(open.closeReason).not.toBeNull()
    open.close()
    await world.stop('n2')
    await pair.joined()
    expect(await pair.echoes('n2')).toBe(true)
    await world.end()
  })

  it('names a node that has not confirmed a revocation, also after a restart, until it has', async () => {
    const pair = new Pair()
    const { world } = pair
    await world.start(pair.authorityConfig())
    const n2 = await pair.joined()
    await world.run(1_000)
    await world.stop('n2')
    await world.until(pair.authority.revoke(pair.ca.issue('person:alice').chain, 'retired', 'test'))
    await world.run(1_000)
    for (const warnings of [1, 2]) {
      expect(pair.authority.list().unconfirmed).toEqual([{ name: 'n2', sendsReceipts: true }])
      expect(world.node('ca').status().overdueRevocation).toBeUndefined()
      await world.run(180_000)
      expect(world.node('ca').status().overdueRevocation?.message).toMatch(/is not confirmed by n2$/)
      expect(world.node('ca').services.unhealthy()).toEqual({})
      expect(pair.count('ca authority.unconfirmed')).toBe(warnings)
      await world.losePower('ca')
      await world.start(pair.authorityConfig())
    }
    await world.start(n2)
    await world.run(1_000)
    expect(pair.authority.list().unconfirmed).toBeUndefined()
    await world.end()
  })

  it('a server with an expired certificate cannot put off the next fetch of the list', async () => {
    const pair = new Pair()
    const { world } = pair
    await world.start(pair.authorityConfig({ refresh: '12h' }))
    await world.start(pair.config('n2'))
    const machine = world.machine('n2')
    const credentials = new HeldCredentials({ roots: pair.ca.roots, wallMs: () => machine.wallMs() })
    const trust = undatedTrust(world.node('n2'), credentials, () => remote.markStale())
    const remote: RemoteAuthority = new RemoteAuthority(world.node('n2'), authorityUrl('10.0.0.1'), trust)
    const pauses: number[] = []
    for (const days of [400, 0]) {
      machine.wallErrorMs = days * DAY_MS
      pauses.push((await world.until(remote.revocations())).refreshMs)
    }
    expect(pauses).toEqual([60_000, 12 * HOUR_MS])
    const { chain } = pair.ca.holder('host:www.lab.test', { names: ['10.0.0.1'] })
    machine.wallErrorMs = 400 * DAY_MS
    expect(() => credentials.verifyUndated(derOf(chain), 'server', '10.0.0.1')).toThrow('expired')
    await world.end()
  })

  it('a node refuses a certificate for its key that names another holder', async () => {
    const pair = new Pair()
    const { world, ca } = pair
    await world.start(pair.config('n2'))
    const { runtime } = world.node('n2')
    const credentials = ca.credentials('n2', { nowMs: runtime.wallMs() - 2 * DAY_MS, lifetimeMs: DAY_MS })
    const { own } = credentials
    const options = { nowMs: runtime.wallMs(), random: runtime.identity }
    const source: CertificateSource = {
      renew: async ({ key }) => issueCertificate(ca.authority, key, { kind: 'node', name: 'n3' }, options),
      revocations: () => new Promise(() => {}),
      register: async () => {},
      confirm: async () => {},
    }
    const renewal = new Renewal(runtime, credentials, source, null)
    void renewal.start()
    await world.run(5_000)
    renewal.stop()
    expect(credentials.own).toBe(own)
    expect(pair.count('n2 trust.not-renewed the CA certified node:n3')).toBe(1)
    await world.end()
  })

  it('a CA that starts with a clock before its own certificate is unhealthy until the clock is set', async () => {
    const pair = new Pair()
    const { world } = pair
    world.machine('ca').wallErrorMs = -400 * DAY_MS
    await world.start(pair.authorityConfig())
    expect(world.node('ca').services.unhealthy()['authority']).toMatch('before its own certificate begins')
    expect((await pair.authority.revocations()).pem).toContain('X509 CRL')
    world.machine('ca').wallErrorMs = 0
    await world.run(60_000)
    expect(world.node('ca').services.unhealthy()).toEqual({})
    await pair.joined()
    expect(await pair.echoes('n2')).toBe(true)
    await world.end()
  })

  it("a node renews in time if the CA's clock was wrong only between two fetches of the list", async () => {
    const pair = new Pair()
    const { world } = pair
    await world.start(pair.authorityConfig({ lifetime: '1200s', refresh: '1h' }))
    await pair.joined()
    await world.run(590_000)
    world.machine('ca').wallErrorMs = 2 * HOUR_MS
    await world.run(300_000)
    expect(pair.count('n2 trust.not-renewed')).toBe(1)
    world.machine('ca').wallErrorMs = 0
    await world.run(310_000)
    expect(pair.count('n2 trust.renewed')).toBe(1)
    await world.end()
  })

  it('a CA that has lost its last number learns it from a node, whatever its clock says', async () => {
    const pair = new Pair()
    const { world } = pair
    const machine = world.machine('ca')
    await world.start(pair.authorityConfig())
    await pair.joined()
    const numberAtNode = () => [...credentialsOf(world.node('n2').runtime)!.state.lists.values()][0]!.number
    machine.wallErrorMs = 400 * DAY_MS
    await world.run(120_000)
    const ahead = numberAtNode()
    expect(ahead).toBeGreaterThan(machine.wallMs() - HOUR_MS)
    expect([pair.count('n2 trust.clock-skew'), pair.count('n2 trust.renewed')]).toEqual([1, 0])
    await world.stop('ca')
    machine.wallErrorMs = 0
    await world.start(pair.authorityConfig({ directory: '/standby' }))
    await world.until(pair.authority.revoke(pair.ca.issue('person:alice').chain, 'retired', 'test'))
    await world.run(65_000)
    expect(numberAtNode()).toBe(ahead + 1n)
    expect(await pair.echoes('n2')).toBe(true)
    await world.end()
  })

  it('a failed join leaves the code usable, and a restart does not make it usable twice', async () => {
    const pair = new Pair()
    const { world } = pair
    await world.start(pair.authorityConfig())
    await world.start(pair.config('n2', { hosts: { other: ['10.0.0.1'] } }))
    const code = await pair.code()
    await expect(pair.join(code, 'ab'.repeat(32))).rejects.toThrow(
      'the root of 10.0.0.1:7443 does not have this fingerprint',
    )
    await expect(pair.join(code, 'abc')).rejects.toThrow('is not 64 hexadecimal digits')
    await expect(pair.join(code.slice(1))).rejects.toThrow('the code is not four groups')
    await expect(pair.join(code, undefined, '10.0.0.1:1')).rejects.toThrow(
      'cannot reach the CA at 10.0.0.1:1',
    )
    await expect(pair.join(code, undefined, 'other')).rejects.toThrow(
      /cannot trust the CA.*not valid for other/,
    )
    await expect(pair.join(code, undefined, 'a b')).rejects.toThrow('is not the address of a CA')
    for (const outcome of ['joins', 'used already']) {
      await world.losePower('ca')
      await world.start(pair.authorityConfig())
      expect(await pair.join(code).then(() => 'joins', String)).toMatch(outcome)
    }
    // The hint is not repeated in the message.
    await expect(pair.join(code)).rejects.toMatchObject({
      message: expect.not.stringContaining('; '),
      hint: expect.any(String),
    })
    await world.end()
  })

  it('serves added routes, and refuses a damaged file and bad configurations', async () => {
    const pair = new Pair()
    const { world } = pair
    await expect(world.start(pair.authorityConfig({}, null))).rejects.toThrow('its node needs a certificate')
    const foreign = new TestAuthority(() => world.machine('ca').wallMs(), 'other').config('ca')
    await expect(world.start(pair.authorityConfig({}, foreign))).rejects.toThrow(
      'which is not a trusted root',
    )
    await expect(
      world.start(pair.authorityConfig({ certificate: pair.own.certificate, key: pair.own.key })),
    ).rejects.toThrow('may not sign others')
    await expect(
      world.start(pair.config('n2', { trust: { ...pair.own, authority: 'http://a' } })),
    ).rejects.toThrow('trust.authority: ')
    expect(() => pair.authorityConfig({ lifetime: '2y' })).toThrow('must be a time from 5s to 398d')
    expect(() => pair.authorityConfig({ names: ['a*b'] })).toThrow('must be a name, *.DOMAIN')

    const { disk } = await world.start(pair.authorityConfig())
    const n2 = await world.start(pair.config('n2'))
    pair.authority.route('/echo', ({ body, address }) => textReply(200, `${address} ${body.length}`))
    const call = (size: number) =>
      webCall(n2, new URL('https://10.0.0.1:7443/echo'), {
        trust: credulousTrust(n2),
        body: Buffer.alloc(size),
      })
    expect(String((await world.until(call(65_536))).body)).toBe('10.0.0.2 65536\n')
    expect((await world.until(call(65_537))).status).toBe(413)
    const file = await world.until(disk.open('/ca/authority.state', 'write'))
    await world.until(file.write(Buffer.from('x'), 40))
    await world.stop('ca')
    await expect(world.start(pair.authorityConfig())).rejects.toThrow('/ca/authority.state is damaged')
    await world.end()
  })

  it('RFC 8555 §8.3: http-01 follows redirects only to names of the policy', async () => {
    const pair = new Pair()
    const { world } = pair
    const host = await world.start(pair.config('ca', { hosts: { 'a.test': ['10.0.0.2'] } }))
    const { runtime } = await world.start(pair.config('n2'))
    const redirect = (to: string): string => `302 Found\r\nlocation: ${to}\r\n\r\n`
    const pages: Record<string, string> = {
      good: '200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\nke\r\n2\r\ny\n\r\n0\r\n\r\n',
      moved: redirect('good'),
      wrong: '200 OK\r\n\r\nsecret',
      missing: '404 Not Found\r\n\r\n',
      loop: redirect('loop'),
      address: redirect('http://10.0.0.2/good'),
      port: redirect('http://a.test:81/good'),
    }
    const listener = TcpListener.open(runtime, { port: 80 })
    listener.onConnection = () => {
      for (let tcp = listener.accept(); tcp !== null; tcp = listener.accept()) serve(tcp)
    }
    const serve = (tcp: TcpConnection): void => {
      const exchange = new HttpExchange(tcp, new BufferedMessageReader(parseRequestHead, 0), 60_000)
      exchange.onMessage = request => {
        const page = 'target' in request ? pages[request.target.split('/').at(-1)!] : undefined
        if (page !== undefined) exchange.send(Buffer.from(`HTTP/1.1 ${page}`), true)
      }
    }
    const setup = { host, trust: credulousTrust(host), names: ['*.test'], httpPort: 80, nameServers: [] }
    const outcomes: string[] = []
    for (const [token, name = 'a.test'] of [
      ...Object.keys(pages).map(one => [one]),
      ['silent'],
      ['good', 'b.test'],
    ]) {
      const problem = await world.until(
        validateChallenge(setup, { type: 'http-01', name, token: token!, keyAuthorization: 'key' }),
      )
      outcomes.push(problem === null ? 'valid' : `${problem.type}: ${problem.message.replace(/^\S+\//, '')}`)
    }
    expect(outcomes).toMatchInlineSnapshot(`
      [
        "valid",
        "valid",
        "incorrectResponse: wrong does not have the key authorization",
        "incorrectResponse: missing answers with the status 404",
        "incorrectResponse: loop redirects more than 5 times",
        "incorrectResponse: address redirects to another port, or to a name that this CA does not certify",
        "incorrectResponse: port redirects to another port, or to a name that this CA does not certify",
        "connection: cannot reach a.test: no answer within 10 s",
        "dns: cannot reach b.test: there is no address for the name b.test",
      ]
    `)
    await world.end()
  })
})
