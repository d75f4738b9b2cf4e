/** What `test/interop/guard.test.ts` cannot show with the kernel as peer: losses, other hosts, and bad input. */
import { describe, expect, it } from 'vitest'
import { parseAddress } from '../../stack/base/address/address.ts'
import { Prng } from '../../stack/base/prng.ts'
import { ACK, RST, SYN } from '../../stack/base/wire.ts'
import { Tcb } from '../../stack/inet/tcp/tcb.ts'
import { CONNECTION_SETTINGS } from '../../stack/transport/settings.ts'
import { ethernetFrame, neighbourReply, neighbourRequest, readIp, tcpPacket } from './packets.ts'
import { addressAt, type GuardPlan, MEMORY_BYTES, readConnections, readPlan, writePlan } from './plan.ts'
import { Responder } from './responder.ts'
import { SharedConnections } from './shared-connections.ts'

const ip = (text: string): bigint => addressAt(parseAddress(text)!.words)
const OWN = { mac: '020000000002', address: ip('10.0.0.2') }
const OWN6 = { ...OWN, address: ip('fd00::2') }
const PEER = { mac: '020000000001', address: ip('10.0.0.1') }
const VIRTUAL = ip('10.0.0.100')
const PLAN: GuardPlan = {
  links: [{ mac: OWN.mac, headerBytes: 10, isSocket: false, setup: null, namespace: '', zone: 1 }],
  addresses: [OWN.address, OWN6.address, VIRTUAL].map(address => ({
    address,
    link: 0,
    shared: address === VIRTUAL,
  })),
  routes: [{ prefix: ip('10.0.0.0'), length: 120, link: 0, via: null }],
  stayMs: 1_000,
}

/** A guard with one connection, from port 4000 of the peer to port 80 of `local`. */
function guardOf(local = OWN.address) {
  const sent: Buffer[] = []
  const connection = { local, remote: PEER.address, ports: (80 << 16) | 4_000, zone: 0 }
  const responder = new Responder(PLAN, [connection], (_, bytes) => sent.push(bytes))
  const answers = (bytes: Buffer): Buffer[] => {
    responder.input(0, bytes)
    responder.probe(64)
    return sent.splice(0)
  }
  const round = (): Buffer[] => {
    responder.beginRound()
    responder.probe(64)
    return sent.splice(0)
  }
  return { responder, answers, round }
}

const segment = (flags: number, ack = 0, to = OWN.address, port = 4_000): Buffer =>
  ethernetFrame(
    PEER.mac,
    OWN.mac,
    tcpPacket(PEER.address, to, { ports: (port << 16) | 80, seq: 9, ack, flags }),
  )

const read = (frames: readonly Buffer[]) =>
  frames.map(bytes => {
    const { payload } = readIp(bytes.subarray(14))!
    return { flags: payload[13], seq: payload.readInt32BE(4) }
  })

describe('the guard of a dead node', () => {
  it('repeats its SYN until the peer shows that the connection is gone, and trusts no ACK from before', () => {
    const { responder, answers, round } = guardOf()
    expect(read(answers(segment(ACK, 100)))).toEqual([{ flags: RST, seq: 100 }])
    expect(responder.hasResetAll).toBe(false)
    expect(round()).toEqual([neighbourRequest(OWN, PEER.address)])
    expect(read(answers(neighbourReply(PEER, OWN)))).toEqual([{ flags: SYN, seq: 0 }])
    expect(read(answers(segment(ACK, 200)))).toEqual([{ flags: RST, seq: 200 }])
    expect(responder.hasResetAll).toBe(true)
    expect(round()).toHaveLength(1)
    expect(answers(segment(RST | ACK, 1))).toEqual([])
    expect(round()).toEqual([])
  })

  it('resets the connections of a virtual address, and leaves the address and new clients to its next owner', () => {
    const { responder, answers, round } = guardOf(VIRTUAL)
    expect(round()).toEqual([neighbourRequest(OWN, PEER.address)])
    expect(read(answers(neighbourReply(PEER, OWN)))).toEqual([{ flags: SYN, seq: 0 }])
    const resets = answers(ethernetFrame('020000000009', OWN.mac, segment(ACK, 7, VIRTUAL).subarray(14)))
    expect(read(resets)).toEqual([{ flags: RST, seq: 7 }])
    // Not back to the balancer.
    expect(resets[0]!.toString('hex', 0, 6)).toBe(PEER.mac)
    expect(answers(segment(SYN, 0, VIRTUAL, 4_001))).toEqual([])
    expect(answers(neighbourRequest(PEER, VIRTUAL))).toEqual([])
    answers(neighbourRequest({ ...PEER, address: VIRTUAL }, VIRTUAL))
    expect(responder.replaced).toBe(false)
  })

  it.each([
    ['an ARP probe', neighbourRequest({ ...PEER, address: ip('0.0.0.0') }, OWN.address)],
    ['an announcement', neighbourRequest({ ...PEER, address: OWN.address }, OWN.address)],
    ['duplicate address detection', neighbourRequest({ ...PEER, address: 0n }, OWN6.address)],
  ])('does not defend an address against %s', (_, claim) => {
    const { responder, answers } = guardOf()
    expect(answers(claim)).toEqual([])
    expect(responder.replaced).toBe(true)
    expect(answers(segment(SYN, 0, OWN.address, 4_001))).toEqual([])
  })

  it("refuses the packets of a user's transport, but no ICMP", () => {
    const { answers } = guardOf()
    const typesOfAnswers = (protocol: number): number[] => {
      const frame = segment(SYN)
      frame[14 + 9] = protocol
      return answers(frame).map(bytes => readIp(bytes.subarray(14))!.payload.readUInt16BE(0))
    }
    expect([253, 17, 1].map(typesOfAnswers)).toEqual([[0x0303], [0x0303], []])
  })

  it('stops answering neighbours that use the node as their router', () => {
    const { answers } = guardOf()
    expect(answers(neighbourRequest(PEER, OWN.address))).toEqual([neighbourReply(OWN, PEER)])
    expect(answers(segment(SYN, 0, ip('10.9.9.9')))).toEqual([])
    expect(answers(neighbourRequest(PEER, OWN.address))).toEqual([])
  })

  it('survives frames that are cut short or damaged', () => {
    const random = new Prng(1)
    const peer6 = { ...PEER, address: ip('fd00::1') }
    for (const whole of [segment(SYN), neighbourRequest(PEER, OWN.address), neighbourReply(peer6, OWN6)])
      for (let i = 0; i < 2_000; i++) {
        const bytes = Buffer.from(whole.subarray(0, i % 2 === 0 ? random.below(whole.length) : undefined))
        bytes[random.below(whole.length)] = random.below(256)
        expect(guardOf().answers(bytes).length).toBeLessThanOrEqual(1)
      }
  })
})

describe('the memory that a node shares with its guard', () => {
  it('has the last plan that fitted', () => {
    const memory = new Uint8Array(MEMORY_BYTES)
    expect(readPlan(memory)).toBeNull()
    expect(writePlan(memory, PLAN)).toBe(true)
    expect(writePlan(memory, { ...PLAN, routes: Array(20_000).fill(PLAN.routes[0]) })).toBe(false)
    expect(readPlan(memory)).toEqual(PLAN)
  })

  it('has exactly the connections that are open', () => {
    const memory = new Uint8Array(MEMORY_BYTES)
    const table = new SharedConnections(memory, 1)
    const random = new Prng(1)
    const open = new Map<number, Tcb>()
    for (let i = 0; i < 60_000; i++) {
      const ports = 1 + random.below(20_000)
      const tcb = open.get(ports) ?? Object.assign(new Tcb(CONNECTION_SETTINGS), { ports, remote3: i })
      if (open.delete(ports)) table.remove(tcb)
      else table.add(open.set(ports, tcb).get(ports)!)
    }
    const found = new Map(readConnections(memory).map(({ ports, remote }) => [ports, Number(remote)]))
    expect([found.size, table.size]).toEqual([open.size, open.size])
    expect([...open].filter(([ports, tcb]) => found.get(ports) !== tcb.remote3)).toEqual([])
  })
})
