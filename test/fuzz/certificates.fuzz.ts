/** Certificates, requests, revocation lists, keys and PEM; recorded handshakes; packets for the module "integrity". */

import { deflateSync } from 'node:zlib'
import { certificatesPem, parseCertificates } from '../../src/distributed/trust/certificates/certificate.ts'
import { HeldCredentials } from '../../src/distributed/trust/certificates/held-credentials.ts'
import { keyPem, parseKey } from '../../src/distributed/trust/certificates/keys.ts'
import { makeRequest, parseRequest } from '../../src/distributed/trust/certificates/request.ts'
import { parseRevocationList } from '../../src/distributed/trust/certificates/revocation-list.ts'
import { tlsMessages } from '../../src/distributed/trust/explain/records.ts'
import { describeHandshake } from '../../src/distributed/trust/explain/steps.ts'
import { integrityModule } from '../../src/distributed/trust/integrity/integrity.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { ManualClock } from '../../src/stack/base/time.ts'
import { CheckedRuntime } from '../../src/stack/checks/runtime.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../src/stack/streams/mblk/message.ts'
import { messageFrom, readMessage } from '../../src/stack/streams/mblk/pullup.ts'
import { TestAuthority } from '../support/trust.ts'
import type { FuzzTarget } from './target.ts'

const wallMs = (): number => Date.UTC(2031, 0, 1)
const ca = new TestAuthority(wallMs)
/** A new one for each input: after many refusals, it would stop decoding. */
const verifier = () => new HeldCredentials({ roots: ca.root.chain, wallMs })
const { key, chain } = ca.holder('n2', { names: ['n2.lab', '10.0.0.2', 'fd00::2'], groups: ['web'] })
const [leaf, authority] = [chain[0]!, chain[1]!]
const request = makeRequest(key, 'n2', ['n2.lab', '10.0.0.2'])
const list = ca.revoke(ca.issue('n3'))

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

/** The only permitted failure is a StackError with a hint. */
function outcome(step: () => unknown): string {
  try {
    step()
    return 'accepted'
  } catch (error) {
    if (!(error instanceof StackError) || error.hint === undefined) throw error
    return error.hint.slice(0, 40) + (/: (it|its|other) \w+ \w+/.exec(error.message)?.[0] ?? '')
  }
}

/** The first byte chooses the parser, so that one target's time covers all. */
const PARSERS: readonly ((bytes: Uint8Array) => unknown)[] = [
  bytes => {
    verifier().verify([bytes, authority.der], 'server', 'n2')
    const { signed } = parseCertificates(bytes)[0]!
    assert(isSame(signed.bytes, leaf.signed.bytes), 'a changed certificate is accepted')
  },
  bytes => verifier().verify([leaf.der, bytes], 'client'),
  bytes => assert(parseRequest(bytes).dnsNames.join() === 'n2.lab', 'a changed request is accepted'),
  bytes => verifier().replaceRevocations(parseRevocationList(bytes), [authority]),
  bytes => parseCertificates(Buffer.from(bytes).toString()),
  bytes => parseKey(Buffer.from(bytes).toString()),
]
const DOCUMENTS = [
  leaf.der,
  authority.der,
  request,
  list,
  Buffer.from(certificatesPem(chain)),
  Buffer.from(keyPem(key)),
]

function vector(lengthBytes: number, ...parts: Uint8Array[]): Buffer {
  const all = Buffer.concat([Buffer.alloc(lengthBytes), ...parts])
  all.writeUIntBE(all.length - lengthBytes, 0, lengthBytes)
  return all
}
const hex = (text: string): Buffer => Buffer.from(text, 'hex')
const record = (type: string, ...body: Uint8Array[]): Buffer =>
  Buffer.concat([hex('160303'), vector(2, hex(type), vector(3, ...body))])
const HELLO = Buffer.concat([hex('0303'), Buffer.alloc(33)])
const CHAIN = vector(3, vector(3, leaf.der))
const HANDSHAKES = [
  record(
    '01',
    HELLO,
    hex('000213010100'),
    vector(2, hex('001000050003026832'), hex('0000000700050000026e31')),
  ),
  Buffer.concat([
    record('02', HELLO, hex('130100'), vector(2, hex('002b00020304'), hex('00330006001d00020102'))),
    hex('170303'),
    vector(2, Buffer.alloc(30)),
  ]),
  Buffer.concat([
    record('0b', vector(3, vector(3, leaf.der))),
    record('0c', hex('03001d')),
    hex('15030300020228'),
  ]),
  record('19', hex('0001'), vector(3, CHAIN).subarray(0, 3), vector(3, deflateSync(CHAIN))),
]
const KEY_LOG = [`SERVER_HANDSHAKE_TRAFFIC_SECRET 00 ${'ab'.repeat(32)}`]

const arena = new Arena({ sizeBytes: 8 * 2 ** 20 })
const runtime = new CheckedRuntime({
  arena,
  clock: new ManualClock(),
  random: new Prng(1),
  identity: new Prng(2),
  wallMs: () => 1,
})
const integrityEnd = () =>
  integrityModule.open({ stream: { runtime, driver: { name: 'wire' } } } as never, {
    secret: 'only for fuzzing',
  })

function through(bytes: Uint8Array, step: (mp: Mblk) => Mblk | null): Uint8Array | null {
  const mp = step(messageFrom(arena, bytes, 0, bytes.length, 'stack')!)
  if (mp === null) return null
  const result = new Uint8Array(messageBytes(mp))
  readMessage(mp, 0, result, 0, result.length, 'stack')
  freemsg(mp)
  return result
}

const PACKET = hex('4500001900002001401100000a0000010a00000268656c6c6f')
const WRAPPED = through(PACKET, mp => integrityEnd().protect(mp))!

export const targets: readonly FuzzTarget[] = [
  {
    name: 'certificates',
    seeds: DOCUMENTS.map((bytes, at) => Uint8Array.from([at, ...bytes])),
    run: input => outcome(() => PARSERS[(input[0] ?? 0) % PARSERS.length]!(input.subarray(1))),
  },
  {
    name: 'tls-explain',
    seeds: HANDSHAKES.map(bytes => Uint8Array.from(bytes)),
    run: input => {
      const { steps } = describeHandshake(
        tlsMessages([{ from: 'server', bytes: Buffer.from(input) }], KEY_LOG),
      )
      assert(!steps.some(({ text }) => /\p{Cc}/u.test(text)), 'a control character would reach the terminal')
      return steps
        .slice(0, 2)
        .map(({ message }) => message.replace(/\d+/, ''))
        .join()
    },
  },
  {
    name: 'integrity',
    seeds: [WRAPPED, Uint8Array.from(PACKET)],
    run: input => {
      const inner = through(input, mp => integrityEnd().verify(mp))
      assert(inner === null || isSame(inner, PACKET), 'a changed packet is accepted')
      const wrapped = through(input, mp => integrityEnd().protect(mp))
      assert(
        wrapped === null || isSame(through(wrapped, mp => integrityEnd().verify(mp))!, input),
        'a packet is damaged',
      )
      assert(arena.state().blocksInUse === 0, 'a block is not freed')
      return `${inner === null} ${wrapped === null}`
    },
  },
]
