/** The resolver and the forwarder against a server with bad habits, in virtual time. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { FLAG, HEADER_BYTES, RCODE, TYPE } from '../../src/node/dns/constants.ts'
import { readName } from '../../src/node/dns/names-text.ts'
import { DnsQuestion } from '../../src/node/dns/question.ts'
import { parseRecords } from '../../src/node/dns/records.ts'
import { shortestTtl } from '../../src/node/dns/ttl.ts'
import { DnsWriter } from '../../src/node/dns/writer.ts'
import { u16 } from '../../src/stack/base/bytes.ts'

const ADDRESS = '10.9.8.7'
const UPSTREAM = '10.0.0.1'

const wireName = (name: string): number[] => [
  ...name.split('.').flatMap(label => [label.length, ...Buffer.from(label)]),
  0,
]
const record = (name: string, type: number, data: readonly number[]): number[] => [
  ...[...wireName(name), 0, type, 0, 1, 0, 0, 0, 60, 0, data.length, ...data],
]
const opt = (cookie: number): number[] => [
  ...[0, 0, TYPE.OPT, 4, 208, 0, 0, 0, 0, 0, 12, 0, 10, 0, 8],
  ...new Array<number>(8).fill(cookie),
]

function message(
  name: string,
  flags: number,
  sections: readonly number[][][],
  type: number = TYPE.A,
): Uint8Array {
  const writer = new DnsWriter()
  writer.question(name, type)
  writer.setU16(2, flags)
  for (const [i, count] of [1, ...sections.map(each => each.length)].entries())
    writer.setU16(4 + 2 * i, count)
  return Uint8Array.from([...writer.take(), ...sections.flat(2)])
}

let world: World
let node: Node
let upstream: Node
/** Each query that the server got. */
let asked: { name: string; hasEdns: boolean; bytes: number }[]

/** The first label of a name chooses the habit. @returns null for silence */
function reply(name: string, hasEdns: boolean, type: number): Uint8Array | null {
  const made = (rcode: number, answers: number[][] = []): Uint8Array =>
    message(name, FLAG.QR | rcode, [answers, [], hasEdns ? [opt(0xee)] : []], type)
  const address = (owner: string): number[] => record(owner, TYPE.A, [10, 9, 8, 7])
  const [habit] = name.split('.')
  if (name.endsWith('.broken')) return made(RCODE.SERVFAIL)
  if (habit === 'formerr' && hasEdns) return Uint8Array.of(0, 0, 0x80, RCODE.FORMERR, 0, 0, 0, 0, 0, 0, 0, 0)
  if (habit === 'notimp' && hasEdns) return made(RCODE.NOTIMP)
  if ((habit === 'firewall' && hasEdns) || (habit === 'lost' && asked.length === 1)) return null
  if (habit === 'cut') return made(FLAG.TC)
  if (habit === 'site') return made(RCODE.NXDOMAIN)
  if (habit === 'loop') return made(0, [record(name, TYPE.CNAME, wireName(name))])
  if (habit === 'many') return made(0, new Array<number[]>(30).fill(address(name)))
  if (habit !== 'chain') return made(0, [address(name)])
  const aliases = Array.from({ length: 20 }, (_, i) =>
    record(i === 0 ? name : `c${i}`, TYPE.CNAME, wireName(`c${i + 1}`)),
  )
  return made(0, [...aliases, address('c20')])
}

beforeEach(async () => {
  world = new World({ seed: 1 })
  const start = (name: string, address: string, more: object): Promise<Node> => {
    const links = [{ name: 'w0', driver: 'wire', wire: 'w', addresses: [`${address}/24`] }]
    return world.start(checkNodeConfig({ version: 1, name, links, ...more }))
  }
  upstream = await start('upstream', UPSTREAM, {})
  node = await start('n1', '10.0.0.2', {
    dns: { servers: [UPSTREAM], search: ['broken', 'Fine'] },
    hosts: { DB: ['10.1.1.1'], db: ['10.1.1.2'], 'a.b.site': ['10.1.1.3'] },
    services: { dns: { domain: 'home.arpa', forward: [UPSTREAM] } },
  })
  asked = []
  const server = upstream.network.openDatagrams({ family: 4, port: 53 })
  server.onDatagram = ({ data, from, port }) => {
    const question = new DnsQuestion()
    question.read(data, 0, data.length)
    const { name } = readName(data, HEADER_BYTES, 0, data.length)!
    asked.push({ name, hasEdns: question.hasEdns, bytes: data.length - question.end })
    const answer = reply(name, question.hasEdns, question.type)
    answer?.set(data.subarray(0, 2))
    if (answer !== null) void server.send(answer, { address: from, port })
  }
})
afterEach(() => world.end())

const find = (name: string): Promise<readonly string[] | null> => world.until(node.findName(name, 4))

/** Asks the node's DNS server once. */
async function dig(name: string, cookie?: number, type?: number): Promise<Uint8Array> {
  const client = upstream.network.openDatagrams({ family: 4 })
  const answer = new Promise<Uint8Array>(resolve => {
    client.onDatagram = ({ data }) => resolve(Uint8Array.from(data))
  })
  const query = message(name, FLAG.RD, [[], [], cookie === undefined ? [] : [opt(cookie)]], type)
  void client.send(query, { address: '10.0.0.2', port: 53 })
  return world.until(answer).finally(() => client.close())
}
const outcome = (answer: Uint8Array): number[] => [answer[3]! & 15, u16(answer, 6)]

describe('naming/dns: the resolver', () => {
  it.each([
    ['formerr.x', [true, false]],
    ['notimp.x', [true, false]],
    ['firewall.x', [true, true, false]],
    ['lost.x', [true, true]],
    ['chain.x', [true]],
  ])('finds %s; its queries have EDNS: %j', async (name, edns) => {
    expect(await find(name)).toEqual([ADDRESS])
    expect(asked.map(({ hasEdns }) => hasEdns)).toEqual(edns)
  })

  it('goes on behind a search domain that fails', async () => {
    expect(await find('short')).toEqual([ADDRESS])
    expect(asked.at(-1)!.name).toBe('short.fine')
  })

  it('RFC 2181 §9: a truncated answer is no proof that the name is missing; a loop of aliases ends', async () => {
    expect([await find('cut.x.'), await find('loop.x.')]).toEqual([null, []])
  })

  it('RFC 4343: finds hosts in any spelling', async () => {
    for (const name of ['db', 'Db', 'DB.']) expect(await find(name)).toEqual(['10.1.1.1', '10.1.1.2'])
    expect([await find('LocalHost'), asked]).toEqual([['127.0.0.1'], []])
  })
})

describe('naming/dns: the server', () => {
  it.each(['lost.x', 'formerr.x'])('forwards %s until it has the answer', async name => {
    expect(outcome(await dig(name, 1))).toEqual([RCODE.NOERROR, 1])
  })

  it('RFC 6891 §6.1.1: options of EDNS stay on their hop, and do not defeat the cache', async () => {
    const answers = [await dig('good.x', 1), await dig('GOOD.x', 2), await dig('good.x')]
    expect(asked).toEqual([{ name: 'good.x', hasEdns: true, bytes: 11 }])
    const optBytes = (answer: Uint8Array): number[] =>
      parseRecords(answer)!.flatMap(({ type, start, end }) => (type === TYPE.OPT ? [end - start] : []))
    expect(answers.map(optBytes)).toEqual([[11], [11], []])
  })

  it('truncates for a client without EDNS, and keeps types apart that differ as letters do', async () => {
    expect(outcome(await dig('many.x', 1))).toEqual([RCODE.NOERROR, 30])
    expect(u16(await dig('many.x'), 2) & FLAG.TC).toBe(FLAG.TC)
    for (const type of [65, 97]) await dig('good.x', 1, type)
    expect(asked.filter(({ name }) => name === 'good.x')).toHaveLength(2)
  })

  it.each([
    ['db.home.arpa', RCODE.NOERROR, 2],
    ['b.site.home.arpa', RCODE.NOERROR, 0],
    ['site.home.arpa', RCODE.NOERROR, 0],
    ['_dns-sd._udp.home.arpa', RCODE.NOERROR, 0],
    ['site', RCODE.NOERROR, 0],
    ['c.site.home.arpa', RCODE.NXDOMAIN, 0],
    ['site.x', RCODE.NXDOMAIN, 0],
  ])('RFC 8020: %s has the code %i and %i records', async (name, rcode, records) => {
    expect(outcome(await dig(name))).toEqual([rcode, records])
  })

  it('RFC 2308 §5: a negative answer is cached for the minimum of its SOA record, and not without one', () => {
    const soa = record('x', TYPE.SOA, [0, 0, ...new Array<number>(19).fill(0), 7])
    const alias = record('a.x', TYPE.CNAME, wireName('b.x'))
    expect(shortestTtl(message('a.x', RCODE.NXDOMAIN, [[], [soa], []]))).toBe(7)
    expect(shortestTtl(message('a.x', RCODE.NXDOMAIN, [[alias], [], []]))).toBe(0)
    // Too short for its numbers: its last four bytes would be part of its header.
    expect(shortestTtl(message('a.x', RCODE.NXDOMAIN, [[], [record('x', TYPE.SOA, [0, 0, 0, 7])], []]))).toBe(
      0,
    )
  })
})
