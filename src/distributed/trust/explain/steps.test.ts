/** Messages that few peers send. tls-explain.test.ts has real handshakes. */
import { X509Certificate } from 'node:crypto'
import zlib from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { TestAuthority } from '../../../../test/support/trust.ts'
import { tlsMessages } from './records.ts'
import { describeHandshake } from './steps.ts'

type Compress = (bytes: Buffer) => Buffer

function number(bytes: number, value: number): Buffer {
  const field = Buffer.alloc(bytes)
  field.writeUIntBE(value, 0, bytes)
  return field
}

function vector(lengthBytes: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts)
  return Buffer.concat([number(lengthBytes, content.length), content])
}

const record = (type: number, ...parts: Buffer[]): Buffer =>
  Buffer.concat([Buffer.from([22, 3, 3]), vector(2, number(1, type), vector(3, ...parts))])

const serverHello = (group: number): Buffer =>
  record(
    2,
    Buffer.alloc(38),
    vector(2, number(2, 43), vector(2, number(2, 0x304)), number(2, 51), vector(2, number(2, group))),
  )

function storyOf(...records: Buffer[]) {
  return describeHandshake(tlsMessages([{ from: 'server', bytes: Buffer.concat(records) }], []))
}

const { raw } = new X509Certificate(new TestAuthority().issue('n1').chain)
const CERTIFICATE = Buffer.concat([vector(1), vector(3, vector(3, raw), vector(2))])

const compressed = (algorithm: number, bytes: Buffer, length = CERTIFICATE.length) =>
  storyOf(serverHello(29), record(25, number(2, algorithm), number(3, length), vector(3, bytes)))

describe('a compressed certificate', () => {
  const algorithms: [string, number, Compress][] = [
    ['zlib', 1, zlib.deflateSync],
    ['brotli', 2, zlib.brotliCompressSync],
    ['zstd', 3, zlib.zstdCompressSync],
  ]

  it.for(algorithms)('is read with %s', ([name, id, compress]) => {
    const { steps, chains } = compressed(id, compress(CERTIFICATE))
    expect(chains.server.map(({ der }) => Buffer.from(der))).toEqual([raw])
    expect(steps[1]).toMatchObject({
      message: 'CompressedCertificate',
      text: expect.stringMatching(`^Shows the certificate of "n1".* compressed with ${name}`),
    })
  })

  const packed = zlib.deflateSync(CERTIFICATE)
  it.each([
    ['an unknown algorithm', 9, packed, CERTIFICATE.length],
    ['damaged bytes', 1, packed.subarray(0, 50), CERTIFICATE.length],
    ['more bytes than it declares', 1, packed, CERTIFICATE.length - 1],
    ['fewer bytes than it declares', 1, packed, CERTIFICATE.length + 1],
  ])('is reported as unreadable with %s', (_, id, bytes, length) => {
    const { steps, chains } = compressed(id, bytes, length)
    expect([chains.server, steps[1]?.text]).toEqual([[], expect.stringMatching('cannot be unpacked')])
  })
})

it('a ClientHello names each of its keys', () => {
  const shares = [4588, 29].flatMap(group => [number(2, group), vector(2, Buffer.alloc(8))])
  const hello = record(1, Buffer.alloc(38), vector(2, number(2, 51), vector(2, vector(2, ...shares))))
  expect(storyOf(hello).steps[0]?.text).toMatch(/new X25519MLKEM768 key.* new X25519 key/)
})

it.each([
  [256, 'ffdhe2048', 'the public half of its own'],
  [4589, 'SecP384r1MLKEM1024', 'holds a new secret'],
])('a ServerHello of group %i is one of %s', (id, name, text) => {
  expect(storyOf(serverHello(id))).toMatchObject({
    group: name,
    steps: [{ text: expect.stringMatching(text) }],
  })
})
