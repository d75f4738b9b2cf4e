// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { seededBytes } from '../../../../test/support/seed.ts'
import { ENGINES, TlsSite } from '../../../../test/support/tls-pair.ts'
import { TestAuthority } from '../../../../test/support/trust.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageFrom } from '../../../stack/streams/mblk/pullup.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { type ConnectionEnd, makePrimitive, ORDREL_REQ } from '../../../stack/transport/primitives.ts'
import type { TlsTrust } from './enable.ts'

const authority = new TestAuthority()
const stranger = new TestAuthority(Date.now, 'other')
const [alice, n1] = [
  authority.credentials('person:alice', { groups: ['admins'] }),
  authority.credentials('n1'),
]
const LARGE = seededBytes(6_000_000)

describe.each(ENGINES)('the module tls with the engine %s', engine => {
  let site: TlsSite
  let calling: TlsTrust
  let serving: TlsTrust
  beforeEach(() => {
    site = new TlsSite(engine)
    calling = site.trust(alice)
    serving = site.trust(n1)
  })
  afterEach(() => site.finish())

  it('identifies both ends, agrees on a protocol, and holds early data until then', () => {
    const { client, server } = site.pair(calling, serving, {
      client: { protocols: ['a', 'b'], serverName: 'n1' },
      server: { protocols: ['b', 'a'] },
    })
    client.send(Buffer.from('early'))
    site.run()
    expect(String(server.received)).toBe('early')
    expect(server.seal).toMatchObject({
      peer: { kind: 'person', name: 'alice', groups: ['admins'] },
      protocol: 'b',
    })
    expect(client.seal).toMatchObject({ isSealed: true, peer: { kind: 'node', name: 'n1' }, protocol: 'b' })
    const { info, state } = client.tcp.stream.find('tls')
    expect(info.describe!(state)).toMatchObject({
      state: 'sealed',
      version: 'TLSv1.3',
      cipher: 'TLS_AES_128_GCM_SHA256',
    })
    expect([serving.counters.handshakes, info.counters!(state)['out-bytes']]).toEqual([1, 5])
  })

  it('works on one handshake until the run queue is empty, and passes over those that were closed', () => {
    const pairs = [1, 2, 3].map(() => site.pair(null, null))
    const seals = pairs.map(({ client, server }) => {
      calling.seal(client.tcp.stream, { role: 'client' })
      return serving.seal(server.tcp.stream, { role: 'server' })
    })
    site.test.runtime.scheduler.run()
    expect(seals.map(({ isSealed }) => isSealed)).toEqual([true, false, false])
    pairs[1]!.server.tcp.abort()
    site.run()
    expect(seals.map(({ isSealed }) => isSealed)).toEqual([true, false, true])
  })

  it('carries messages of all sizes in order, and each direction ends by itself', () => {
    const { client, server } = site.pair(calling, serving)
    let sent = 0
    for (const size of [1, 100, 1_900, 1_921, 4_095, 4_096, 7, 8_200, 16_384, 16_385, 3, 60_000]) {
      client.send(LARGE.subarray(sent, sent + size))
      sent += size
      if (size % 2 === 0) site.run()
    }
    client.tcp.shutdown()
    site.run()
    expect(server.received.equals(LARGE.subarray(0, sent))).toBe(true)
    expect(server.events).toEqual(['sealed', 'end'])
    server.send(LARGE.subarray(0, 300_000), () => server.tcp.shutdown())
    site.run()
    expect(client.received.equals(LARGE.subarray(0, 300_000))).toBe(true)
    expect([client.events, server.events]).toEqual(Array(2).fill(['sealed', 'end', 'done']))
  })

  it('stops the writer while the reader pauses, and close sends what is still queued', () => {
    const { client, server } = site.pair(calling, serving)
    server.tcp.onReadable = null
    client.send(LARGE)
    site.run()
    const written = client.tcp.bytesWritten
    expect(written).toBeLessThan(LARGE.length)
    expect(client.tcp.stream.find('tls').other.count).toBeGreaterThan(0)
    client.tcp.close()
    server.resume()
    site.run(5_000)
    expect(server.received.equals(LARGE.subarray(0, written))).toBe(true)
    expect(server.events).toEqual(['sealed', 'end'])
  })

  it('RFC 8446 §6.1: an end without close_notify is an error, after the data before it', () => {
    const { client, server } = site.pair(calling, serving)
    server.tcp.onReadable = null
    client.send(Buffer.from('half'))
    site.run()
    putnext(client.tcp.stream.find('tls').other, makePrimitive(site.test.arena, ORDREL_REQ)!)
    site.run(5_000)
    server.resume()
    site.run()
    expect([String(server.received), ...server.events]).toEqual(['half', 'sealed', 'aborted'])
    expect(server.error?.message).toMatch(/without TLS's close_notify/)
  })

  it('a record that the peer did not make ends the connection', () => {
    const { client, server } = site.pair(calling, serving)
    site.run()
    const forged = Buffer.concat([Buffer.of(23, 3, 3, 0, 30), Buffer.alloc(30)])
    putnext(
      client.tcp.stream.find('tls').other,
      messageFrom(site.test.arena, forged, 0, forged.length, 'edge')!,
    )
    site.run(3_000)
    expect([server.received.length, server.error?.message]).toEqual([
      0,
      'a TLS record was changed on the way',
    ])
    expect(client.error).not.toBeNull()
  })

  it('names a peer that speaks plain text, on either side', () => {
    const one = site.pair(null, serving)
    one.client.send(Buffer.from('GET / HTTP/1.1\r\n\r\n'))
    const two = site.pair(calling, null)
    two.server.send(Buffer.from('SSH-2.0-OpenSSH\r\n'))
    site.run()
    expect(one.server.error).toMatchObject({
      message: expect.stringMatching(/client sent plain text/),
      hint: expect.stringMatching(/https/),
    })
    expect(two.client.error?.message).toMatch(/server answered in plain text/)
    expect([one.server.events, one.server.received.length]).toEqual([['not sealed', 'aborted'], 0])
    expect(serving.counters['plain-text']).toBe(1)
  })

  it('RFC 8879: offers no compression of certificates, which would double the time of a handshake', () => {
    const { server } = site.pair(calling, null)
    site.run()
    const hello = server.received
    // The headers, the version and the random bytes come first; then the session, the ciphers and the methods.
    let at = 5 + 4 + 2 + 32
    for (const lengthBytes of [1, 2, 1]) at += lengthBytes + hello.readUIntBE(at, lengthBytes)
    const extensions: number[] = []
    for (at += 2; at < hello.length; at += 4 + hello.readUInt16BE(at + 2))
      extensions.push(hello.readUInt16BE(at))
    const [COMPRESS_CERTIFICATE, KEY_SHARE] = [27, 51]
    expect(extensions).toContain(KEY_SHARE)
    expect(extensions).not.toContain(COMPRESS_CERTIFICATE)
  })

  it('gives up on a silent peer after 10 s, and not on a sealed one', () => {
    const silent = site.pair(null, serving)
    const sealed = site.pair(calling, serving)
    site.run(9_999)
    expect(silent.server.events).toEqual([])
    site.run(60_000)
    expect(silent.server.error?.code).toBe('ERR_TIMED_OUT')
    expect(sealed.server.events).toEqual(['sealed'])
  })

  it('a reset during the handshake reaches onSealed', () => {
    const { client, server } = site.pair(calling, null)
    ;(server.tcp.stream.bottom.state as ConnectionEnd).abort()
    site.run()
    expect(client.events).toEqual(['not sealed', 'reset'])
  })

  it('a client refuses a server of another root or name, and sends it no data', () => {
    const foreign = site.pair(calling, site.trust(stranger.credentials('n1')), { early: 'secret' })
    const misnamed = site.pair(calling, serving, { client: { serverName: 'n2' }, early: 'secret' })
    site.run(3_000)
    expect(foreign.client.error).toMatchObject({
      code: 'ERR_ACCESS',
      message: expect.stringMatching(/not a trusted root/),
    })
    expect(misnamed.client.error?.message).toMatch(/not valid for n2/)
    for (const { server } of [foreign, misnamed])
      expect([server.events[0], server.received.length]).toEqual(['not sealed', 0])
  })

  it('a server refuses a revoked or missing certificate, unless it allows anonymous clients', () => {
    const revoked = authority.credentials('n3')
    authority.revoke(revoked.own!)
    const anonymous = site.trust(authority.credentials(null))
    const pairs = [
      site.pair(site.trust(revoked), serving, { server: { allowsAnonymous: true }, early: 'hi' }),
      site.pair(anonymous, serving, { early: 'hi' }),
      site.pair(anonymous, serving, { server: { allowsAnonymous: true }, early: 'hi' }),
    ]
    site.run(3_000)
    expect(pairs.map(({ server }) => [String(server.received), server.seal!.peer])).toEqual([
      ['', null],
      ['', null],
      ['hi', null],
    ])
    expect(pairs[0]!.server.error?.message).toMatch(/was revoked/)
    expect(pairs[1]!.server.error?.message).toBe('the client showed no certificate')
    expect(pairs[0]!.client.error?.message).toMatch(engine === 'shim' ? /as revoked/ : /close_notify/)
    expect(pairs[1]!.client.error?.message).toMatch(
      engine === 'shim' ? /requires a certificate/ : /close_notify/,
    )
  })

  it('refuses a client with no protocol in common', () => {
    const { client } = site.pair(calling, serving, {
      client: { protocols: ['a'] },
      server: { protocols: ['b'] },
    })
    site.run(3_000)
    expect(client.error?.message).toMatch(/no application protocol/)
  })

  it('new handshakes take a renewed key, and open connections continue', () => {
    const credentials = authority.credentials('n2')
    const renewing = site.trust(credentials)
    const before = site.pair(renewing, serving)
    site.run()
    expect(before.client.seal!.isStale).toBe(false)
    credentials.own = authority.issue('n2')
    const later = site.pair(renewing, serving)
    before.client.send(Buffer.from('still here'))
    site.run()
    expect(later.server.seal!.peer!.serial).not.toBe(before.server.seal!.peer!.serial)
    expect([String(before.server.received), before.client.seal!.isStale]).toEqual(['still here', true])
  })

  it('the program may close the connection in onSealed', () => {
    const { client, server } = site.pair(calling, serving)
    client.send(Buffer.from('unread'))
    server.seal!.onSealed = () => server.tcp.abort()
    site.run()
    expect(client.events).toEqual(['sealed', 'reset'])
  })

  it('sends written data before a reset, but not to a peer that onSealed rejects', () => {
    const { client, server } = site.pair(calling, serving)
    const rejected = site.pair(calling, serving, { early: 'secret' })
    rejected.client.seal!.onSealed = () => rejected.client.tcp.abort()
    site.run()
    client.send(Buffer.from('last words'))
    client.tcp.abort()
    site.run()
    expect([String(server.received), server.events]).toEqual(['last words', ['sealed', 'reset']])
    expect(String(rejected.server.received)).toBe('')
  })

  it('waits while no block is left, and then continues', () => {
    const { client, server } = site.pair(calling, serving)
    site.run()
    client.send(LARGE.subarray(0, 50_000))
    const { arena } = site.test
    const taken: Mblk[] = []
    for (const size of [60_000, 2_000, 1])
      for (let mp = allocb(arena, size); mp !== null; mp = allocb(arena, size)) taken.push(mp)
    site.run()
    expect(client.tcp.stream.find('tls').state.counters['no-buffers']).toBeGreaterThan(0)
    taken.forEach(freemsg)
    site.run()
    expect(server.received.equals(LARGE.subarray(0, 50_000))).toBe(true)
  })

  it('no plain text passes after the module is popped', () => {
    const { client, server } = site.pair(calling, serving)
    site.run()
    client.tcp.stream.pop()
    client.send(Buffer.from('secret'))
    site.run()
    expect([server.received.length, server.events]).toEqual([0, ['sealed', 'end']])
    expect(server.tcp.state).toBe('CLOSE-WAIT')
  })

  it("refuses a key that is not the certificate's", () => {
    const credentials = authority.credentials('n2')
    credentials.own = { chain: credentials.own!.chain, key: n1.own!.key }
    expect(() => site.trust(credentials)).toThrow(/cannot use this key and certificate: .*mismatch/)
  })

  it('refuses a chain with a damaged certificate after the first', () => {
    const credentials = stranger.credentials('n2')
    const { key, chain } = credentials.own!
    credentials.own = { key, chain: `${chain}-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n` }
    expect(() => site.trust(credentials)).toThrow(/cannot use this key and certificate/)
    expect(() => site.trust(n1)).not.toThrow()
  })
})
