import { inspect } from 'node:util'
import { runInThisContext } from 'node:vm'
import { describe, expect, it, onTestFinished } from 'vitest'
import { hex, packetRig } from '../../../../test/support/inet/packet-rig.ts'
import * as s from '../../checks/index.ts'
import { flat } from '../../checks/testing/messages.ts'
import { insertBetween, makeRig } from '../../checks/testing/probe.ts'
import { makeTestRuntime } from '../../checks/testing/runtime.ts'
import * as kit from '../index.ts'
import { TEXTS_MAX } from './arguments.ts'

const { buildMessage, buildPacket, Packet, PacketReader } = kit
const UDP = { source: '10.0.0.1', destination: '10.0.0.2', udp: {}, payload: 'hello' }
const { arena } = makeTestRuntime()
const HERE = /checked\.test\.ts:\d+$/

function opened(spec: kit.PacketSpec | Uint8Array, framed = false): kit.Packet {
  const packet = new Packet()
  packet.open(buildMessage(arena, spec), framed)
  onTestFinished(() => void packet.drop())
  return packet
}

/** Runs a line as a sloppy-mode JavaScript file would. */
const run = (line: string, packet: unknown): unknown =>
  runInThisContext(`(packet, kit) => { with (kit) return ${line} }`)(packet, { ...kit })

describe('arguments', () => {
  it.each([
    ['10.0.0.1', '10.0.0.2', '10.0.0.9', 'fd00::9'],
    ['fd00::1', 'fd00::2', 'fd00::9', '10.0.0.9'],
  ])('takes addresses as text, and those of a packet: %s', (source, destination, other, foreign) => {
    const packet = opened({ ...UDP, source, destination, ethernet: {} }, true)
    expect([source, other, foreign].map(text => packet.sourceIs(text))).toEqual([true, false, false])
    expect([packet.sourceMacIs('02:00:00:00:00:01'), packet.setSource(foreign)]).toEqual([true, false])
    packet.setDestination(packet.source()!)
    packet.setSource(other)
    packet.setSourceMac('02:00:00:00:00:09')
    const inner = { ...UDP, source: other, destination: source, ethernet: { source: '02:00:00:00:00:09' } }
    kit.pushUdp(packet, packet.destination()!, packet.source()!, 40_000, 7)
    const outer = { source, destination: other, dontFragment: true, udp: {}, payload: buildPacket(inner) }
    expect(hex(flat(packet.message!))).toBe(hex(buildPacket(outer)))
  })

  it('stays right with more addresses than it remembers', () => {
    const packet = opened(UDP)
    const texts = Array.from({ length: TEXTS_MAX + 9 }, (_, i) => `10.0.${i >> 8}.${i & 255}`)
    expect([...texts, ...texts].filter(text => packet.sourceIs(text))).toEqual([UDP.source, UDP.source])
  })

  it('keeps truncation, and the results for what a packet lacks', () => {
    const [packet, other] = [opened(UDP), opened(new Uint8Array(9))]
    expect([packet.setDestinationPort(65_616.5), packet.destinationPort]).toEqual([true, 80])
    expect([packet.u8(-1), packet.set8(99, 1), packet.setWindow(-1)]).toEqual([-1, false, false])
    expect(other.setSource(other.destination()!)).toBe(false)
  })

  it.each([
    ["packet.sourceIs('10.0.0.0/8')", 'sourceIs: "10.0.0.0/8" is not an IP address'],
    ['packet.setSource(0x0a000009)', 'setSource: 167772169 is not an IP address'],
    ['packet.setDestination(packet.source)', 'call it, as in packet.source()'],
    ['packet.setSource(null)', 'null is not an IP address'],
    ["packet.setSourceMac('02:00')", 'is not a MAC address'],
    ["packet.setDestinationPort('80')", 'the value must be a number, not "80"; convert'],
    ['packet.setHopLimit()', 'setHopLimit: the value must be a number, not undefined'],
    ['packet.setSequence(NaN)', 'not NaN'],
    ['packet.set16(2.5, 1)', 'set16: the offset must be a whole number, not 2.5'],
    ['packet.u8()', 'u8: the offset must be a whole number'],
    ['packet.setPayload(5)', 'must be a Buffer or Uint8Array, not 5'],
    ['packet.drop({})', 'the reason must be text'],
    ['packet.open(null)', 'a message is needed'],
    ['packet.hold()', 'only the packets of definePacketModule'],
    ["new PacketReader().readBytes('45')", 'must be a Buffer'],
    ['new Packet().setHopLimit(1)', 'no open message'],
    ['pushHeader(packet.message, 4)', 'must be a Packet, not a message'],
    ["pushIp(packet, '10.0.0.1', '10.0.0.2')", 'pushIp: protocol must be a number'],
    ["setTcpOption(packet, 3, '7')", 'a list of bytes'],
    ['splitPacket(packet)', 'must be a function'],
    ['formatAddress(null)', 'check packet.family first'],
    ["buildPacket({ source: '::1', destination: '::2', udp: { dport: 1 } })", 'udp has no field "dport"'],
    ["definePacketModule({ name: 'a', split: 'both' })", 'module a: "split" must be true'],
    ["definePacketModule({ name: 'a', holdLimits: { timeout: 5 } })", 'has no key "timeout"'],
    ["packet.payload = 'x'", 'use packet.getPayload() and packet.setPayload(value)'],
    ['packet.dport === 80', 'use packet.destinationPort'],
    ['packet.destinatonPort === 80', 'did you mean packet.destinationPort?'],
    ['packet.tcpflags & 2', 'did you mean packet.tcpFlags?'],
    ['packet.destinationPort = 80', 'call packet.setDestinationPort(value)'],
    ["packet.source = '10.0.0.9'", 'call packet.setSource(value)'],
    ['packet.protocol = 6', 'packet.protocol: an assignment does not change the packet'],
  ])('refuses %s', (line, text) => {
    const packet = opened(UDP)
    expect(() => run(line, packet)).toThrow(text)
    expect(hex(flat(packet.message!))).toBe(hex(buildPacket(UDP)))
  })
})

describe('a packet after its hook', () => {
  it.each([
    ['drop', (packet: kit.Packet) => packet.drop('late')],
    ['setHopLimit', (packet: kit.Packet) => packet.setHopLimit(1)],
    ['get protocol', (packet: kit.Packet) => packet.protocol],
  ])('fails the module at %s in the next hook, even if it catches the error', (name, use) => {
    let kept: kit.Packet | null = null
    const up = (packet: kit.Packet): void => {
      try {
        if (kept !== null) use(kept)
      } catch {}
      kept = packet
    }
    const rig = packetRig({ up, onFault: 'stop' })
    for (let i = 0; i < 3; i++) rig.bring(UDP)
    expect(rig.passed()).toEqual([hex(buildPacket(UDP))])
    expect(rig.failures()).toMatchObject([
      { reason: expect.stringContaining(`${name}: the packet was used after "up" had returned`) },
    ])
    expect(rig.failures()[0]!.place).toMatch(HERE)
  })

  it('refuses a kept quote, and can still be printed', () => {
    let kept: kit.Packet | null = null
    const rig = packetRig({ up: packet => (kept = packet.quoted) })
    rig.bring({
      source: UDP.source,
      destination: UDP.destination,
      icmp: { type: 3 },
      payload: buildPacket(UDP),
    })
    expect([inspect(kept), rig.failures()]).toEqual(['Packet { gone: its hook has returned }', []])
    expect(() => kept!.setSource('10.0.0.9')).toThrow('call packet.hold()')
    expect(rig.failures().length).toBe(1)
  })

  it.each(['remove', 'stop'] as const)(
    'warns of an async hook, and fails at its verdict (%s)',
    async onFault => {
      const rig = packetRig({
        onFault,
        async up(packet) {
          await null
          packet.drop('denied')
        },
      })
      rig.bring(UDP)
      expect(rig.warnings()).toEqual([expect.stringMatching(/"up" returned a Promise.*packet\.hold\(\)/)])
      expect(rig.passed().length).toBe(onFault === 'stop' ? 0 : 1)
      await null
      expect(rig.failures()).toMatchObject([{ place: expect.stringMatching(HERE) }])
    },
  )

  it('warns of an async open and overhead', () => {
    const rig = packetRig({ open: (async () => {}) as never, overhead: (async () => 4) as never }, true)
    expect(rig.warnings().map(text => /"(\w+)" returned/.exec(text)![1])).toEqual(['open', 'overhead'])
  })

  it('names a message that the hook has freed itself', () => {
    const rig = packetRig({ up: packet => s.freemsg(packet.message!) })
    rig.bring(UDP)
    expect(rig.failures()[0]!.reason).toContain('Leave packet.message to Putnext')
  })
})

describe('a Packet in a plain module', () => {
  function plain(put: s.PutProcedure<unknown>, service?: s.ServiceProcedure<unknown>) {
    const test = makeTestRuntime()
    onTestFinished(test.finish)
    const rig = makeRig(test)
    const write = { put, ...(service && { service }) }
    const limits = { hiwat: 65_536, lowat: 1 }
    const info = { name: 'mine', ...limits, open: () => null, close() {}, read: { put: s.putnext }, write }
    insertBetween(rig, info, undefined)
    const send = (spec: kit.PacketSpec = UDP) => rig.top.send(buildMessage(test.arena, spec, [3]))
    return { ...rig, send, failures: () => test.runtime.failures.list() }
  }

  it.each(['open', 'setHopLimit', 'drop'])(
    '%s leaves a message alone that was passed on without take()',
    call => {
      const packet = new Packet()
      const rig = plain((q, mp) => {
        packet.open(mp)
        s.putnext(q, mp)
        if (call === 'setHopLimit') packet.setHopLimit(1)
        if (call === 'drop') packet.drop()
      })
      rig.send()
      rig.send()
      expect(hex(flat(rig.bottom.got[0]!))).toBe(hex(buildPacket(UDP)))
      expect(rig.failures()).toMatchObject([
        { reason: expect.stringMatching(`^${call}: .*packet.take()`), place: expect.stringMatching(HERE) },
      ])
    },
  )

  it("does not blame an instance for the message that another one's fault has left open", () => {
    const packet = new Packet()
    const failing = plain((_, mp) => {
      packet.open(mp)
      throw new Error('planted')
    })
    const healthy = plain((q, mp) => void (packet.open(mp) ?? s.putnext(q, packet.take()!)))
    failing.send()
    healthy.send()
    failing.test.settle()
    expect([healthy.failures(), healthy.bottom.got.length]).toEqual([[], 1])
  })

  it('owns what take() and splitPacket give it outside its procedures', () => {
    const packet = new Packet()
    const [kept, ready]: [s.Mblk[], s.Mblk[]] = [[], []]
    const rig = plain((q, mp) => {
      kept.push(mp)
      for (const one of ready.splice(0)) s.putnext(q, one)
    })
    rig.send({ source: UDP.source, destination: UDP.destination, tcp: {}, payload: 9, gsoSize: 3 })
    packet.open(kept.pop()!)
    kit.splitPacket(packet, part => {
      packet.open(part)
      packet.setPayload('new')
      kit.pushIp(packet, '::1', '::2', 4)
      ready.push(packet.take()!)
    })
    rig.send()
    s.freemsg(kept.pop()!)
    expect([rig.failures(), rig.bottom.got.length]).toEqual([[], 3])
  })
})

it('prints a few lines', () => {
  const tcp = { destinationPort: 80, flags: kit.SYN | kit.ACK, sequence: -1, options: [{ mss: 1460 }] }
  const frame = {
    source: 'fd00::1',
    destination: 'fd00::2',
    tcp,
    ethernet: { vlans: [5] },
    payload: 'GET /\n',
  }
  const packet = opened({ ...frame, gsoSize: 3 }, true)
  expect(inspect(packet).split('\n')).toEqual([
    'Packet { TCP [fd00::1]:40000 > [fd00::2]:80, flags [S.], seq 4294967295, ack 0, win 65535, mss 1460, length 6 }',
    '  88 bytes, 02:00:00:00:00:01 > 02:00:00:00:00:02, vlan 5, hop limit 64, partial checksum, GSO segments of 3',
    '  payload: 47 45 54 20 2f 0a |GET /.|',
  ])
  packet.drop('telnet')
  expect([inspect(packet), inspect(new PacketReader())]).toEqual([
    'Packet { dropped: telnet }',
    'PacketReader { empty }',
  ])
  const reader = new PacketReader()
  const error = buildPacket({
    source: '10.0.0.2',
    destination: '10.0.0.1',
    icmp: { type: 3 },
    payload: buildPacket(UDP),
  })
  for (let end = 0; end <= error.length; end++)
    expect(reader.readBytes(error, 0, end) + inspect(reader)).not.toMatch(/-1|undefined/)
  expect(`${reader}`).toBe('ICMP 10.0.0.2 > 10.0.0.1, unreachable, code 0, length 33')
  expect(inspect(reader)).toContain('quotes: UDP 10.0.0.1:40000 > 10.0.0.2:7, length 5')
})
