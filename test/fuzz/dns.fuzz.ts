/** DNS: queries that reach the server, and answers that reach the resolver and the forwarder. */
import { isIP } from 'node:net'
import { Zone } from '../../src/features/naming/service/dns/zone.ts'
import type { Instance } from '../../src/features/naming/service/instance.ts'
import { DnsAnswers } from '../../src/node/dns/answers.ts'
import { FLAG, TYPE, UDP_BYTES } from '../../src/node/dns/constants.ts'
import { withOpt, withoutOpt } from '../../src/node/dns/edns.ts'
import { addressesIn } from '../../src/node/dns/queries.ts'
import { parseRecords } from '../../src/node/dns/records.ts'
import { aged, shortestTtl } from '../../src/node/dns/ttl.ts'
import { DnsWriter } from '../../src/node/dns/writer.ts'
import { u16 } from '../../src/stack/base/bytes.ts'
import { assert } from '../../src/stack/base/errors.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import type { FuzzTarget } from './target.ts'

const instances = Array.from(
  { length: 40 },
  (_, i): Instance => ({
    ...{
      service: 'web',
      name: `s${i}`,
      addresses: [`10.0.0.${i + 1}`, `fd00::${i + 1}`],
      port: 80,
      protocol: 'tcp',
    },
    ...{ number: 1n, weight: 1, priority: 0, health: 'well', text: { a: 'b' } },
  }),
)
const zone = new Zone({
  ...{ domain: 'lan', ttl: 5, names: { isValid: true, services: new Map([['web', instances]]) } },
  ...{ hosts: () => ({ n1: ['10.77.1.2'], 'a.b.test': ['fd77::2'] }), addresses: () => ['10.0.0.53'] },
})
const answers = new DnsAnswers(zone, new Arena({ sizeBytes: 2 ** 20 }), false)
const UNTOUCHED = 0xa5

function query(input: Uint8Array): string {
  const into = new Uint8Array(UDP_BYTES + 1).fill(UNTOUCHED)
  const length = answers.answer(input, 0, input.length, into, 0, UDP_BYTES)
  if (length <= 0) return 'dropped'
  const answer = into.slice(0, length)
  assert(
    length <= Math.min(UDP_BYTES, answers.question.udpBytes),
    'an answer is longer than its client takes',
  )
  assert(
    into.subarray(length).every(byte => byte === UNTOUCHED),
    'bytes are written behind the answer',
  )
  assert(u16(answer, 0) === u16(input, 0) && (u16(answer, 2) & FLAG.QR) !== 0, 'this answers no query')
  if (u16(answer, 4) === 1) {
    const records = parseRecords(answer)
    assert(records !== null && (records.at(-1)?.end ?? length) === length, 'the answer is malformed')
  }
  return `${u16(answer, 2)} ${u16(answer, 6)} ${u16(answer, 8)} ${u16(answer, 10)}`
}

function answer(input: Uint8Array): string {
  const bare = withoutOpt(input)
  if (bare === null) return 'malformed'
  assert(parseRecords(bare)?.every(({ type }) => type !== TYPE.OPT) === true, 'an OPT record is left')
  assert(parseRecords(withOpt(bare, false))?.at(-1)?.type === TYPE.OPT, 'our own OPT record is not found')
  const seconds = shortestTtl(bare)
  assert(seconds >= 0 && seconds <= 3_600, 'an answer is cached for too long')
  assert(shortestTtl(aged(bare, 1)) <= seconds, 'an answer gets younger')
  const found = (
    [
      [TYPE.A, 4],
      [TYPE.AAAA, 6],
    ] as const
  ).map(([type, family]) => {
    const addresses = addressesIn(bare, 'a.test', type)
    assert(
      addresses.every(address => isIP(address) === family),
      'an address has the wrong family',
    )
    return addresses.length
  })
  return `${found} ${Math.sign(seconds)} ${bare[3]! & 15}`
}

function queryFor(name: string, type: number): Uint8Array {
  const writer = new DnsWriter()
  writer.question(name, type)
  writer.setU16(4, 1)
  return writer.take()
}

/** @param counts - of answers and authority @param records - owner's offset, type and data */
function answerWith(
  rcode: number,
  counts: readonly [number, number],
  ...records: [number, number, number[]][]
): Uint8Array {
  const message = Uint8Array.of(
    ...queryFor('a.test', TYPE.A),
    ...records.flatMap(([owner, type, data]) => [
      0xc0,
      owner,
      0,
      type,
      0,
      1,
      0,
      0,
      0,
      60,
      0,
      data.length,
      ...data,
    ]),
  )
  message.set([FLAG.QR >> 8, rcode, 0, 1, 0, counts[0], 0, counts[1]], 2)
  return message
}

const QUERIES = [
  ...[TYPE.A, TYPE.AAAA, TYPE.SRV, TYPE.TXT].map(type => queryFor('Web.lan', type)),
  ...[queryFor('_web._tcp.lan', TYPE.SRV), queryFor('s1.web.lan', TYPE.A), queryFor('lan', TYPE.SOA)],
  ...[queryFor('2.1.77.10.in-addr.arpa', TYPE.PTR), queryFor('b.test', TYPE.A)],
]
const ANSWERS = [
  answerWith(0, [2, 0], [12, TYPE.CNAME, [1, 98, 0xc0, 14]], [36, TYPE.A, [10, 0, 0, 1]]),
  answerWith(0, [1, 0], [12, TYPE.AAAA, [0xfd, ...new Uint8Array(14), 1]]),
  answerWith(3, [0, 1], [14, TYPE.SOA, [0, 0, ...new Uint8Array(19), 30]]),
]
const alsoWithOpt = (messages: readonly Uint8Array[]): Uint8Array[] =>
  messages.flatMap(one => [one, withOpt(one, false)])

export const targets: readonly FuzzTarget[] = [
  { name: 'dns-query', seeds: alsoWithOpt(QUERIES), run: query },
  { name: 'dns-answer', seeds: alsoWithOpt(ANSWERS), run: answer },
]
