/**
 * Drawn packets go through the setters of putnext/packet. Each must equal a packet that is built with the new values,
 * and tshark must read those values and right checksums.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { Prng } from '../../src/stack/base/prng.ts'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import { insertBetween, makeRig } from '../../src/stack/checks/testing/probe.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import {
  buildFragments,
  buildMessage,
  buildPacket,
  definePacketModule,
  Packet,
  type PacketSpec,
  pushVlan,
  setTcpOption,
  splitPacket,
} from '../../src/stack/packet/index.ts'
import { dupmsg, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import { drawEdits, drawIp, drawPacket, familyOf, pick } from '../support/inet/drawn-edits.ts'
import { pcap } from '../support/pcap.ts'

const PACKETS = 10_000
const KINDS = ['tcp', 'tcp', 'udp', 'icmp'] as const
/** A first fragment of this size has all headers, and the payload bytes that are edited. */
const MTU = 144

type Fields = Record<string, string | number | undefined>

const random = new Prng(46)
const arena = new Arena({ sizeBytes: 4 * 1024 * 1024 })
const packet = new Packet()
const used = new Set<string>()
/** Frames for tshark, each with the fields that it must read. */
const judged: { frame: Uint8Array; fields: Fields }[] = []

function same(got: Uint8Array, wanted: Uint8Array, about: unknown): void {
  if (Buffer.compare(got, wanted) !== 0) expect([...got], JSON.stringify(about)).toEqual([...wanted])
}

/** Draws calls of setters. `apply` checks their results if the packet has all its headers. */
function drawCalls(before: PacketSpec, names = /./) {
  let after = before
  const calls = Array.from({ length: 1 + random.below(6) }, () => {
    const [name, edit] = pick(
      random,
      Object.entries(drawEdits(random, after)).filter(([one]) => names.test(one)),
    )
    after = { ...after, ...edit.change }
    if (edit.change) used.add(name)
    return { name, ...edit }
  })
  const apply = (cursor: Packet, isWhole = true): void => {
    for (const call of calls) {
      if (!isWhole && /^set\d/.test(call.name)) continue
      if (call.apply(cursor) !== Boolean(call.change) && isWhole)
        throw new Error(`wrong result of ${call.name}`)
    }
  }
  return { after, apply }
}

/** Edits a chain of a drawn shape, which may be shared. @returns the packets that a device would send */
function edited(
  given: PacketSpec | Uint8Array,
  after: PacketSpec,
  wanted: Uint8Array,
  apply: (cursor: Packet) => void,
): Uint8Array[] {
  const mp = buildMessage(
    arena,
    given,
    Array.from({ length: random.below(4) }, () => random.below(120)),
  )
  const original = flat(mp)
  const shared = random.below(2) === 0 ? dupmsg(mp) : null
  const framed = after.ethernet !== undefined
  if (packet.open(mp, framed) !== null) throw new Error(`${packet.fault} in ${JSON.stringify(given)}`)
  apply(packet)
  same(flat(packet.message!), wanted, after)
  const parts: Uint8Array[] = []
  const isSplit = splitPacket(packet, part => {
    packet.open(part, framed)
    packet.finishChecksum()
    parts.push(flat(packet.message!))
    freemsg(packet.take()!)
  })
  if (!isSplit) throw new Error(`dropped as ${packet.dropped}`)
  if (shared === null) return parts
  same(flat(shared), original, 'bytes of the other holder')
  freemsg(shared)
  return parts
}

function ipFields(spec: PacketSpec): Fields {
  const { source, destination, hopLimit, trafficClass, ethernet } = spec
  const link = {
    'eth.src': ethernet?.source,
    'eth.dst': ethernet?.destination,
    'vlan.id': ethernet?.vlans?.at(-1),
  }
  if (spec.arp)
    return {
      ...link,
      'arp.src.hw_mac': ethernet?.source,
      'arp.dst.hw_mac': ethernet?.destination,
      'arp.src.proto_ipv4': source,
      'arp.dst.proto_ipv4': destination,
    }
  return familyOf(spec) === 4
    ? {
        ...link,
        'ip.src': source,
        'ip.dst': destination,
        'ip.ttl': hopLimit,
        'ip.dsfield': trafficClass,
        'ip.checksum.status': 1,
      }
    : {
        ...link,
        'ipv6.src': source,
        'ipv6.dst': destination,
        'ipv6.hlim': hopLimit,
        'ipv6.tclass': trafficClass,
      }
}

/** The status of a checksum is 1 if it is right, and 3 if there is none. @param part - number of the segment */
function transportFields(spec: PacketSpec, part = 0): Fields {
  const { tcp, udp, icmp, gsoSize = 0 } = spec
  const name = tcp ? 'tcp' : udp ? 'udp' : familyOf(spec) === 4 ? 'icmp' : 'icmpv6'
  const status = { [`${name}.checksum.status`]: spec.checksum === 'none' ? 3 : 1 }
  if (icmp) return { ...status, [`${name}.type`]: icmp.type }
  const ports = tcp ?? udp
  if (!ports) return {}
  const size = Math.min((spec.payload as Uint8Array).length - part * gsoSize, gsoSize || Infinity)
  const both = {
    ...status,
    [`${name}.srcport`]: ports.sourcePort,
    [`${name}.dstport`]: ports.destinationPort,
  }
  if (!tcp) return { ...both, 'udp.length': 8 + size }
  return {
    ...both,
    'tcp.len': size,
    'tcp.seq_raw': (tcp.sequence! + part * gsoSize) >>> 0,
    'tcp.ack_raw': tcp.acknowledgment,
    'tcp.flags': gsoSize > 0 ? undefined : tcp.flags,
    'tcp.window_size_value': tcp.window,
    'tcp.options.mss_val': tcp.options?.find(one => 'mss' in one)?.mss,
  }
}

function submit(bytes: Uint8Array, spec: PacketSpec, transport = transportFields(spec)): void {
  const link = spec.ethernet ? '' : `020000000002020000000001${familyOf(spec) === 4 ? '0800' : '86dd'}`
  judged.push({
    frame: Buffer.concat([Buffer.from(link, 'hex'), bytes]),
    fields: { ...ipFields(spec), ...transport },
  })
}

function whole(before: PacketSpec): void {
  const { after, apply } = drawCalls(before)
  for (const [i, part] of edited(before, after, buildPacket(after), apply).entries())
    submit(part, after, transportFields(after, i))
}

/** Adds a tag and a TCP option to a frame. */
function grown(tcp: PacketSpec): void {
  const before = {
    ...tcp,
    ethernet: {},
    ...pick(random, [{}, { checksum: 'unfinished' }, { gsoSize: 50 }] as const),
  }
  const options = [[1, 1, 4, 2], ...before.tcp!.options!]
  const after = { ...before, ethernet: { vlans: [9] }, tcp: { ...before.tcp, options } }
  const parts = edited(before, after, buildPacket(after), p => pushVlan(p, 9) && setTcpOption(p, 4, []))
  for (const [i, part] of parts.entries()) submit(part, after, transportFields(after, i))
}

/** Gives a packet a payload of another length. */
function resized(family: 4 | 6): void {
  const kind = pick(random, KINDS)
  const offloads = [{}, { checksum: 'unfinished' }, { gsoSize: 50 }] as const
  const before = {
    ...drawPacket(random, family, kind, 60 + random.below(60)),
    ...pick(random, [{}, { ethernet: { vlans: [5] } }]),
    ...offloads[random.below({ icmp: 1, udp: 2, tcp: 3 }[kind])],
  }
  const payload = Uint8Array.from({ length: random.below(300) }, () => random.below(256))
  const after = { ...before, payload }
  used.add('setPayload')
  const parts = edited(before, after, buildPacket(after), cursor =>
    cursor.setPayload(payload, { ownSequence: true }),
  )
  for (const [i, part] of parts.entries()) submit(part, after, transportFields(after, i))
}

/** Lets a module answer packets. tshark must find the ends swapped. */
function answered(): void {
  const test = makeTestRuntime()
  const rig = makeRig(test)
  const rejects = (one: Packet): boolean => one.protocol === 6 || one.hopLimit === 1
  const up = (one: Packet) => (rejects(one) ? one.reject() : one.reply('answer'))
  insertBetween(rig, definePacketModule({ name: 'answer', up }), undefined)
  for (const [source, destination, name, request, reply, error] of [
    ['10.0.0.1', '10.0.0.2', 'icmp', 8, 0, 3],
    ['fd00::1', 'fd00::2', 'icmpv6', 128, 129, 1],
  ] as const) {
    const good = (layer: string): Fields => ({ [`${layer}.checksum.status`]: 1 })
    const cases: [Partial<PacketSpec>, Fields][] = [
      [{ udp: {} }, { ...good('udp'), 'udp.srcport': 7, 'udp.dstport': 40_000, 'udp.length': 14 }],
      [{ icmp: { type: request } }, { ...good(name), [`${name}.type`]: reply }],
      [{ tcp: { flags: 2, sequence: 9 } }, { ...good('tcp'), 'tcp.flags': 0x14, 'tcp.ack_raw': 15 }],
      [
        { udp: {}, hopLimit: 1 },
        { ...good(name), [`${name}.type`]: error, 'udp.dstport': 7 },
      ],
    ]
    for (const [kind, fields] of cases) {
      rig.bottom.send(buildMessage(test.arena, { source, destination, payload: 5, ...kind }))
      submit(flat(rig.bottom.got.at(-1)!), { source: destination, destination: source, hopLimit: 64 }, fields)
    }
  }
  test.finish()
}

function fragments(before: PacketSpec): void {
  const { after, apply } = drawCalls(before)
  const wanted = buildFragments(after, MTU)
  for (const [i, fragment] of buildFragments(before, MTU).entries()) {
    const [bytes] = edited(fragment, after, wanted[i]!, cursor => apply(cursor, i === 0))
    // tshark reassembles them at the last one.
    submit(bytes!, after, i === wanted.length - 1 ? transportFields(after) : {})
  }
}

function icmpError(ip: PacketSpec, cause: PacketSpec): void {
  const error = { ...ip, icmp: { type: pick(random, familyOf(ip) === 4 ? [3, 11, 12] : [1, 2, 3, 4]) } }
  const quote = buildPacket(cause)
  packet.readBytes(quote)
  const size = random.below(2) === 0 ? quote.length : packet.transportAt + 8 + 2 * random.below(8)
  const outer = drawCalls(error)
  const inner = drawCalls(cause, size < quote.length ? /Source|Destination|Hop|Class|Sequence|Icmp/ : /./)
  const wanted = buildPacket({ ...outer.after, payload: buildPacket(inner.after).subarray(0, size) })
  const [bytes] = edited({ ...error, payload: quote.subarray(0, size) }, outer.after, wanted, cursor => {
    inner.apply(cursor.quoted!)
    outer.apply(cursor)
  })
  submit(bytes!, outer.after)
  // tshark does not verify the transport's checksum inside an error.
  if (size >= quote.length) submit(bytes!.subarray(-quote.length), inner.after)
}

function drawOne(): void {
  const family = pick(random, [4, 6] as const)
  const link = random.below(2) === 0 ? {} : { ethernet: { vlans: [5, 6].slice(random.below(3)) } }
  const any = (least = 0) => drawPacket(random, family, pick(random, KINDS), least + random.below(60))
  const offloaded = (least = 0) => ({
    ...drawPacket(random, family, KINDS[random.below(3)]!, least + random.below(60)),
    ...link,
  })
  const form = random.below(20)
  if (form < 6) whole({ ...any(), ...link })
  else if (form < 10) whole({ ...offloaded(), checksum: 'unfinished' })
  else if (form < 12) whole({ ...offloaded(70), gsoSize: 50 + random.below(20) })
  else if (form < 14) fragments({ ...any(120), ...link })
  else if (form < 18) icmpError({ ...drawIp(random, family), ...link }, any())
  else if (form < 19) whole({ ...drawPacket(random, 4, 'udp', 9), ...link, checksum: 'none' })
  else
    whole({ ...drawIp(random, 4), ethernet: {}, ...link, arp: pick(random, ['request', 'reply'] as const) })
}

const reason = findProgram(['tshark']) === null ? 'no tshark' : ''

describe('10,000 drawn packets through the setters', () => {
  beforeAll(() => {
    for (let i = 0; i < PACKETS; i++) drawOne()
    for (let i = 0; i < 200; i++) grown(drawPacket(random, i % 2 === 0 ? 4 : 6, 'tcp', random.below(60) + 60))
    for (let i = 0; i < 400; i++) resized(i % 2 === 0 ? 4 : 6)
    answered()
  })

  it('equal those that are built with the new values, and meet every setter', () => {
    const setters = Object.getOwnPropertyNames(Packet.prototype).filter(name => /^(set|remove)/.test(name))
    expect([...used].sort()).toEqual(setters.sort())
  })

  it.skipIf(reason !== '')(
    titleWithSkipReason('have those values and right checksums for tshark', reason),
    () => {
      const folder = mkdtempSync(join(tmpdir(), 'putnext-setters-'))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      const file = join(folder, 'all.pcap')
      writeFileSync(
        file,
        pcap(
          judged.map(({ frame }) => frame),
          true,
        ),
      )
      const names = [...new Set(judged.flatMap(({ fields }) => Object.keys(fields)))]
      const options = [
        ...['ip', 'tcp', 'udp'].map(name => `-o${name}.check_checksum:TRUE`),
        ...['tcp', 'udp'].map(name => `-d${name}.port==0-65535,echo`),
        ...names.map(name => `-e${name}`),
      ]
      const text = execFileSync('tshark', ['-nr', file, '-Tfields', '-Eoccurrence=f', ...options], {
        maxBuffer: 1 << 26,
        stdio: 'pipe',
      })
      const rows = String(text)
        .split('\n')
        .map(line => line.split('\t'))
      const differences = judged.flatMap(({ frame, fields }, i) =>
        Object.entries(fields).flatMap(([name, wanted]) => {
          const read = rows[i]?.[names.indexOf(name)] || 'absent'
          if (wanted === undefined || wanted === read || wanted === Number(read)) return []
          return `${name} is ${read}, not ${wanted}, in ${Buffer.from(frame).toString('hex')}`
        }),
      )
      expect(judged.length).toBeGreaterThan(PACKETS)
      expect(differences.slice(0, 5)).toEqual([])
    },
  )
})
