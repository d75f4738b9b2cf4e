/** A client of TLS 1.2 that asks for a new handshake again and again, and reads none of the refusals. */
import { createCipheriv, createHmac } from 'node:crypto'
import { Duplex } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { connect } from 'node:tls'
import { expect, it } from 'vitest'
import { ENGINES, type RecordedEnd, TlsSite } from '../../../../test/support/tls-pair.ts'
import { TestAuthority } from '../../../../test/support/trust.ts'

const authority = new TestAuthority()
const randomOf = (hello: Buffer): Buffer => hello.subarray(11, 43)

/** Does the handshake with Node's client. @returns the key block (RFC 5246 §6.3) */
async function shakeHands(site: TlsSite, client: RecordedEnd): Promise<Buffer> {
  const sent: Buffer[] = []
  const carrier = new Duplex({
    read() {},
    write(chunk, _, done) {
      sent.push(chunk)
      client.send(chunk)
      done()
    },
  })
  const ciphers = 'ECDHE-ECDSA-AES128-GCM-SHA256'
  const socket = connect({ socket: carrier, maxVersion: 'TLSv1.2', ciphers, rejectUnauthorized: false })
  let master = Buffer.alloc(0)
  let isSecure = false
  socket.on('keylog', line => (master = Buffer.from(String(line).trim().split(' ')[2]!, 'hex')))
  socket.on('secureConnect', () => (isSecure = true))
  for (let read = 0, turns = 0; !isSecure && turns < 100; turns++) {
    await setImmediate()
    site.run(10)
    carrier.push(client.received.subarray(read))
    read = client.received.length
  }
  socket.destroy()
  const seed = Buffer.concat([Buffer.from('key expansion'), randomOf(client.received), randomOf(sent[0]!)])
  const mac = (...parts: Buffer[]) => createHmac('sha256', master).update(Buffer.concat(parts)).digest()
  return Buffer.concat([mac(mac(seed), seed), mac(mac(mac(seed)), seed)])
}

/** An empty ClientHello, as an encrypted record (RFC 5288 §3). */
function helloRecord(keys: Buffer, number: number): Buffer {
  const sequence = Buffer.alloc(8)
  sequence.writeUInt32BE(number, 4)
  const nonce = Buffer.concat([keys.subarray(32, 36), sequence])
  const cipher = createCipheriv('aes-128-gcm', keys.subarray(0, 16), nonce)
  cipher.setAAD(Buffer.concat([sequence, Buffer.of(22, 3, 3, 0, 4)]))
  const sealed = [cipher.update(Buffer.of(1, 0, 0, 0)), cipher.final(), cipher.getAuthTag()]
  return Buffer.concat([Buffer.of(22, 3, 3, 0, 28), sequence, ...sealed])
}

it.each(ENGINES)('is cut off before the refusals pile up, with the engine %s', async engine => {
  const site = new TlsSite(engine)
  const serving = site.trust(authority.credentials('n1'))
  const { client, server } = site.pair(null, serving, { server: { allowsAnonymous: true } })
  const keys = await shakeHands(site, client)
  expect(server.events).toEqual(['sealed'])
  client.tcp.onReadable = null
  for (let first = 1; first < 100 && server.error === null; first += 10) {
    client.send(Buffer.concat(Array.from({ length: 10 }, (_, at) => helloRecord(keys, first + at))))
    site.run()
  }
  expect(server.error?.message).toMatch(/new handshake/)
  expect(serving.counters['protocol-errors']).toBe(1)
  site.finish()
})
