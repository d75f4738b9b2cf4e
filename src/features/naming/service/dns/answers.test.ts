// @module-tag long
import { describe, expect, it } from 'vitest'
import { DnsAnswers, DROP, FORWARD } from '../../../../node/dns/answers.ts'
import { FLAG, HEADER_BYTES, RCODE, TYPE } from '../../../../node/dns/constants.ts'
import { readName } from '../../../../node/dns/names-text.ts'
import { skipName } from '../../../../node/dns/question.ts'
import { DnsWriter } from '../../../../node/dns/writer.ts'
import { u16 } from '../../../../stack/base/bytes.ts'
import { Prng } from '../../../../stack/base/prng.ts'
import { Arena } from '../../../../stack/streams/mblk/arena.ts'
import type { Instance } from '../instance.ts'
import { Zone } from './zone.ts'

const instance = (name: string, more: Partial<Instance> = {}): Instance => ({
  ...{ service: 'web', name, addresses: [`10.0.0.${name.slice(1)}`], port: 80, protocol: 'tcp', number: 1n },
  ...{ weight: 1, priority: 0, health: 'well', text: {}, ...more },
})

function server(instances: readonly Instance[], forwards = false) {
  const names = { isValid: true, services: new Map([['web', instances]]) }
  const hosts = { n1: ['10.77.1.2', 'fd77:1::2'] }
  const zone = new Zone({ domain: 'lan', ttl: 5, names, hosts: () => hosts, addresses: () => ['10.0.0.53'] })
  const answers = new DnsAnswers(zone, new Arena({ sizeBytes: 2 ** 20 }), forwards)
  const ask = (query: Uint8Array, isStream = false): Reply | number => {
    const into = new Uint8Array(70_000)
    const length = answers.answer(query, 0, query.length, into, 0, isStream ? 65_535 : 1_232, isStream)
    return length > 0 ? read(into.slice(0, length)) : length
  }
  return { answers, names, ask, find: (name: string, type: number) => ask(query(name, type)) as Reply }
}

function query(name: string, type: number, edns?: { bytes?: number; version?: number }): Uint8Array {
  const writer = new DnsWriter()
  writer.question(name, type)
  if (edns !== undefined) {
    writer.u8(0)
    writer.u16(TYPE.OPT)
    writer.u16(edns.bytes ?? 1_232)
    writer.u32((edns.version ?? 0) << 16)
    writer.u16(0)
    writer.setU16(10, 1)
  }
  writer.setU16(0, 0x1234)
  writer.setU16(2, FLAG.RD)
  writer.setU16(4, 1)
  return writer.take()
}

interface Reply {
  /** With the bits that EDNS adds. */
  readonly rcode: number
  readonly flags: number
  readonly bytes: number
  /** Name, type and data of each record, by section. */
  readonly sections: readonly (readonly string[])[]
}

function read(bytes: Uint8Array): Reply {
  let extended = 0
  let at = u16(bytes, 4) === 0 ? HEADER_BYTES : skipName(bytes, HEADER_BYTES, bytes.length) + 4
  const sections = [6, 8, 10].map(index =>
    Array.from({ length: u16(bytes, index) }, () => {
      const { name, next } = readName(bytes, at, 0, bytes.length)!
      const size = u16(bytes, next + 8)
      if (u16(bytes, next) === TYPE.OPT) extended = bytes[next + 4]!
      at = next + 10 + size
      const data = bytes.slice(next + 10, at)
      return `${name} ${u16(bytes, next)} ${u16(bytes, next) === TYPE.A ? data.join('.') : data.length}`
    }),
  )
  expect(at).toBe(bytes.length)
  expect(u16(bytes, 0)).toBe(0x1234)
  const flags = u16(bytes, 2)
  return { rcode: (extended << 4) | (flags & 15), flags, bytes: bytes.length, sections }
}

describe('naming/dns/answers', () => {
  it('addresses of a service begin with another one each time', () => {
    const { find } = server([instance('w1'), instance('w2'), instance('w3')])
    const firsts = Array.from({ length: 4 }, () => find('web.lan', TYPE.A).sections[0])
    expect(firsts[0]).toEqual(['web.lan 1 10.0.0.1', 'web.lan 1 10.0.0.2', 'web.lan 1 10.0.0.3'])
    expect(firsts[1]).toEqual(['web.lan 1 10.0.0.2', 'web.lan 1 10.0.0.3', 'web.lan 1 10.0.0.1'])
    expect(firsts[3]).toEqual(firsts[0])
  })

  it.each([
    ['who is well', [instance('w1', { health: 'ill' }), instance('w2')], '2'],
    [
      'who is ill if nobody is well',
      [instance('w1', { health: 'ill' }), instance('w2', { health: 'leaving' })],
      '1',
    ],
    ['the first priority', [instance('w1'), instance('w2', { priority: 1 })], '1'],
    [
      'the next priority if the first is ill',
      [instance('w1', { health: 'ill' }), instance('w2', { priority: 1 })],
      '2',
    ],
    [
      'a spare one if there is no other',
      [instance('w1', { weight: 0 }), instance('w2', { health: 'ill' })],
      '1',
    ],
  ])('only %s', (_, instances, last) => {
    expect(server(instances).find('web.lan', TYPE.A).sections[0]).toEqual([`web.lan 1 10.0.0.${last}`])
  })

  it('RFC 2782: SRV has the addresses behind it; PTR and TXT for those that browse', () => {
    const { find } = server([instance('w1', { text: { path: '/' } })])
    expect(find('_web._tcp.lan', TYPE.SRV).sections).toEqual([
      ['_web._tcp.lan 33 18'],
      [],
      ['w1.web.lan 1 10.0.0.1'],
    ])
    expect(find('_web._tcp.lan', TYPE.PTR).sections[0]).toEqual(['_web._tcp.lan 12 5'])
    expect(find('w1._web._tcp.lan', TYPE.TXT).sections[0]).toEqual(['w1._web._tcp.lan 16 7'])
    expect(find('1.0.0.10.in-addr.arpa', TYPE.PTR).sections[0]).toEqual(['1.0.0.10.in-addr.arpa 12 12'])
  })

  it('RFC 6763 §9: the kinds of services, for those that browse', () => {
    const { find } = server([instance('w1'), instance('w2'), instance('w3', { protocol: 'udp' })])
    expect(find('_services._dns-sd._udp.lan', TYPE.PTR).sections[0]).toHaveLength(2)
  })

  it('RFC 1035 §2.3.4: a service whose name is too long for DNS is left out, and all others are there', () => {
    const { find, names } = server([instance('w1')])
    const long = 'a'.repeat(63)
    names.services.set(long, [instance('w2', { service: long })])
    names.services.set('db', [instance('w3', { service: 'db' })])
    const kinds = '_services._dns-sd._udp.lan'
    // The second name points into the first one.
    expect(find(kinds, TYPE.PTR).sections).toEqual([[`${kinds} 12 12`, `${kinds} 12 6`], [], []])
    expect(find(`${long}.lan`, TYPE.A).sections[0]).toEqual([`${long}.lan 1 10.0.0.2`])
    const alone = server([])
    alone.names.services.set(long, [instance('w2', { service: long })])
    expect(alone.find(kinds, TYPE.PTR).sections).toEqual([[], ['lan 6 38'], []])
  })

  it('RFC 2181 §5: what two instances share comes once', () => {
    const { find } = server([instance('w1'), instance('w2', { addresses: ['10.0.0.1'], port: 81 })])
    expect(find('web.lan', TYPE.A).sections[0]).toEqual(['web.lan 1 10.0.0.1'])
    expect(find('web.lan', TYPE.TXT).sections[0]).toEqual(['web.lan 16 1'])
    expect(find('web.lan', TYPE.SRV).sections[0]).toHaveLength(2)
  })

  it('RFC 5936: nobody gets the whole zone', () => {
    expect(server([]).find('lan', TYPE.AXFR).rcode).toBe(RCODE.REFUSED)
    expect((server([], true).ask(query('example.org', TYPE.IXFR)) as Reply).rcode).toBe(RCODE.REFUSED)
  })

  it('hosts of the node, with and without the domain', () => {
    const { find } = server([])
    expect(find('n1', TYPE.A).sections[0]).toEqual(['n1 1 10.77.1.2'])
    expect(find('N1.LAN', TYPE.AAAA).sections[0]).toEqual(['n1.lan 28 16'])
  })

  it('RFC 2308: what is not there, and what has no such record, comes with the SOA', () => {
    const { find } = server([instance('w1')])
    expect(find('no.lan', TYPE.A)).toMatchObject({ rcode: RCODE.NXDOMAIN, sections: [[], ['lan 6 38'], []] })
    expect(find('web.lan', TYPE.AAAA)).toMatchObject({ rcode: 0, sections: [[], ['lan 6 38'], []] })
    expect(find('a b\\.lan', TYPE.A).rcode).toBe(RCODE.NXDOMAIN)
  })

  it('RFC 8482: who asks for everything gets one record', () => {
    expect(server([instance('w1')]).find('web.lan', TYPE.ANY).sections[0]).toEqual(['web.lan 13 9'])
  })

  it('others are asked what is not here, or nobody', () => {
    expect(server([]).find('example.org', TYPE.A).rcode).toBe(RCODE.REFUSED)
    expect(server([], true).ask(query('example.org', TYPE.A))).toBe(FORWARD)
  })

  it('services are unknown while their store does not answer; hosts are not', () => {
    const { find, names } = server([instance('w1')])
    expect(find('web.lan', TYPE.A).rcode).toBe(0)
    names.isValid = false
    expect([find('web.lan', TYPE.A).rcode, find('n1.lan', TYPE.A).rcode]).toEqual([RCODE.SERVFAIL, 0])
  })

  it('RFC 6891: the size that the asker takes, and versions that nobody knows', () => {
    const many = Array.from({ length: 60 }, (_, at) => instance(`w${at + 1}`))
    const { ask } = server(many)
    const cut = ask(query('web.lan', TYPE.A)) as Reply
    expect([cut.flags & FLAG.TC, cut.sections]).toEqual([FLAG.TC, [[], [], []]])
    const whole = ask(query('web.lan', TYPE.A, { bytes: 4_096 })) as Reply
    expect([whole.flags & FLAG.TC, whole.sections[0]!.length, whole.sections[2]]).toEqual([0, 60, [' 41 0']])
    expect(ask(query('_web._tcp.lan', TYPE.SRV), true)).toMatchObject({ flags: FLAG.QR | FLAG.AA | FLAG.RD })
    const unknown = ask(query('web.lan', TYPE.A, { version: 1 })) as Reply
    expect([unknown.rcode, unknown.sections]).toEqual([RCODE.BADVERS, [[], [], [' 41 0']]])
  })

  it('a service with more instances than a message has room for: the first ones', () => {
    const far = Array.from({ length: 5_000 }, (_, at) => {
      const addresses = [`10.1.${at >> 8}.${at & 255}`]
      return instance(`w${at}`, { addresses, priority: at < 4_000 ? 0 : 1 })
    })
    const { ask } = server(far)
    for (const type of [TYPE.SRV, TYPE.PTR]) {
      const { rcode, bytes, sections } = ask(query('_web._tcp.lan', type, {}), true) as Reply
      expect([rcode, sections[0]!.length > 1_000, bytes > 65_400]).toEqual([0, true, true])
    }
    const heavy = instance('with-most', { addresses: ['10.0.0.1'], weight: 2 })
    const [first] = (server([...far, heavy]).ask(query('_web._tcp.lan', TYPE.SRV), true) as Reply)
      .sections[0]!
    expect(first).toBe(`_web._tcp.lan ${TYPE.SRV} ${6 + 'with-most.web.lan'.length + 2}`)
    const everybody = server(far.map(each => ({ ...each, priority: 0 })))
    const seen = [1, 2].map(() => (everybody.ask(query('web.lan', TYPE.A, {}), true) as Reply).sections[0]!)
    expect([seen[0]!.length, seen[0]![0], seen[1]![0]]).toEqual([
      4_093,
      'web.lan 1 10.1.0.0',
      'web.lan 1 10.1.0.1',
    ])
    expect([...seen[1]!].sort()).toEqual([...seen[0]!].sort())
  })

  it('answers, damaged queries and noise get no answer, or one that says so', () => {
    const { ask, answers } = server([instance('w1')])
    const good = query('web.lan', TYPE.A, {})
    const changed = (at: number, ...bytes: number[]): Uint8Array => {
      const made = good.slice()
      made.set(bytes, at)
      return made
    }
    expect(ask(changed(2, 0x80))).toBe(DROP)
    expect(ask(good.subarray(0, 11))).toBe(DROP)
    expect(ask(changed(2, 0x28))).toMatchObject({ rcode: RCODE.NOTIMP })
    // A name that points to itself.
    expect(ask(changed(12, 0xc0, 12))).toMatchObject({ rcode: RCODE.FORMERR })
    expect(ask(changed(4, 0, 2))).toMatchObject({ rcode: RCODE.FORMERR })
    expect(ask(changed(10, 0xff, 0xff))).toMatchObject({ rcode: RCODE.FORMERR })
    const random = new Prng(1)
    const into = new Uint8Array(2_000)
    for (let i = 0; i < 20_000; i++) {
      const noise = good.slice(0, 12 + random.below(good.length - 11))
      for (let n = random.below(5); n > 0; n--) noise[random.below(noise.length)] = random.below(256)
      const length = answers.answer(noise, 0, noise.length, into, 0, 1_232)
      expect(length === DROP || length === FORWARD || (length >= HEADER_BYTES && length <= 1_232)).toBe(true)
    }
  })
})
